import APIClient
import APIErrors
import Kubernetes
@testable import Moves
import SchedulerEngine
import Wire

/// The requests that moves make, answered from a ``RebalancingWorld``. Only one task uses it.
///
/// Before any request, another run may take a whole step.
final class ModelAPI: APIClient, @unchecked Sendable {
    private static let conflict = APIError(code: 409, reason: .conflict, message: "the object has changed")

    private unowned let world: RebalancingWorld

    init(_ world: RebalancingWorld) { self.world = world }

    private func workload(of name: String?) throws(APIError) -> ModelWorkload {
        guard let found = world.workloads.first(where: { name?.hasPrefix("\($0.name)-") == true }) else {
            throw .unknownPath
        }
        return found
    }

    private func object(at address: ResourceAddress) throws(APIError) -> Message {
        let candidates: [Message] =
            switch address.resource.name {
            case "nodes": world.nodes.map(\.tree)
            case "replicasets": try workload(of: address.name).sets.map(\.tree)
            default: try workload(of: address.name).pods.map(\.tree)
            }
        guard let found = candidates.first(where: { $0.objectMeta.name == address.name }) else { throw .unknownPath }
        return found
    }

    func get(_ address: ResourceAddress) async throws(APIError) -> Message {
        await world.interleave()
        return try object(at: address)
    }

    /// Lists pods. Understands the values of labels, and the name of a node.
    func list(_ address: ResourceAddress, _ options: ListOptions) async -> ObjectList {
        await world.interleave()
        let selection: Selection = options.selection
        let labels: [[String]] = selection.labels.split(separator: ",").map {
            $0.split(separator: "=").map { String($0) }
        }
        let pods: [CoreV1.Pod] = world.workloads.flatMap(\.pods).filter { pod in
            labels.allSatisfy { pod.metadata.label($0[0]) == $0[1] }
                && (selection.fields.isEmpty || selection.fields == "spec.nodeName=\(pod.spec.nodeName)")
        }
        return ObjectList(items: pods.map { StoredObject($0.tree) }, resourceVersion: ResourceVersion(1))
    }

    func create(_ object: Message, at address: ResourceAddress, _ options: WriteOptions) async throws(APIError)
        -> Message
    {
        await world.interleave()
        if address.subresource == "eviction" {
            let pod = CoreV1.Pod(unchecked: try self.object(at: address))
            try world.evict(pod, of: try workload(of: address.name), isDryRun: options.isDryRun)
            return object
        }
        let pod = CoreV1.Pod(unchecked: object)
        precondition(options.isDryRun && pod.spec.nodeName.isEmpty, "moves create no pod, and name no node")
        let workload: ModelWorkload = try workload(of: pod.metadata.generateName)
        if workload.hasFullQuota || workload.rejectsDryRuns {
            throw APIError(code: 403, reason: .forbidden, message: "exceeded quota").triggered(by: .quota)
        }
        return workload.admitted(pod, isDryRun: true).tree
    }

    func patch(_ address: ResourceAddress, _ patch: Patch, _ options: WriteOptions) async throws(APIError) -> Message {
        await world.interleave()
        if options.isDryRun { return try object(at: address) }
        try world.write { () throws(APIError) in
            let old: Message = try object(at: address)
            var issues: [String] = []
            let new: Message
            do { new = try ObjectPatch(.merge, patch.body, issues: &issues).apply(to: old).object } catch {
                throw .badRequest("\(error)")
            }
            guard new.objectMeta.resourceVersion == old.objectMeta.resourceVersion else { throw Self.conflict }
            if let node = CoreV1.Node(new) { return world.change(node: node.metadata.name) { $0 = node } }
            try workload(of: address.name).change(pod: old.objectMeta.name) { $0 = CoreV1.Pod(unchecked: new) }
        }
        return try object(at: address)
    }

    func delete(_ address: ResourceAddress, _ options: DeleteOptions) throws(APIError) -> Message {
        throw .methodNotAllowed
    }

    func watch(_ address: ResourceAddress, _ options: WatchOptions) throws(APIError) -> any WatchStream {
        throw .methodNotAllowed
    }

    func update(_ object: Message, at address: ResourceAddress, _ options: WriteOptions) throws(APIError) -> Message {
        throw .methodNotAllowed
    }

    func deleteCollection(_ address: ResourceAddress, _ options: DeleteOptions, _ selection: ListOptions)
        throws(APIError)
    {
        throw .methodNotAllowed
    }

    func read(_ path: String) throws(APIError) -> Value { throw .unknownPath }
}
