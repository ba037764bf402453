/// A key of ``Workers``.
public protocol WorkKey: Hashable, Sendable {
    /// The object that the work is about, by which a crash is recorded.
    var subject: ObjectKey { get }
    /// The namespace in whose turn the key is processed.
    var queueNamespace: String { get }
}

extension WorkKey {
    public var queueNamespace: String { subject.namespace }
}

extension ObjectKey: WorkKey {
    public var subject: ObjectKey { self }
}

extension String: WorkKey {
    public var subject: ObjectKey { ObjectKey(name: self) }
}

extension Int: WorkKey {
    public var subject: ObjectKey { ObjectKey(name: description) }
}

/// An object with a number, such as the index of its source.
public struct IndexedKey: WorkKey {
    public let index: Int
    public let subject: ObjectKey

    public init(index: Int, subject: ObjectKey) { (self.index, self.subject) = (index, subject) }
}
