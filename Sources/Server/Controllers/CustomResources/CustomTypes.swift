import Kubernetes
import Wire

/// The types of the kinds that are not built in, indexed for lookup by owner references.
///
/// A type stays the same while the relevant fields of its definition stay the same.
struct CustomTypes: Sendable {
    private var byDefinition: [String: [MessageType]] = [:]
    private var followed: [String: MessageType] = [:]
    private var byKind: [String: MessageType] = [:]

    func type(_ apiVersion: String, _ kind: String) -> MessageType? { byKind["\(apiVersion)/\(kind)"] }

    /// The type that is used to watch a definition's objects; nil if none are served.
    func followed(_ name: String) -> MessageType? { followed[name] }

    /// The types that are used to watch the objects of all kinds.
    var allFollowed: [MessageType] { Array(followed.values) }

    /// All kinds with their types, as ``set(_:_:)`` takes them.
    var all: [String: [MessageType]] { byDefinition }

    /// Updates or removes a kind.
    ///
    /// - Parameters:
    ///   - served: One type for each version, first the one to watch. Empty if the kind is gone.
    ///   - name: `RESOURCE.GROUP`
    /// - Returns: The types, which are the earlier ones where nothing has changed.
    @discardableResult
    mutating func set(_ served: [MessageType], _ name: String) -> [MessageType] {
        let before = byDefinition.removeValue(forKey: name) ?? []
        for type in before { byKind["\(type.apiVersion)/\(type.kind)"] = nil }
        let known = Dictionary(grouping: before, by: \.name)
        let types = served.map { type in known[type.name]?.first { $0.resource == type.resource } ?? type }
        for type in types { byKind["\(type.apiVersion)/\(type.kind)"] = type }
        byDefinition[name] = types.isEmpty ? nil : types
        followed[name] = types.first
        return types
    }
}

extension Definition {
    /// One type for each served version, first the one to watch.
    var servedTypes: [MessageType] {
        guard status.conditions.isTrue("Established"), let observed = observedVersion else { return [] }
        let others = spec.versions.filter { $0.served && $0.name != observed }
        return [type(version: observed)] + others.map { type(version: $0.name, $0.subresources) }
    }
}
