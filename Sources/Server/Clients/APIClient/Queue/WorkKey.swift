/// A key of ``Workers``.
public protocol WorkKey: Hashable, Sendable {
    /// The object that the work is about, by which a crash is recorded.
    var subject: ObjectKey { get }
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
