import Kubernetes
import Wire

/// The types of the kinds that CustomResourceDefinitions serve, indexed for lookup by owner references.
///
/// A type stays the same while the relevant fields of its definition stay the same.
struct CustomTypes: Sendable {
    private var byDefinition: [String: [MessageType]] = [:]
    private var followed: [String: MessageType] = [:]
    private var byKind: [String: MessageType] = [:]

    func type(_ apiVersion: String, _ kind: String) -> MessageType? { byKind["\(apiVersion)/\(kind)"] }

    /// The type that is used to watch a definition's objects; nil if none are served.
    func followed(_ name: String) -> MessageType? { followed[name] }

    /// Updates or removes a definition.
    ///
    /// - Parameter definition: Nil if it was deleted.
    /// - Returns: The new value of ``followed(_:)``.
    mutating func set(_ definition: Definition?, _ name: String) -> MessageType? {
        let before = byDefinition.removeValue(forKey: name) ?? []
        for type in before { byKind["\(type.apiVersion)/\(type.kind)"] = nil }
        followed[name] = nil
        guard let definition, definition.isTrue("Established") else { return nil }
        let types = definition.spec.versions.filter(\.served).map { version in
            let type = definition.type(version: version.name)
            return before.first { $0.name == type.name && $0.resource == type.resource } ?? type
        }
        for type in types { byKind["\(type.apiVersion)/\(type.kind)"] = type }
        byDefinition[name] = types
        followed[name] = types.first { $0.version == definition.observedVersion }
        return followed[name]
    }
}
