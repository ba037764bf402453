import Kubernetes
import Wire

// Kubernetes' formats for labels, containers and lists in a cell.

/// The text for an empty value.
let nothing = "<none>"
let unset = "<unset>"
let unknown = "<unknown>"

extension String {
    /// Returns the text, or `mark` if it is empty.
    func or(_ mark: String) -> String { isEmpty ? mark : self }
}

extension [String: String] {
    /// `a=b,c=d`, sorted by key.
    var shown: String {
        sorted { $0.key.precedes($1.key) }.map { "\($0.key)=\($0.value)" }.joined(separator: ",")
            .or(nothing)
    }
}

extension MetaV1.LabelSelector? {
    /// In the format of a query: `app in (a,b),tier=web`.
    var shown: String {
        do {
            return try LabelSelector(object: self?.tree).description.or(nothing)
        } catch {
            return "<error>"
        }
    }
}

extension [String] {
    /// Returns the first elements, and the number of others.
    func shown(max: Int, of total: Int? = nil) -> String {
        let count = total ?? count
        let first = prefix(max).joined(separator: ",")
        return count > max ? "\(first) + \(count - max) more..." : first
    }

    var joined: String { joined(separator: ",") }

    /// The texts that are not empty, each once.
    var sortedSet: [String] { Set(self).filter { !$0.isEmpty }.sorted { $0.precedes($1) } }
}

extension [CoreV1.Container] {
    var names: String { map(\.name).joined }
    var images: String { map(\.image).joined }
}

extension Bool? {
    var shown: String {
        switch self {
        case true?: "True"
        case false?: "False"
        case nil: unset
        }
    }
}

/// Returns the columns for the containers and images of a pod template.
func podColumns<Subject>(
    _ spec: @escaping @Sendable (Subject) -> CoreV1.PodSpec
) -> [Column<Subject>] {
    [
        Column.string("Containers") { spec($0.subject).containers.names }.wide,
        Column.string("Images") { spec($0.subject).containers.images }.wide,
    ]
}
