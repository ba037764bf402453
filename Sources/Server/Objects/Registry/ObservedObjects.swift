import APIErrors
import Authentication
import Kubernetes
import Synchronization
import Wire

/// A cache of all objects of a kind, decoded and synchronized with the store. For kinds with few objects.
package struct ObservedObjects<Kind: MessageView>: Sendable {
    private let cache = ObjectCache<Kind>()
    /// Nil outside an atomic batch.
    private var batch: AtomicBatch?

    /// Returns the same objects, as the operations of an atomic batch see them.
    func over(_ batch: AtomicBatch?) -> Self {
        var objects = self
        objects.batch = batch
        return objects
    }

    /// The current objects, in no order.
    package var current: [Kind] {
        let stored = cache.objects.withLock { $0.values.flatMap(\.values) }
        return batch?.applied(to: stored, in: nil) ?? stored
    }

    /// Calls `body` for each current object, in no order. `body` must not use the cache.
    func forEach(_ body: (Kind) -> Void) {
        guard batch == nil else { return current.forEach(body) }
        cache.objects.withLock { objects in
            for inNamespace in objects.values { for object in inNamespace.values { body(object) } }
        }
    }

    /// Returns the objects of one namespace, in no order. O(number of these).
    func current(in namespace: String) -> [Kind] {
        let stored = cache.objects.withLock { $0[namespace].map { Array($0.values) } ?? [] }
        return batch?.applied(to: stored, in: namespace) ?? stored
    }

    /// Loads the existing objects and observes changes.
    func follow(_ registry: Registry) throws(APIError) {
        registry.hub.observe([Kind.messageType]) { [weak cache] event in cache?.apply(event) }
        try registry.load(Kind.messageType) { tree in cache.put(tree) }
    }
}

/// The objects of an ``ObservedObjects`` as they are in the store.
private final class ObjectCache<Kind: MessageView>: Sendable {
    /// By namespace and name. A namespace without objects has no entry.
    let objects = Mutex<[String: [String: Kind]]>([:])

    func apply(_ event: ObjectEvent) {
        guard let (tree, isGone) = event.tree else { return }
        guard isGone else { return put(tree) }
        let metadata = tree.metadata
        objects.withLock { objects in
            objects[metadata.namespace]?[metadata.name] = nil
            if objects[metadata.namespace]?.isEmpty == true { objects[metadata.namespace] = nil }
        }
    }

    func put(_ tree: Message) {
        let metadata = tree.metadata
        objects.withLock { $0[metadata.namespace, default: [:]][metadata.name] = Kind(tree) }
    }
}

extension Registry {
    /// Calls `body` with every object of a type.
    func forEach(_ type: MessageType, _ body: (Message) -> Void) throws(APIError) {
        let all = Operation(caller: .system, verb: .list, of: type)
        try list(all).forEachObject { object throws(APIError) in body(try object.tree()) }
    }
}
