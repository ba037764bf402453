import APIClient
import APIErrors
import FakeAPI
import Kubernetes
import Synchronization
import Wire

@testable import Controllers

/// The scheduler, the kubelets and a CSI driver. A pod with the label `ends` succeeds, and one with the label `disk`
/// mounts that disk.
struct Machines {
    static let nodes = (1...9).map { "n\($0)" }
    let api: RealAPI
    let world: World

    func register(_ name: String) async throws {
        _ = try await api.admin.create(
            CoreV1.Node {
                $0.metadata.name = name
                $0.metadata.labels["kubernetes.io/hostname"] = name
                $0.metadata.annotations[CoreV1.Node.attachmentAnnotation] = "true"
                $0.status.conditions = [CoreV1.NodeCondition { ($0.type, $0.status) = ("Ready", "True") }]
            })
    }

    /// Takes each pod and attachment one step further.
    ///
    /// - Returns: The nodes that are taken for lost, although they are not.
    func step(renewsLeases: Bool) async throws -> [String] {
        let pods = try await api.admin.list(CoreV1.Pod.self)
        let silent = world.state.withLock { $0.silent }
        let nodes = try await api.admin.list(CoreV1.Node.self).filter { !silent.contains($0.metadata.name) }
        for pod in pods where !silent.contains(pod.spec.nodeName) {
            try await unlessOutdated { try await step(pod, nodes.first { $0.metadata.name == pod.spec.nodeName }) }
        }
        for var attachment in try await api.admin.list(StorageV1.VolumeAttachment.self)
        where !attachment.status.attached {
            attachment.status.attached = true
            try await unlessOutdated { _ = try await api.admin.updateStatus(attachment) }
        }
        for var node in nodes {
            let running = pods.filter { $0.status.phase == "Running" && $0.spec.nodeName == node.metadata.name }
            guard running.compactMap(Self.disk) != node.status.volumesInUse else { continue }
            node.status.volumesInUse = running.compactMap(Self.disk)
            try await unlessOutdated { _ = try await api.admin.updateStatus(node) }
        }
        if renewsLeases { try await renewLeases(of: nodes.map(\.metadata.name)) }
        return nodes.filter { $0.status.readyCondition?.status != "True" }.map(\.metadata.name)
    }

    private func renewLeases(of nodes: [String]) async throws {
        let leases = try await api.admin.list(CoordinationV1.Lease.self, namespace: NodeLeases.namespace)
        try await withThrowingDiscardingTaskGroup { group in
            for name in nodes {
                let known = leases.first { $0.metadata.name == name }
                var lease = known ?? CoordinationV1.Lease { $0.metadata.name = name }
                lease.metadata.namespace = NodeLeases.namespace
                lease.spec.renewTime = api.time.now
                group.addTask { [api, lease] in
                    _ = known == nil ? try await api.admin.create(lease) : try await api.admin.update(lease)
                }
            }
        }
    }

    private static func disk(of pod: CoreV1.Pod) -> String? {
        pod.metadata.label("disk").map { "kubernetes.io/csi/driver.example.com^\($0)" }
    }

    private func unlessOutdated(_ write: () async throws -> Void) async throws {
        do { try await write() } catch let error as APIError {
            guard error.isConflict || error.isNotFound || error.isNamespaceTerminating else { throw error }
        }
    }

    private func step(_ pod: CoreV1.Pod, _ node: CoreV1.Node?) async throws {
        var changed = pod
        if pod.metadata.isBeingDeleted, pod.hasEnded {
            guard pod.metadata.deletionGracePeriodSeconds != 0 else { return }
            let options = DeleteOptions(uid: pod.metadata.uid, gracePeriodSeconds: 0)
            _ = try await api.admin.delete(ResourceAddress(of: pod.tree), options)
        } else if pod.metadata.isBeingDeleted {
            changed.status.phase = "Failed"
        } else if pod.spec.nodeName.isEmpty {
            try await bind(pod)
        } else if pod.status.phase == "Pending" {
            guard let attached = node?.status.volumesAttached.map(\.name),
                Self.disk(of: pod).map(attached.contains) ?? true
            else { return }
            changed.status.phase = "Running"
            changed.status.podIP = "10.1.\(pod.metadata.uid.utf8.first ?? 0).\(pod.metadata.uid.utf8.last ?? 0)"
            changed.status.conditions = [CoreV1.PodCondition { ($0.type, $0.status) = ("Ready", "True") }]
        } else if pod.metadata.label("ends") != nil || pod.metadata.label("martlet.dev/directory-task") != nil {
            changed.status.phase = "Succeeded"
        }
        if changed != pod { _ = try await api.admin.updateStatus(changed) }
    }

    private func bind(_ pod: CoreV1.Pod) async throws {
        let binding = CoreV1.Binding {
            $0.metadata.name = pod.metadata.name
            $0.target.name = PodDigest(pod).node ?? Self.nodes[0]
        }
        let address = ResourceAddress(of: pod.tree, subresource: "binding")
        _ = try await api.admin.create(binding.tree, at: address, WriteOptions())
    }
}
