import APIClient
import APIErrors
import Kubernetes
import Synchronization
import Wire

/// The graph, shared by the watches and the workers.
final class GraphState: Sendable {
    private let graph = Mutex(OwnerGraph())

    func apply(
        _ effect: ReflectorState.Effect, _ type: MessageType
    ) throws(APIError) -> [OwnerGraph.Task] {
        switch effect {
        case .page(let objects, let isFirst, let revision):
            var tasks: [OwnerGraph.Task] = []
            if isFirst { graph.withLock { $0.beginList(of: type) } }
            for object in objects {
                let metadata = try object.metadata()
                tasks += graph.withLock { $0.put(type, metadata) }
            }
            if revision != nil { tasks += graph.withLock { $0.endList(of: type) } }
            return tasks
        case .put(let object):
            let mark = MetadataMark(object)
            if let mark, graph.withLock({ $0.touch(type, mark, at: object.resourceVersion) }) { return [] }
            let metadata = try object.metadata()
            return graph.withLock { graph in
                let tasks: [OwnerGraph.Task] = graph.put(type, metadata, mark)
                return tasks.filter(graph.mayNeedWork)
            }
        case .remove(let object):
            let uid = try object.metadata().uid
            return graph.withLock { graph in
                let tasks: [OwnerGraph.Task] = graph.remove(uid)
                return tasks.filter(graph.mayNeedWork)
            }
        case .advance: return []
        }
    }

    func setKind(_ types: [MessageType], _ name: String) -> [OwnerGraph.Task] {
        graph.withLock { $0.setKind(types, name) }
    }

    func forget(_ type: MessageType) -> [OwnerGraph.Task] {
        graph.withLock { $0.forget(type) }
    }

    func wasDeleted(_ uid: String) -> Bool { graph.withLock { $0.deleted[uid] != nil } }

    func evaluate(_ uid: String, _ existing: Set<OwnerAddress>, _ missing: Set<OwnerAddress>) -> (
        OwnerGraph.Node, Verdict
    )? {
        graph.withLock { graph in
            graph.node(uid).map { ($0, graph.evaluate(uid, existing: existing, missing: missing)) }
        }
    }

    /// Warnings about owners in namespaces that the object cannot refer to.
    func misplacements(of uid: String) -> [EventNote] {
        graph.withLock { graph in
            let owners = graph.misplacedOwners(of: uid)
            return graph.node(uid).map { node in owners.map { node.misplacement(of: $0, uid) } }
                ?? []
        }
    }

    func family(_ uid: String) -> (OwnerGraph.Node, [(String, OwnerGraph.Node)])? {
        graph.withLock { graph in
            guard let node = graph.node(uid) else { return nil }
            let dependents = graph.dependents(of: uid).compactMap { uid in
                graph.node(uid).map { (uid, $0) }
            }
            return (node, dependents)
        }
    }

    func claimCascade(from uid: String) -> Cascade? { graph.withLock { $0.claimCascade(from: uid) } }

    func release(_ uids: [String]) { graph.withLock { $0.claimed.subtract(uids) } }

    func queued(_ task: OwnerGraph.Task) -> QueuedTask {
        QueuedTask(task: task, queueNamespace: graph.withLock { $0.node(task.subject.name)?.key.namespace ?? "" })
    }

    var clock: Int { graph.withLock { $0.clock } }

    func markAbsent(_ owner: OwnerAddress, asked: Int) { graph.withLock { $0.markAbsent(owner, asked: asked) } }
}

/// A task with the namespace of its object.
struct QueuedTask: WorkKey {
    let task: OwnerGraph.Task
    let queueNamespace: String

    var subject: ObjectKey { task.subject }
}

extension OwnerGraph.Task {
    var subject: ObjectKey {
        switch self {
        case .examine(let uid), .orphan(let uid): ObjectKey(name: uid)
        }
    }
}

extension OwnerGraph.Node {
    fileprivate func misplacement(
        of owner: MetaV1.OwnerReference, _ uid: String
    ) -> EventNote {
        let reference = CoreV1.ObjectReference {
            $0.kind = type.kind
            $0.apiVersion = type.apiVersion
            $0.namespace = key.namespace
            $0.name = key.name
            $0.uid = uid
        }
        let place = "namespace: \(key.namespace), name: \(owner.name), uid: \(owner.uid)"
        return EventNote(
            .warning, about: reference, "OwnerRefInvalidNamespace",
            "ownerRef [\(owner.apiVersion)/\(owner.kind), \(place)] does not exist in namespace "
                + "\"\(key.namespace)\"")
    }
}
