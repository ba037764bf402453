import APIClient
import APIErrors
import Crashes
import Kubernetes
import Logging
import Synchronization
import Wire

/// Watches a resource and converts its objects for the engine. Keeps no copy of them.
final class ResourceFeed<Kind: MessageView, Name: Hashable & Sendable, Description: Sendable>:
    Sendable
{
    private let name: @Sendable (MetaV1.ObjectMeta) -> Name
    /// Returns nil for an object that counts as absent.
    private let describe: @Sendable (Kind) -> Description?
    /// Called for a deleted object.
    private let forget: @Sendable (MetaV1.ObjectMeta) -> Void
    /// Whether a server that does not have the resource counts as one without such objects.
    private let isOptional: Bool
    private let updates = Mutex(PendingUpdates<Name, Description>())
    private let newest = Mutex(ResourceVersion(0))
    private let following = Atomic(true)

    init(
        name: @escaping @Sendable (MetaV1.ObjectMeta) -> Name,
        describe: @escaping @Sendable (Kind) -> Description?,
        forget: @escaping @Sendable (MetaV1.ObjectMeta) -> Void = { _ in }, isOptional: Bool = false
    ) {
        (self.name, self.describe, self.forget, self.isOptional) = (name, describe, forget, isOptional)
    }

    /// Whether all objects have been listed once.
    var isComplete: Bool { updates.withLock { $0.isComplete } }

    /// Whether no list has been completed since ``markOutdated()``.
    var isOutdated: Bool { updates.withLock { $0.isOutdated } }

    func markOutdated() { updates.withLock { $0.isOutdated = true } }

    /// Whether an optional resource counts as empty because it cannot be listed. Such a list has no revision.
    var isUnreadable: Bool { isComplete && revision == ResourceVersion(0) }

    /// All changes up to this revision have been received.
    var revision: ResourceVersion { newest.withLock { $0 } }

    /// False from the end of a watch until the next one has started.
    var isFollowing: Bool { following.load(ordering: .relaxed) }

    func drain() -> [PendingUpdates<Name, Description>.Update] { updates.withLock { $0.drain() } }

    /// Watches the resource until the task is cancelled. Calls `notify` when there are updates.
    func run(
        _ client: any APIClient, _ time: any TimeSource, _ logger: Logger,
        notify: @escaping @Sendable () -> Void
    ) async {
        let reflector = Reflector(ResourceAddress(Kind.messageType), client: client, time: time, logger: logger) {
            self.following.store($0, ordering: .relaxed)
        }
        let sink: Reflector.Sink = { [self] effect throws(APIError) in
            try apply(effect)
            notify()
        }
        if isOptional { await reflector.runOrReportEmpty(sink) } else { await reflector.run(sink) }
    }

    private func apply(_ effect: ReflectorState.Effect) throws(APIError) {
        switch effect {
        case .page(let objects, let isFirst, let revision):
            if isFirst { updates.withLock { $0.beginList() } }
            for object in objects { try put(object) }
            if let revision {
                updates.withLock { $0.endList() }
                advance(to: revision)
            }
        case .put(let object):
            try put(object)
            advance(to: object.resourceVersion)
        case .remove(let object):
            let metadata = try object.metadata()
            let name = name(metadata)
            updates.withLock { $0.remove(name) }
            forget(metadata)
            if let activity = Self.activity(about: metadata) { CrashGuard.forget(activity) }
            advance(to: object.resourceVersion)
        case .advance(let revision): advance(to: revision)
        }
    }

    private func advance(to revision: ResourceVersion) { newest.withLock { $0 = max($0, revision) } }

    private func put(_ object: StoredObject) throws(APIError) { add(try object.tree()) }

    /// Adds an object as if it had been listed. Ignores other kinds.
    func add(_ object: Message) {
        guard let view = Kind(object) else { return }
        let metadata = view.tree.objectMeta
        let name = name(metadata)
        let activity = Self.activity(about: metadata)
        // The engine never sees an object that has crashed it.
        if let activity, !CrashGuard.admits(activity, object) { return updates.withLock { $0.remove(name) } }
        let description: Description? = if let activity { activity.run { describe(view) } } else { describe(view) }
        updates.withLock { if let description { $0.put(name, description) } else { $0.remove(name) } }
    }

    private static func activity(about metadata: MetaV1.ObjectMeta) -> Activity? {
        Activity.current?.about(kind: Kind.messageType.kind, namespace: metadata.namespace, name: metadata.name)
    }
}
