import APIClient
import APIErrors
import Kubernetes
import Wire

@testable import Controllers

/// The scheduler, the kubelets and a CSI driver. A pod with the label `ends` succeeds, and one with the label `disk`
/// mounts that disk on the first node.
struct Machines {
    static let nodes = ["n1", "n2", "n3", "n4", "n5"]
    let api: RealAPI

    func register(_ name: String) async throws {
        _ = try await api.admin.create(
            CoreV1.Node {
                $0.metadata.name = name
                $0.metadata.annotations[CoreV1.Node.attachmentAnnotation] = "true"
                $0.status.conditions = [CoreV1.NodeCondition { ($0.type, $0.status) = ("Ready", "True") }]
            })
    }

    /// Takes each pod and attachment one step further.
    func step() async throws {
        let pods = try await api.admin.list(CoreV1.Pod.self)
        var node = try await api.admin.get(CoreV1.Node.self, name: Self.nodes[0])
        for pod in pods { try await unlessOutdated { try await step(pod, node) } }
        for var attachment in try await api.admin.list(StorageV1.VolumeAttachment.self)
        where !attachment.status.attached {
            attachment.status.attached = true
            try await unlessOutdated { _ = try await api.admin.updateStatus(attachment) }
        }
        let mounted = pods.filter { $0.status.phase == "Running" }.compactMap(Self.disk)
        guard mounted != node.status.volumesInUse else { return }
        node.status.volumesInUse = mounted
        try await unlessOutdated { _ = try await api.admin.updateStatus(node) }
    }

    private static func disk(of pod: CoreV1.Pod) -> String? {
        pod.metadata.label("disk").map { "kubernetes.io/csi/driver.example.com^\($0)" }
    }

    private func unlessOutdated(_ write: () async throws -> Void) async throws {
        do { try await write() } catch let error as APIError {
            guard error.isConflict || error.isNotFound || error.isNamespaceTerminating else { throw error }
        }
    }

    private func step(_ pod: CoreV1.Pod, _ first: CoreV1.Node) async throws {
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
            guard Self.disk(of: pod).map(first.status.volumesAttached.map(\.name).contains) ?? true else { return }
            changed.status.phase = "Running"
            changed.status.podIP = "10.1.\(pod.metadata.uid.utf8.first ?? 0).\(pod.metadata.uid.utf8.last ?? 0)"
            changed.status.conditions = [CoreV1.PodCondition { ($0.type, $0.status) = ("Ready", "True") }]
        } else if pod.metadata.label("ends") != nil {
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
