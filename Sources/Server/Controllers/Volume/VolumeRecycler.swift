import APIClient
import Kubernetes
import Wire

/// The pod that empties a released volume, so that another claim can have it.
struct VolumeRecycler: Sendable {
    static let namespace = "default"
    private static let prefix = "recycler-for-"
    /// The time that a pod gets for each gibibyte, and its minimum, in seconds.
    private static let secondsPerGibibyte = 30
    private static let hostPathSecondsMin = 60
    private static let nfsSecondsMin = 300

    /// The pod to create.
    let pod: CoreV1.Pod

    /// Returns nil for volumes that cannot be recycled.
    init?(_ volume: CoreV1.PersistentVolume) {
        let stored = volume.spec.persistentVolumeSource
        var source = CoreV1.VolumeSource()
        var seconds: Int
        if let path = stored.hostPath?.path {
            source.hostPath = CoreV1.HostPathVolumeSource { $0.path = path }
            seconds = Self.hostPathSecondsMin
        } else if let nfs = stored.nfs {
            source.nfs = nfs
            seconds = Self.nfsSecondsMin
        } else {
            return nil
        }
        let gibibytes = min(volume.capacity.units >> 30, 1 << 32)
        seconds = max(seconds, Int(gibibytes) * Self.secondsPerGibibyte)
        pod = CoreV1.Pod {
            ($0.metadata.namespace, $0.metadata.name) = (Self.namespace, Self.podKey(volume.metadata.name).name)
            $0.spec.activeDeadlineSeconds = seconds
            $0.spec.restartPolicy = "Never"
            $0.spec.volumes = [CoreV1.Volume { ($0.name, $0.volumeSource) = ("vol", source) }]
            $0.spec.containers = [
                CoreV1.Container {
                    ($0.name, $0.command) = ("pv-recycler", ["/bin/sh"])
                    $0.image = "registry.k8s.io/build-image/debian-base:bookworm-v1.0.6"
                    $0.args = [
                        "-c",
                        "test -e /scrub && find /scrub -mindepth 1 -delete && test -z \"$(ls -A /scrub)\" || exit 1",
                    ]
                    $0.volumeMounts = [CoreV1.VolumeMount { ($0.name, $0.mountPath) = ("vol", "/scrub") }]
                }
            ]
        }
    }

    static func podKey(_ volume: String) -> ObjectKey { ObjectKey(namespace: namespace, name: prefix + volume) }

    /// Returns whether `other` empties this volume, and did not begin before its release. Anybody may have created a pod
    /// with that name.
    func isSame(as other: CoreV1.Pod, releasedAt release: Timestamp?) -> Bool {
        let (mine, others) = (pod.spec.containers[0], other.spec.containers.first)
        let source = other.spec.volumes.first?.volumeSource
        return other.spec.containers.count == 1 && others?.image == mine.image && others?.command == mine.command
            && others?.args == mine.args && source?.hostPath?.path == pod.spec.volumes[0].volumeSource.hostPath?.path
            && source?.nfs == pod.spec.volumes[0].volumeSource.nfs
            && (other.metadata.creationTimestamp ?? Timestamp(seconds: 0)) >= release ?? Timestamp(seconds: 0)
    }
}
