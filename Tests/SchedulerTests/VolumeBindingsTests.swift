import APIClient
import Kubernetes
import Testing
import Wire

@testable import Scheduler
@testable import SchedulerEngine

@Suite("Volumes of pods that wait for a node")
struct VolumeBindingsTests {
    private static let pod = PodName("a", "p")

    /// What is told to the bindings, as the API's objects.
    private struct World {
        var bindings = VolumeBindings()

        /// Returns what is asked of the pod's node after the change.
        @discardableResult
        mutating func apply(
            pod: CoreV1.Pod? = nil, claim: CoreV1.PersistentVolumeClaim? = nil,
            volume: CoreV1.PersistentVolume? = nil, storageClass: StorageV1.StorageClass? = nil,
            _ others: StorageUpdates = StorageUpdates()
        ) -> NodeDemand? {
            var storage = others
            if let claim {
                let name = ClaimName(namespace: "a", name: claim.metadata.name)
                storage.claims = [.init(name: name, description: ClaimDescription(claim))]
            }
            if let volume {
                storage.volumes = [.init(name: volume.metadata.name, description: VolumeDescription(volume))]
            }
            if let storageClass {
                let description = StorageClassDescription(storageClass)
                storage.classes = [.init(name: storageClass.metadata.name, description: description)]
            }
            let changes = bindings.apply(
                pods: pod.map { [.init(name: VolumeBindingsTests.pod, description: PodWithClaims($0))] } ?? [],
                storage)
            last = changes.pods.last?.description
            free = changes.freeVolumes.mapValues { $0 != nil }
            nodes = changes.nodes.map { "\($0.name) \($0.volumes.map { "\($0)" } ?? "nothing")" }
            return last?.demand
        }

        /// The pod after the last change.
        var last: PodDescription?
        var nodes: [String] = []
        /// Whether the volumes of the last change are free.
        var free: [String: Bool] = [:]
    }

    private func pod(isEphemeral: Bool = false) -> CoreV1.Pod {
        CoreV1.Pod {
            ($0.metadata.namespace, $0.metadata.name, $0.metadata.uid) = ("a", "p", "u")
            $0.spec.volumes = [
                CoreV1.Volume {
                    $0.name = "v"
                    if isEphemeral {
                        $0.volumeSource.ephemeral = CoreV1.EphemeralVolumeSource()
                    } else {
                        $0.volumeSource.persistentVolumeClaim = CoreV1.PersistentVolumeClaimVolumeSource {
                            $0.claimName = "data"
                        }
                    }
                }
            ]
        }
    }

    private func claim(
        volume: String = "", node: String? = nil, isBound: Bool = false
    ) -> CoreV1.PersistentVolumeClaim {
        CoreV1.PersistentVolumeClaim {
            ($0.metadata.namespace, $0.metadata.name, $0.metadata.uid) = ("a", "data", "c")
            ($0.spec.storageClassName, $0.spec.volumeName) = ("disks", volume)
            if let node { $0.metadata.annotations[VolumeAnnotation.selectedNode] = node }
            if isBound { $0.metadata.annotations[VolumeAnnotation.bindCompleted] = "yes" }
        }
    }

    private func storageClass(
        isDelayed: Bool, provisioner: String = "example.com/disk"
    ) -> StorageV1.StorageClass {
        StorageV1.StorageClass {
            ($0.metadata.name, $0.provisioner) = ("disks", provisioner)
            $0.volumeBindingMode = isDelayed ? "WaitForFirstConsumer" : "Immediate"
        }
    }

    /// A free volume that only one node reaches.
    private func volume(_ name: String, on node: String) -> CoreV1.PersistentVolume {
        CoreV1.PersistentVolume {
            ($0.metadata.name, $0.spec.storageClassName, $0.status.phase) = (name, "disks", "Available")
            $0.spec.nodeAffinity = CoreV1.VolumeNodeAffinity {
                $0.required = CoreV1.NodeSelector {
                    $0.nodeSelectorTerms = [
                        CoreV1.NodeSelectorTerm {
                            $0.matchExpressions = [
                                CoreV1.NodeSelectorRequirement {
                                    ($0.key, $0.operator, $0.values) = ("host", "In", [node])
                                }
                            ]
                        }
                    ]
                }
            }
        }
    }

