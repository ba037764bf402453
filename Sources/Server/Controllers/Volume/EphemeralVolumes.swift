import APIClient
import APIErrors
import Kubernetes
import Wire

/// Creates the claims of pods' ephemeral volumes. The pod owns them, so they are deleted with it.
public struct EphemeralVolumes: Controller {
    public static let name = "ephemeral-volume-controller"

    private let loop: ControllerLoop
    private let writer: Writer
    private let pods: Informer
    private let claims: Informer

    public init(_ context: ControllerContext) {
        loop = ControllerLoop(context)
        writer = Writer(context)
        pods = context.informers.informer(CoreV1.Pod.messageType)
        claims = context.informers.informer(CoreV1.PersistentVolumeClaim.messageType)
        loop.reconciles(pods, only: .podsWithStorage) { change in
            guard change.old == nil, let pod = change.new.flatMap({ CoreV1.Pod($0) }) else { return false }
            return pod.spec.volumes.contains { $0.volumeSource.ephemeral != nil }
        }
    }

    public func run() async {
        await loop.run { key throws(APIError) in
            guard let pod = pods.view(CoreV1.Pod.self, key) else { return nil }
            let writes = Self.writes(pod) { name in
                claims.view(
                    CoreV1.PersistentVolumeClaim.self, ObjectKey(namespace: key.namespace, name: name))
            }
            try await writer.perform(writes)
            return nil
        }
    }

    /// - Parameter claim: Returns a claim in the pod's namespace by name.
    static func writes(
        _ pod: CoreV1.Pod, claim: (String) -> CoreV1.PersistentVolumeClaim?
    ) -> [Write] {
        guard !pod.metadata.isBeingDeleted else { return [] }
        return pod.spec.volumes.compactMap { volume in
            guard let source = volume.volumeSource.ephemeral,
                let name = volume.claimName(inPod: pod.metadata.name)
            else { return nil }
            guard let existing = claim(name) else {
                return .deferred { .create(pod.claim(name, source).tree, pod.failure(volume)) }
            }
            guard existing.metadata.controllerReference?.uid != pod.metadata.uid else { return nil }
            let (namespace, podName) = (pod.metadata.namespace, pod.metadata.name)
            return .announce(
                EventNote(
                    .warning, about: CoreV1.ObjectReference(to: pod.tree), "FailedBinding",
                    """
                    ephemeral volume \(volume.name): PVC \(namespace)/\(name) was not created for pod \
                    \(namespace)/\(podName) (pod is not owner)
                    """))
        }
    }
}

extension CoreV1.Pod {
    func claim(
        _ name: String, _ source: CoreV1.EphemeralVolumeSource
    ) -> CoreV1.PersistentVolumeClaim {
        CoreV1.PersistentVolumeClaim {
            let template = source.volumeClaimTemplate
            $0.metadata.name = name
            $0.metadata.namespace = metadata.namespace
            $0.metadata.labels = template?.metadata.labels ?? [:]
            $0.metadata.annotations = template?.metadata.annotations ?? [:]
            $0.metadata.ownerReferences = [MetaV1.OwnerReference(controller: tree)]
            if let template { $0.spec = template.spec }
        }
    }

    fileprivate func failure(_ volume: CoreV1.Volume) -> Announcement {
        let claim = "\(metadata.name)-\(volume.name)"
        return Announcement(
            regarding: CoreV1.ObjectReference(to: tree), success: nil,
            failure: Announcement.Wording(
                reason: "FailedBinding",
                text: "ephemeral volume \(volume.name): create PVC \(claim): "))
    }
}
