import APIClient
import APIErrors
import Kubernetes
public import Monitoring
import Synchronization
import Wire

/// Warns of pods that can't use a volume on the same node, because they want it with different SELinux labels.
public final class VolumeLabelController: Controller {
    public static let name = "selinux-warning-controller"

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let pods: Informer
    private let claims: Informer
    private let volumes: Informer
    private let drivers: Informer
    private let labels = Mutex(VolumeLabels())

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context, workers: 1)
        pods = context.informers.informer(CoreV1.Pod.messageType)
        claims = context.informers.informer(CoreV1.PersistentVolumeClaim.messageType)
        volumes = context.informers.informer(CoreV1.PersistentVolume.messageType)
        drivers = context.informers.informer(StorageV1.CSIDriver.messageType)
        loop.ignoresReads(of: pods).reconciles(pods) { change in
            let phases = [change.old, change.new].map { $0.flatMap { CoreV1.Pod($0) }?.status.phase }
            return phases[0] != phases[1]
        }
    }

    public func run() async {
        context.settings.metrics.volumeConflicts.show { [weak self] in self?.labels.withLock(\.conflicts) ?? [] }
        await loop.run { [self] key throws(APIError) in
            let pod = pods.view(CoreV1.Pod.self, key).flatMap {
                $0.hasEnded ? nil : $0
            }
            let uses = pod.map(uses(of:)) ?? [:]
            try Budget.require()
            for conflict in labels.withLock({ $0.set(key, uses) }) {
                guard let told = pods.view(CoreV1.Pod.self, conflict.pod) else { continue }
                context.events.record(
                    EventNote(
                        .normal, about: CoreV1.ObjectReference(to: told.tree), conflict.reason, conflict.message))
            }
            return nil
        }
    }

    /// The names of a pod's claims, by the names of its volumes.
    private static func claimNames(_ pod: CoreV1.Pod) -> [String: String] {
        let claims = pod.spec.volumes.compactMap { volume in
            volume.claimName(inPod: pod.metadata.name).map { (volume.name, $0) }
        }
        return Dictionary(claims) { first, _ in first }
    }

    /// How a pod wants its volumes, by their identity. Volumes that others can't have are left out.
    private func uses(of pod: CoreV1.Pod) -> [String: VolumeLabels.Use] {
        var uses: [String: VolumeLabels.Use] = [:]
        let volumeNames = Self.claimNames(pod)
        for (name, wanted) in pod.volumeLabels.sorted(by: { $0.key < $1.key }) {
            if wanted.count > 1 {
                context.events.record(
                    EventNote(
                        .warning, about: CoreV1.ObjectReference(to: pod.tree), "MultipleSELinuxLabels",
                        "Volume \"\(name)\" is mounted twice with different SELinux labels inside this pod"))
                continue
            }
            guard let claim = volumeNames[name],
                let bound = claims.view(
                    CoreV1.PersistentVolumeClaim.self, ObjectKey(namespace: pod.metadata.namespace, name: claim)),
                let volume = volumes.view(CoreV1.PersistentVolume.self, ObjectKey(name: bound.spec.volumeName))
            else { continue }
            let source = volume.csiVolume
            let identity = source.map { "\($0.driver)^\($0.handle)" } ?? volume.metadata.name
            uses[identity] = pod.use(label: wanted.first ?? "", isMountedWithLabel: isMountedWithLabel(volume))
        }
        return uses
    }

    /// Whether the kubelet can mount a volume with a label, so that no file needs one of its own.
    private func isMountedWithLabel(_ volume: CoreV1.PersistentVolume) -> Bool {
        guard let source = volume.csiVolume else {
            let source = volume.spec.persistentVolumeSource
            return source.iscsi != nil || source.fc != nil
        }
        return drivers.view(StorageV1.CSIDriver.self, ObjectKey(name: source.driver))?.spec.seLinuxMount == true
    }
}

/// The metric of the conflicts that the `selinux-warning-controller` has found.
public final class VolumeConflictMetrics: Sendable {
    private struct Source { let conflicts: @Sendable () -> Set<VolumeLabels.Conflict> }

    private let source = Mutex<Source?>(nil)

    public init() {}

    func show(_ conflicts: @escaping @Sendable () -> Set<VolumeLabels.Conflict>) {
        source.withLock { $0 = Source(conflicts: conflicts) }
    }

    public var families: [MetricFamily] {
        let conflicts = source.withLock { $0 }?.conflicts() ?? []
        let found = conflicts.sorted { ($0.pod, $0.property) < ($1.pod, $1.property) }
        return [
            MetricFamily(
                "selinux_warning_controller_selinux_volume_conflict", .gauge,
                "Two pods that can't use a volume on the same node.",
                found.map { conflict in
                    MetricFamily.Sample(
                        [
                            (name: "property", value: conflict.property),
                            (name: "pod1_namespace", value: conflict.pod.namespace),
                            (name: "pod1_name", value: conflict.pod.name), (name: "pod1_value", value: conflict.value),
                            (name: "pod2_namespace", value: conflict.otherPod.namespace),
                            (name: "pod2_name", value: conflict.otherPod.name),
                            (name: "pod2_value", value: conflict.otherValue),
                        ], .integer(1))
                })
        ]
    }
}
