import APIClient
import APIErrors
import Kubernetes
@testable import Moves
import SchedulerEngine
import Wire

/// The requests that moves make, answered from a ``RebalancingWorld``. Only one task uses it.
final class ModelAPI: APIClient, @unchecked Sendable {
    private unowned let world: RebalancingWorld

    init(_ world: RebalancingWorld) { self.world = world }

    private func workload(of name: String?) throws(APIError) -> ModelWorkload {
        guard let found = world.workloads.first(where: { name?.hasPrefix("\($0.name)-") == true }) else {
            throw .unknownPath
        }
        return found
    }

    private func pod(at address: ResourceAddress) throws(APIError) -> CoreV1.Pod {
        guard let pod = try workload(of: address.name).pods.first(where: { $0.metadata.name == address.name }) else {
            throw .unknownPath
        }
        return pod
    }

    private static let conflict = APIError(code: 409, reason: .conflict, message: "the pod has changed")

    func get(_ address: ResourceAddress) throws(APIError) -> Message {
        guard address.type === AppsV1.ReplicaSet.messageType else { return try pod(at: address).tree }
        guard let set = try workload(of: address.name).sets.first(where: { $0.metadata.name == address.name }) else {
            throw .unknownPath
        }
        return set.tree
    }

    /// Understands the values of labels, and the name of a node.
    func list(_ address: ResourceAddress, _ options: ListOptions) -> ObjectList {
        if address.resource.name == "resourcequotas" {
            let quotas = world.workloads.filter(\.hasFullQuota).map { _ in StoredObject(CoreV1.ResourceQuota().tree) }
            return ObjectList(items: quotas, resourceVersion: ResourceVersion(1))
        }
        let selection: Selection = options.selection
        let labels: [String] = selection.labels.split(separator: ",").map(String.init)
        let pods: [CoreV1.Pod] = world.workloads.flatMap(\.pods).filter { pod in
            Set(pod.metadata.labels.map { "\($0)=\($1)" }).isSuperset(of: labels)
                && (selection.fields.isEmpty || selection.fields == "spec.nodeName=\(pod.spec.nodeName)")
        }
        return ObjectList(items: pods.map { StoredObject($0.tree) }, resourceVersion: ResourceVersion(1))
    }

    func create(_ object: Message, at address: ResourceAddress, _ options: WriteOptions) throws(APIError) -> Message {
        let pod = CoreV1.Pod(unchecked: object)
        let workload: ModelWorkload = try workload(of: pod.metadata.generateName)
        if workload.hasFullQuota || workload.rejectsDryRuns { throw RebalancingWorld.quotaError }
        if world.forbidsNodeNames, !pod.spec.nodeName.isEmpty { throw .badRequest("nodeName is forbidden") }
        if options.isDryRun { return workload.admitted(pod, isDryRun: true).tree }
        try world.write { () throws(APIError) in
            guard !workload.pods.contains(where: { $0.metadata.name == pod.metadata.name }) else {
                throw APIError(code: 409, reason: .alreadyExists, message: "the pod exists")
            }
            workload.add(pod, world.now)
        }
        return object
    }

    /// The only patch of a node is a cordon.
    func patch(_ address: ResourceAddress, _ patch: Patch, _ options: WriteOptions) throws(APIError) -> Message {
        if options.isDryRun { return CoreV1.Pod().tree }
        guard address.type === CoreV1.Pod.messageType else {
            try world.write { world.change(node: address.name ?? "") { $0.isUnschedulable = true } }
            return CoreV1.Node().tree
        }
        try world.write { () throws(APIError) in
            let old: CoreV1.Pod = try pod(at: address)
            var issues: [String] = []
            let new: CoreV1.Pod
            do {
                new = CoreV1.Pod(
                    unchecked: try ObjectPatch(.merge, patch.body, issues: &issues).apply(to: old.tree).object)
            } catch { throw .badRequest("\(error)") }
            guard new.metadata.resourceVersion == old.metadata.resourceVersion else { throw Self.conflict }
            try workload(of: address.name).change(pod: old.metadata.name) { $0 = new }
        }
        return CoreV1.Pod().tree
    }

    func delete(_ address: ResourceAddress, _ options: DeleteOptions) throws(APIError) -> Message {
        if options.isDryRun { return CoreV1.Pod().tree }
        try world.write { () throws(APIError) in
            let old: CoreV1.Pod = try pod(at: address)
            guard options.resourceVersion?.text == old.metadata.resourceVersion else { throw Self.conflict }
            try workload(of: address.name).delete(old, world.now)
        }
        return CoreV1.Pod().tree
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
