public import Kubernetes
public import Wire

/// Namespace and name of an object, within one resource.
public struct ObjectKey: Hashable, Sendable, Comparable {
    /// Empty for cluster-scoped objects.
    public let namespace: String
    public let name: String

    public init(namespace: String = "", name: String) {
        self.namespace = namespace
        self.name = name
    }

    public init(of object: Message) { self.init(object.objectMeta) }

    public init(_ metadata: MetaV1.ObjectMeta) {
        self.init(namespace: metadata.namespace, name: metadata.name)
    }

    public static func < (a: Self, b: Self) -> Bool {
        (a.namespace, a.name) < (b.namespace, b.name)
    }
}

extension ObjectKey: CustomStringConvertible {
    /// `default/web`, the format of Kubernetes' log lines.
    public var description: String { namespace.isEmpty ? name : "\(namespace)/\(name)" }
}

/// A change of one object. At least one of the two states is not nil.
public struct ObjectChange: Sendable {
    /// Nil if the object is new.
    public let old: Message?
    /// Nil if the object was deleted.
    public let new: Message?
    public let key: ObjectKey
    /// The informer's filters that the old or the new state passes.
    let filters: FilterSet
    /// Of an update: the inputs of the informer's indexes that differ.
    var changed: ObjectFields?

    public init(old: Message?, new: Message?) { self.init(old: old, new: new, filters: .unfiltered) }

    init(old: Message?, new: Message?, filters: FilterSet) {
        self.filters = filters
        guard let object = new ?? old else { preconditionFailure("a change of nothing") }
        key = ObjectKey(of: object)
        self.old = old
        self.new = new
    }

    /// A removal and an addition if a list has found another object under the name; otherwise the change itself.
    var steps: [ObjectChange] {
        guard let old, let new, old.objectMeta.uid != new.objectMeta.uid else { return [self] }
        return [ObjectChange(old: old, new: nil, filters: filters), ObjectChange(old: nil, new: new, filters: filters)]
    }

    /// The current state of the object, or its final state.
    public var object: Message {
        guard let object = new ?? old else { preconditionFailure("checked by init") }
        return object
    }
}
