@testable import Controllers

extension [Write] {
    /// The writes one by one.
    var flattened: [Write] {
        flatMap { write -> [Write] in
            switch write {
            case .together(let writes), .ordered(let writes): writes.flattened
            case .deferred(let make): [make()]
            default: [write]
            }
        }
    }
}
