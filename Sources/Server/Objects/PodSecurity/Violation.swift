internal import APIErrors

/// Why a pod fails a check.
public struct Violation: Hashable, Sendable {
    /// `host namespaces`
    public let reason: String
    /// `hostNetwork=true`
    public let detail: String
    /// The first field to correct, which may be absent.
    let place: Place

    enum Place: Hashable, Sendable {
        case annotations
        /// A path in the pod's spec.
        case spec(String)
        /// A path in a container; in the pod's spec without a name.
        case container(String?, String)
        case volume(String)
    }

    init(_ reason: String, _ detail: String, at place: Place) {
        self.reason = reason
        self.detail = detail
        self.place = place
    }
}

extension [Violation] {
    /// `host namespaces, privileged`
    public var reasons: String { map(\.reason).joined(separator: ", ") }
    /// `host namespaces (hostNetwork=true), privileged (container "a" must not set ...)`
    public var details: String {
        map { $0.detail.isEmpty ? $0.reason : "\($0.reason) (\($0.detail))" }.joined(separator: ", ")
    }
}

// MARK: Wording

extension [String] {
    /// `"a", "b"`
    var inQuotes: String { map { "\"\($0)\"" }.joined(separator: ", ") }
    /// `container "a"` or `containers "a", "b"`.
    var asContainers: String { "\(count == 1 ? "container" : "containers") \(inQuotes)" }
}

extension Sequence<String> {
    /// The distinct texts, sorted by their bytes.
    var distinct: [String] { Set(self).sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) } }
}

/// Returns the subjects of a violation in the pod's and the containers' security contexts: `pod and container "a"`; nil
/// if there are none.
func setters(pod: Bool, _ containers: [String]) -> String? {
    let setters = (pod ? ["pod"] : []) + (containers.isEmpty ? [] : [containers.asContainers])
    return setters.isEmpty ? nil : setters.joined(separator: " and ")
}
