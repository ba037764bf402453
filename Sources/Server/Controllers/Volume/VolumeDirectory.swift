import APIClient
import Kubernetes
import Wire

/// The directory of a volume on a real node, and the short pods that create and delete it.
///
/// The volume is a `local` one, which a kubelet does not mount until the directory exists. So a pod never starts with an
/// empty directory in place of its data.
struct VolumeDirectory: Sendable {
    enum Task: String, Sendable { case create, delete }

    /// Outside the data directory, which a restore or a purge of the package replaces.
    static let parent: String = "/var/lib/martlet-volumes"
    /// Exists until the directory does.
    static let pendingAnnotation: String = "martlet.dev/directory-pending"
    /// Applies the reclaim policy also if the volume is deleted before its claim.
    static let finalizer: String = "martlet.dev/volume-directory"
    /// `martlet setup` has this image too.
    static let image: String = "registry.k8s.io/e2e-test-images/busybox:1.37.0-1"
    private static let nodeAnnotation: String = "martlet.dev/node"
    private static let taskLabel: String = "martlet.dev/directory-task"
    private static let hostLabel: String = "kubernetes.io/hostname"

    let volume: CoreV1.PersistentVolume
    let node: String

    /// Nil unless the volume has the directory of its own name, so that no other one is ever changed.
    init?(_ volume: CoreV1.PersistentVolume) {
        guard let path = volume.spec.persistentVolumeSource.local?.path,
            path == "\(Self.parent)/\(volume.metadata.name)", volume.metadata.name.hasPrefix("pvc-"),
            volume.metadata.annotation(VolumeAnnotation.provisionedBy) == HostPathProvisioner.name,
            let node = volume.metadata.annotation(Self.nodeAnnotation)
        else { return nil }
        self.volume = volume
        self.node = node
    }

    /// Ties a new volume to a directory of the node.
    static func assign(to volume: inout CoreV1.PersistentVolume, on node: CoreV1.Node) {
        let path = "\(parent)/\(volume.metadata.name)"
        let host = CoreV1.NodeSelectorRequirement {
            $0.key = hostLabel
            $0.operator = "In"
            $0.values = [node.metadata.label(hostLabel) ?? node.metadata.name]
        }
        volume.metadata.annotations[nodeAnnotation] = node.metadata.name
        volume.metadata.annotations[pendingAnnotation] = "true"
        volume.metadata.finalizers = [finalizer]
        volume.spec.persistentVolumeSource.local = CoreV1.LocalVolumeSource { $0.path = path }
        volume.spec.nodeAffinity = CoreV1.VolumeNodeAffinity {
            $0.required = CoreV1.NodeSelector {
                $0.nodeSelectorTerms = [CoreV1.NodeSelectorTerm { $0.matchExpressions = [host] }]
            }
        }
    }

    var isPending: Bool { volume.metadata.annotation(Self.pendingAnnotation) != nil }

    /// Both tasks have the same one, so that they never run at the same time.
    var podKey: ObjectKey { ObjectKey(namespace: "kube-system", name: "volume-" + volume.metadata.name.prefix(240)) }

    func isPod(_ pod: CoreV1.Pod, for task: Task) -> Bool {
        pod.metadata.label(Self.taskLabel) == task.rawValue
            && pod.metadata.ownerReferences.contains { $0.uid == volume.metadata.uid }
    }

    /// The pods of directories that have not ended, by their node.
    static let workingPods: ObjectIndex = ObjectIndex(
        "directory-pod",
        reading: ObjectFields("metadata.labels", "spec.nodeName", "status.phase", of: CoreV1.Pod.messageType)
    ) { object in
        guard let pod = CoreV1.Pod(object), pod.metadata.namespace == "kube-system" else { return [] }
        return pod.metadata.label(taskLabel) != nil && !pod.hasEnded ? [pod.spec.nodeName] : []
    }

    /// - Parameter isCritical: Lets it start while the disk is full, but also evict a pod if the node has too many.
    func pod(for task: Task, isCritical: Bool) -> CoreV1.Pod {
        CoreV1.Pod {
            $0.metadata.namespace = podKey.namespace
            $0.metadata.name = podKey.name
            $0.metadata.labels = [Self.taskLabel: task.rawValue]
            $0.metadata.ownerReferences = [
                MetaV1.OwnerReference {
                    $0.apiVersion = "v1"
                    $0.kind = "PersistentVolume"
                    $0.name = volume.metadata.name
                    $0.uid = volume.metadata.uid
                    $0.controller = true
                }
            ]
            $0.spec.nodeName = node
            $0.spec.restartPolicy = "Never"
            $0.spec.automountServiceAccountToken = false
            // It runs without a pod network, and on a tainted node.
            $0.spec.hostNetwork = true
            $0.spec.tolerations = [CoreV1.Toleration { $0.operator = "Exists" }]
            if isCritical { $0.spec.priorityClassName = "system-node-critical" }
            $0.spec.volumes = [
                CoreV1.Volume {
                    $0.name = "volumes"
                    $0.volumeSource.hostPath = CoreV1.HostPathVolumeSource {
                        $0.path = Self.parent
                        $0.type = "DirectoryOrCreate"
                    }
                }
            ]
            $0.spec.containers = [container(for: task)]
        }
    }

    private func container(for task: Task) -> CoreV1.Container {
        // Any user of a container can write to the volume, but the node's own users cannot reach it. A parent with
        // other files is the user's, and keeps its mode.
        let script: String =
            switch task {
            case .create:
                #"{ ls -A /volumes | grep -qvE '^(pvc-|lost.found)' || chmod 700 /volumes; } && "#
                    + #"echo "$CLAIM" >"$0.claim" && mkdir -p "$0" && chmod 777 "$0""#
                    + #" && sync "$0" "$0.claim" /volumes"#
            case .delete:
                #"grep -qF -e " $0 " -e " $0/" /proc/mounts; [ $? = 1 ] || "#
                    + #"{ echo "something is mounted in the directory: unmount it"; exit 1; }; "#
                    + #"rm -rf "$0" && rm -f "$0.claim" && sync /volumes"#
            }
        // After a restore, only this tells whose data a newer directory has.
        let claim = CoreV1.EnvVar {
            $0.name = "CLAIM"
            $0.value = volume.spec.claimRef.map { "\($0.namespace)/\($0.name)" } ?? ""
        }
        return CoreV1.Container {
            $0.name = task.rawValue
            $0.image = Self.image
            $0.command = ["sh", "-c", script, "/volumes/\(volume.metadata.name)"]
            $0.env = [claim]
            $0.terminationMessagePolicy = "FallbackToLogsOnError"
            $0.volumeMounts = [
                CoreV1.VolumeMount {
                    $0.name = "volumes"
                    $0.mountPath = "/volumes"
                }
            ]
            $0.securityContext = CoreV1.SecurityContext {
                $0.allowPrivilegeEscalation = false
                $0.capabilities = CoreV1.Capabilities {
                    $0.drop = ["ALL"]
                    $0.add = ["DAC_OVERRIDE", "FOWNER"]
                }
            }
        }
    }
}
