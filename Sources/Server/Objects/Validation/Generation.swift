internal import Kubernetes
internal import Wire

/// How a kind uses `metadata.generation`.
enum Generation {
    /// Stays as it was created.
    case none
    /// Always 1.
    case one
    /// Increases with changes of all fields except metadata and status, and of the given metadata.
    case changes(Metadata = [])
    /// Increases with changes of the same fields, but a new object has 0.
    case changesAfterCreation
    /// Increases also if the changes are not stored: fields of disabled features, and fractions of seconds.
    case sentChanges

    struct Metadata: OptionSet {
        let rawValue: Int
        static let labels = Metadata(rawValue: 1 << 0)
        static let annotations = Metadata(rawValue: 1 << 1)
    }

    /// The generation of a new object; nil for the one that it was sent with.
    var first: Int? {
        switch self {
        case .none, .changesAfterCreation: nil
        case .one, .changes, .sentChanges: 1
        }
    }

    /// Whether an update increases the generation.
    func grows(from old: Message, to new: Message) -> Bool {
        switch self {
        case .none, .one: return false
        case .changesAfterCreation, .sentChanges: break
        case .changes(let parts):
            if parts.isEmpty { break }
            let (new, old) = (ObjectRules.metadata(of: new), ObjectRules.metadata(of: old))
            if parts.contains(.labels), !new.tree.hasSame("labels", as: old.tree) { return true }
            if parts.contains(.annotations), !new.tree.hasSame("annotations", as: old.tree) { return true }
        }
        return new.type.fields.contains { field in
            field.name != "metadata" && field.name != "status"
                && !new.hasEquivalent(field.number, as: old)
        }
    }
}