    private func node(_ name: String) -> NodeDescription {
        NodeDescription(name: name, labels: ["host": name], allocatable: ResourceAmounts())
    }

    @Test("a pod waits until its claim is there and bound, and is told for what")
    func immediate() {
        var world = World()
        #expect(world.apply(pod: pod())?.obstacle == #"persistentvolumeclaim "data" not found"#)
        #expect(
            world.apply(claim: claim(), storageClass: storageClass(isDelayed: false))?.obstacle
                == "pod has unbound immediate PersistentVolumeClaims")
        #expect(world.apply(claim: claim(volume: "v", isBound: true)) == NodeDemand())
        let terms = [[NodeSelectorTerm([LabelRequirement("host", .in, ["n1"])])]]
        #expect(world.apply(volume: volume("v", on: "n1")) == nil, "a volume tells of the claim that it names")
        #expect(world.apply(pod: pod())?.volumes?.present == terms)
        let ephemeral = world.apply(pod: pod(isEphemeral: true))
        #expect(
            ephemeral?.obstacle
                == #"waiting for ephemeral volume controller to create the persistentvolumeclaim "p-v""#)
    }

    @Test("a claim that waits for its first pod gets its volume once the pod has a node")
    func delayed() {
        var world = World()
        world.apply(claim: claim(), storageClass: storageClass(isDelayed: true))
        #expect(world.apply(pod: pod())?.volumes?.missing.first?.provisioning == .init())
        let placement = Placement(pod: Self.pod, uid: "u", node: "n1")
        guard case .select("n1", _)? = world.bindings.prepare(placement, on: node("n1"))?.first else {
            Issue.record("no volume is asked for")
            return
        }
        #expect(world.bindings.removeFinished().ready.isEmpty)
        world.apply(claim: claim(node: "n1"))
        #expect(world.bindings.removeFinished().ready.isEmpty)
        world.apply(claim: claim(volume: "v", node: "n1", isBound: true))
        #expect(world.bindings.removeFinished().ready == [placement])
        #expect(world.bindings.removeFinished().ready.isEmpty)
    }

    @Test("a pod whose volume can't be made looks for another node")
    func failure() {
        var world = World()
        world.apply(pod: pod(), claim: claim(), storageClass: storageClass(isDelayed: true))
        let placement = Placement(pod: Self.pod, uid: "u", node: "n1")
        _ = world.bindings.prepare(placement, on: node("n1"))
        world.apply(claim: claim(node: "n1"))
        _ = world.bindings.removeFinished()
        world.apply(claim: claim())
        #expect(world.bindings.removeFinished().failed == [placement])
    }

    @Test("a class without a provisioner offers the nodes of its free volumes")
    func local() {
        var world = World()
        let manual = storageClass(isDelayed: true, provisioner: "kubernetes.io/no-provisioner")
        world.apply(claim: claim(), storageClass: manual)
        let missing = world.apply(pod: pod())?.volumes?.missing.first
        #expect(missing?.request != nil && missing?.provisioning == nil)
        world.apply(volume: volume("v1", on: "n1"))
        #expect(world.apply(volume: volume("v2", on: "n2")) == nil, "a free volume changes no pod")
        #expect(world.free == ["v2": true])
        let placement = Placement(pod: Self.pod, uid: "u", node: "n2", volumes: ["v2"])
        guard case .reserve(let volume, _)? = world.bindings.prepare(placement, on: node("n2"))?.first else {
            Issue.record("no volume is reserved")
            return
        }
        #expect(volume.metadata.name == "v2")
    }

    @Test("the scheduler assigns only the volumes of classes that wait, and follows a reservation")
    func reservation() {
        var world = World()
        world.apply(volume: volume("v1", on: "n1"), storageClass: storageClass(isDelayed: false))
        #expect(world.free == ["v1": false])
        world.apply(pod: pod(), claim: claim(), storageClass: storageClass(isDelayed: true))
        #expect(world.free == ["v1": true])
        let reserved = volume("v1", on: "n1").reserved(for: claim(), CoreV1.ObjectReference(to: claim().tree))
        let missing = world.apply(volume: reserved)?.volumes?.missing.first
        #expect(world.free == ["v1": false])
        #expect(missing?.candidates.map(\.name) == ["v1"] && missing?.request == nil && missing?.provisioning == nil)
    }

    @Test("a pod looks for another node if its claim gets a volume that its node does not reach")
    func otherVolume() {
        var world = World()
        world.apply(
            pod: pod(), claim: claim(), volume: volume("v1", on: "n1"), storageClass: storageClass(isDelayed: true))
        let placement = Placement(pod: Self.pod, uid: "u", node: "n2")
        _ = world.bindings.prepare(placement, on: node("n2"))
        world.apply(claim: claim(volume: "v1", isBound: true))
        #expect(world.bindings.removeFinished().failed == [placement])
    }

    @Test("a driver that reports its capacity is asked only near nodes where there is enough")
    func capacity() {
        var world = World()
        var large = claim()
        large.spec.resources.requests = ["storage": Quantity(100)]
        world.apply(pod: pod(), claim: large, storageClass: storageClass(isDelayed: true))
        func capacity(_ name: String, _ bytes: Int) -> StorageUpdates.Updates<ClaimName, CapacityDescription> {
            let capacity = StorageV1.CSIStorageCapacity {
                ($0.storageClassName, $0.capacity) = ("disks", Quantity(bytes))
                $0.nodeTopology = MetaV1.LabelSelector { $0.matchLabels = ["host": name] }
            }
            return [.init(name: ClaimName(namespace: "a", name: name), description: CapacityDescription(capacity))]
        }
        let demand = world.apply(
            StorageUpdates(
                drivers: [.init(name: "example.com/disk", description: true)],
                capacities: capacity("n1", 99) + capacity("n2", 100)))
        #expect(
            demand?.volumes?.missing.first?.provisioning?.capacity
                == [EngineSelector([LabelRequirement("host", .in, ["n2"])])])
    }

    @Test("volumes count by driver, on pods with a node too, and on nodes whether used or not")
    func attached() {
        var world = World()
        var volume = volume("v", on: "n1")
        volume.spec.persistentVolumeSource.csi = CoreV1.CSIPersistentVolumeSource {
            ($0.driver, $0.volumeHandle) = ("csi.example", "h")
        }
        var claim = claim(volume: "v", isBound: true)
        claim.spec.accessModes = ["ReadWriteOncePod"]
        var bound = pod()
        bound.spec.nodeName = "n1"
        world.apply(volume: volume)
        world.apply(pod: bound, claim: claim)
        let attached = AttachedVolume(driver: "csi.example", handle: "h")
        #expect(
            world.last?.volumes == PodVolumes(claims: ["data"], exclusiveClaims: ["data"], attached: [attached]))
        let attachment = StorageV1.VolumeAttachment {
            ($0.spec.nodeName, $0.spec.attacher, $0.spec.source.persistentVolumeName) = ("n2", "csi.example", "v")
        }
        world.apply(
            StorageUpdates(
                limits: [.init(name: "n2", description: ["csi.example": 5])],
                attachments: [.init(name: "va", description: AttachmentDescription(attachment))]))
        #expect(world.nodes == ["n2 \(NodeVolumes(limits: ["csi.example": 5], attached: [attached]))"])
        world.apply(
            StorageUpdates(
                limits: [.init(name: "n2", description: nil)], attachments: [.init(name: "va", description: nil)]))
        #expect(world.nodes == ["n2 nothing"])
    }
}
