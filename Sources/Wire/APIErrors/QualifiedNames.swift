public import Wire

/// A resource and its group, written as in messages: `pods`, `deployments.apps`.
public struct GroupResource: Hashable, Sendable, CustomStringConvertible {
    /// Empty for core.
    public let group: String
    /// Plural, with the subresource if there is one: `pods`, `pods/binding`.
    public let resource: String

    public init(group: String = "", resource: String) {
        self.group = group
        self.resource = resource
    }

    /// The resource that serves a type; its kind's name if none does.
    public init(_ type: MessageType) {
        self.init(group: type.group, resource: type.resource?.name ?? type.kind)
    }

    public var isEmpty: Bool { group.isEmpty && resource.isEmpty }
    public var description: String { group.isEmpty ? resource : "\(resource).\(group)" }
}

/// A kind and its group, written as in messages: `Pod`, `Deployment.apps`.
public struct GroupKind: Hashable, Sendable, CustomStringConvertible {
    /// Empty for core.
    public let group: String
    public let kind: String

    public init(group: String = "", kind: String) {
        self.group = group
        self.kind = kind
    }

    public init(_ type: MessageType) { self.init(group: type.group, kind: type.kind) }

    public var description: String { group.isEmpty ? kind : "\(kind).\(group)" }
}

extension String {
    /// In double quotes, with escapes as Go's `%q` writes them.
    public var quoted: String { Wire.goQuoted(self) }
}
