import APIClient
import Kubernetes
import Synchronization
import Testing
import Wire

@testable import Controllers

// MARK: Obstacles that end

extension Story {
    static let obstacles = [
        refusedDeletions, outage, fullQuota, raisedQuota, failingJob, ignoredWrites, emptiedSlices, sharedDisk,
        mixedDisk,
    ]

    /// There are more StatefulSets than workers.
    private static let refusedDeletions = Story(
        namespace: "refused-deletions",
        objects: (0..<6).map { workload("StatefulSet", "replicas: 1", name: "w\($0)") },
        refuses: { $0.isDeletion(of: "pods") },
        steps: [
            Step { try await $0.running().count == 6 },
            .act { scene in
                for index in 0..<6 {
                    _ = try await scene.patch(AppsV1.StatefulSet.self, "w\(index)", #"{"spec":{"replicas":0}}"#)
                }
            },
            .pause(seconds: 150), .act { try await $0.create(workload("StatefulSet", "replicas: 1")) },
            .soon { try await $0.all(CoreV1.Pod.self).count == 7 }, .endObstacle,
            .soon { try await $0.running().allSatisfy { $0.metadata.name == "w-0" } },
        ])

    private static let outage = Story(
        namespace: "outage",
        objects: [
            object("batch/v1", "Job", "j", "spec: {\(jobSpec(labels: "ends: soon"))}"),
            object("v1", "Service", "s", "spec: {selector: {ends: soon}, ports: [{port: 80}]}"),
        ],
        refuses: { $0.isCreation(of: "pods") || $0.isCreation(of: "endpointslices") },
        steps: [
            .pause(seconds: 400), .endObstacle,
            .soon {
                let slices = try await $0.all(DiscoveryV1.EndpointSlice.self)
                return try await !$0.all(CoreV1.Pod.self).isEmpty && !slices.isEmpty
            },
        ])

    private static let fullQuota = Story(
        namespace: "full-quota", objects: [pod("first", on: "n1")],
        steps: [
            .act { try await $0.create(object("v1", "ResourceQuota", "q", "spec: {hard: {pods: 1}}")) },
            Step { try await $0.all(CoreV1.ResourceQuota.self).first?.status.used["pods"]?.units == 1 },
            .act { try await $0.create(object("batch/v1", "Job", "j", "spec: {\(jobSpec(labels: "ends: soon"))}")) },
            .pause(seconds: 400),
            Step { try await $0.patch(CoreV1.Pod.self, "first", #"{"metadata":{"labels":{"ends":"now"}}}"#) },
            Step(seconds: 0...75) { try await $0.all(CoreV1.Pod.self).count == 2 },
        ])

    /// By itself, the ReplicaSet would try again after more than three minutes.
    private static let raisedQuota = Story(
        namespace: "raised-quota", objects: [object("v1", "ResourceQuota", "q", "spec: {hard: {pods: 0}}")],
        steps: [
            Step { try await $0.all(CoreV1.ResourceQuota.self).first?.status.used["pods"]?.units == 0 },
            .act { try await $0.create(workload("ReplicaSet", "replicas: 1")) },
            .pause(seconds: 400),
            Step { try await $0.patch(CoreV1.ResourceQuota.self, "q", #"{"spec":{"hard":{"pods":1}}}"#) },
            .soon { try await $0.all(CoreV1.Pod.self).count == 1 },
        ])

    /// The Job fails because of a pod that it has long counted by the time that it may delete the other.
    private static let failingJob = Story(
        namespace: "failing-job",
        objects: [
            object(
                "batch/v1", "Job", "j",
                """
                spec: {parallelism: 2, \(jobSpec(labels: "app: j")),
                       podFailurePolicy: {rules: [{action: FailJob, onPodConditions: [{type: Ready, status: "True"}]}]}}
                """)
        ],
        refuses: { $0.isDeletion(of: "pods") },
        steps: [
            Step { try await $0.running().count >= 2 },
            .act { scene in
                let name = try await scene.running()[0].metadata.name
                try await scene.api.change(CoreV1.Pod.self, name, in: scene.namespace, "status") {
                    $0.status.phase = "Failed"
                }
            },
            .pause(seconds: 60), .endObstacle,
            Step { try await $0.all(BatchV1.Job.self).first?.status.conditions.findTrue("Failed") != nil },
        ])

    /// The writes are accepted and change nothing, so no watch wakes their controllers.
    private static let ignoredWrites = Story(
        namespace: "ignored-writes", objects: [workload("Deployment", "replicas: 2")],
        alters: { object in
            guard var set = AppsV1.ReplicaSet(object) else { return }
            set.spec.replicas = 1
            object = set.tree
        },
        steps: [slowed("Deployment"), .endObstacle, hasPods(2)])

    /// This controller is not woken by its own updates.
    private static let emptiedSlices = Story(
        namespace: "emptied-slices",
        objects: [object("v1", "Service", "s", "spec: {selector: {app: w}, ports: [{port: 80}]}")],
        alters: { object in
            guard var slice = DiscoveryV1.EndpointSlice(object) else { return }
            slice.endpoints = []
            object = slice.tree
        },
        steps: [
            Step { try await !$0.all(DiscoveryV1.EndpointSlice.self).isEmpty },
            .act { try await $0.create(workload("ReplicaSet", "replicas: 1")) },
            Step { try await $0.running().count == 1 }, .pause(seconds: 30), .endObstacle,
            .soon { try await $0.all(DiscoveryV1.EndpointSlice.self).contains { !$0.endpoints.isEmpty } },
        ])

    /// A volume for many nodes waits for an exclusive one with the same disk, but not for another of its kind.
    private static let mixedDisk = Story(
        namespace: "mixed-disk", objects: mountedDisk("four", as: "alone", on: "n4"),
        steps: [
            Step { try await $0.running().count == 1 },
            mountsForMany(on: "n5"), .pause(seconds: 30), .soon { try await $0.running().count == 1 },
            Step { try await $0.delete(CoreV1.Pod.self, "alone") },
            Step { try await $0.running().map(\.metadata.name) == ["many-n5"] }, mountsForMany(on: "n4"),
            Step { try await $0.running().count == 2 },
        ])

    private static func mountsForMany(on node: String) -> Step {
        .act { scene in
            for text in mountedDisk("four", as: "many-\(node)", on: node, mode: "ReadWriteMany") {
                try await scene.create(text)
            }
        }
    }

    /// Two volumes name one disk, and their pods are on different nodes. The first volume is gone before its disk is detached.
    private static let sharedDisk = Story(
        namespace: "shared-disk",
        objects: ["n4", "n5"].flatMap { mountedDisk("three", as: "twin-\($0)", on: $0) },
        steps: [
            attachedOnce { try await $0.running().count == 1 }, attachedOnce { $0.stepAge >= .seconds(30) },
            setTwinsFinalizers(#"["example.com/attacher"]"#),
            .act { scene in
                let name = try await scene.running()[0].metadata.name
                _ = try await scene.delete(CoreV1.PersistentVolume.self, name)
                _ = try await scene.patch(CoreV1.PersistentVolume.self, name, #"{"metadata":{"finalizers":[]}}"#)
                _ = try await scene.delete(CoreV1.Pod.self, name)
            },
            attachedOnce { try await twins($0).first?.metadata.isBeingDeleted == true },
            attachedOnce { $0.stepAge >= .seconds(30) }, setTwinsFinalizers("[]"),
            attachedOnce { try await $0.running().count == 1 },
        ])

    private static func twins(_ scene: Scene) async throws -> [StorageV1.VolumeAttachment] {
        try await scene.all(StorageV1.VolumeAttachment.self)
            .filter { $0.spec.source.persistentVolumeName?.hasPrefix("twin-") == true }
    }

    private static func setTwinsFinalizers(_ list: String) -> Step {
        Step { scene in
            let name = try #require(await twins(scene).first).metadata.name
            return try await scene.patch(
                StorageV1.VolumeAttachment.self, name, #"{"metadata":{"finalizers":\#(list)}}"#)
        }
    }

    private static func attachedOnce(until isDone: @escaping @Sendable (Scene) async throws -> Bool) -> Step {
        Step { scene in
            let all = try await twins(scene)
            #expect(all.count <= 1)
            return try await isDone(scene)
        }
    }

    /// A volume, its claim and a pod, all with one name.
    private static func mountedDisk(_ handle: String, as name: String, on node: String, mode: String = "ReadWriteOnce")
        -> [String]
    {
        let volume = """
            spec: {accessModes: [\(mode)], capacity: {storage: 1Gi}, storageClassName: \(name),
                   csi: {driver: driver.example.com, volumeHandle: \(handle)}}
            """
        let claim = "spec: {volumeName: \(name), storageClassName: \(name), \(claimSpec)}".replacing(
            "ReadWriteOnce", with: mode)
        let volumes = "volumes: [{name: v, persistentVolumeClaim: {claimName: \(name)}}]"
        return [
            object("v1", "PersistentVolume", name, volume), object("v1", "PersistentVolumeClaim", name, claim),
            object(
                "v1", "Pod", "\(name), labels: {disk: \(handle)}",
                "spec: {nodeName: \(node), \(volumes), \(containers)}"),
        ]
    }
}

// MARK: Loops

extension Story {
    static let loops = [alteredTemplates, releasedPods, evictedPods, undoneScaling, heldNamespace]

    private static func slowed(_ kind: String) -> Step {
        Step { scene in
            scene.world.state.withLock { $0.events }.contains { event in
                let object = event.involvedObject
                return event.reason == "NoProgress" && object.kind == kind
                    && [object.namespace, object.name].contains(scene.namespace)
            }
        }
    }

    private static func hasPods(_ count: Int) -> Step {
        .soon { scene in
            try await scene.all(CoreV1.Pod.self).count { $0.isActive && $0.metadata.label("app") == "w" } == count
        }
    }

    private static let alteredTemplates = Story(
        namespace: "altered-templates", objects: [workload("Deployment", "replicas: 0, revisionHistoryLimit: 0")],
        alters: { object in
            guard var set = AppsV1.ReplicaSet(object), set.metadata.uid.isEmpty else { return }
            set.spec.template.spec.containers[0].image = "mirror.example.com/c:1"
            object = set.tree
        },
        steps: [
            slowed("Deployment"), .pause(seconds: 30), .endObstacle,
            .soon {
                try await $0.all(AppsV1.ReplicaSet.self).contains {
                    $0.spec.template.spec.containers[0].image == "example.com/c:1"
                }
            },
        ])

    private static let releasedPods = Story(
        namespace: "released-pods", objects: [workload("ReplicaSet", "replicas: 2")],
        alters: { if CoreV1.Pod($0) != nil { $0.objectMeta.labels["app"] = "standard" } },
        steps: [
            slowed("ReplicaSet"), .pause(seconds: 30), .endObstacle, hasPods(2),
            Step { try await $0.delete(CoreV1.Namespace.self, $0.namespace) },
        ])

    private static let evictedPods = Story(
        namespace: "evicted-pods", objects: [],
        steps: [
            Step {
                try await $0.patch(CoreV1.Node.self, "n6", #"{"spec":{"taints":[{"key":"k","effect":"NoExecute"}]}}"#)
            },
            .act { try await $0.create(workload("ReplicaSet", "replicas: 6", podSpec: "nodeName: n6, \(containers)")) },
            slowed("ReplicaSet"), .pause(seconds: 30),
            Step { try await $0.patch(CoreV1.Node.self, "n6", #"{"spec":{"taints":[]}}"#) }, hasPods(6),
        ])

    /// Each write changes the object, which wakes its controller.
    private static let undoneScaling = Story(
        namespace: "undone-scaling", objects: [workload("Deployment", "replicas: 2")],
        alters: { object in
            guard var set = AppsV1.ReplicaSet(object) else { return }
            set.spec.replicas = 1
            set.metadata.annotations["checked"] = set.metadata.resourceVersion
            object = set.tree
        },
        steps: [slowed("Deployment"), .pause(seconds: 30), .endObstacle, hasPods(2)])

    private static let heldNamespace = Story(
        namespace: "held-namespace", objects: [object("v1", "ConfigMap", "held, finalizers: [example.com/f]", "")],
        steps: [
            Step { try await $0.delete(CoreV1.Namespace.self, $0.namespace) }, slowed("Namespace"),
            .pause(seconds: 300),
            Step { try await $0.patch(CoreV1.ConfigMap.self, "held", #"{"metadata":{"finalizers":[]}}"#) },
            .soon { try await $0.api.find(CoreV1.Namespace.self, $0.namespace) == nil },
        ])
}

// MARK: Timers

extension Story {
    static let timers = [lostNode, forcedDetach, removedNode, autoscaler]

    private static func silence(_ node: String) -> Step {
        .act { $0.world.state.withLock { _ = $0.silent.insert(node) } }
    }

    private static let lostNode = Story(
        namespace: "lost-node",
        objects: [
            object(
                "v1", "Pod", "p",
                "spec: {nodeName: n7, tolerations: [{operator: Exists, effect: NoExecute, tolerationSeconds: 60}], "
                    + "\(containers)}")
        ],
        steps: [
            Step { try await $0.running().count == 1 }, silence("n7"),
            // Its last renewal can be older than the step.
            Step(seconds: 30...65) {
                try await $0.api.find(CoreV1.Node.self, "n7")?.status.readyCondition?.status == "Unknown"
            },
            // Another node may have the zone's turn.
            Step(seconds: 60...85) { try await $0.running().isEmpty },
        ])

    private static let forcedDetach = Story(
        namespace: "forced-detach",
        objects: mountedDisk("two", as: "lost", on: "n8"),
        steps: [
            Step { try await $0.api.find(CoreV1.Node.self, "n8")?.status.volumesInUse.isEmpty == false }, silence("n8"),
            .act {
                try await $0.api.admin.delete(
                    CoreV1.Pod.self, namespace: $0.namespace, name: "lost", DeleteOptions(gracePeriodSeconds: 0))
            },
            Step(seconds: 360...380) {
                try await !$0.all(StorageV1.VolumeAttachment.self).contains { $0.spec.nodeName == "n8" }
            },
        ])

    private static let removedNode = Story(
        namespace: "removed-node", objects: [pod("p", on: "n9")],
        steps: [
            Step { try await $0.running().count == 1 }, Step { try await $0.delete(CoreV1.Node.self, "n9") },
            Step(seconds: 40...55) { try await $0.all(CoreV1.Pod.self).isEmpty },
        ])

    private static let autoscaler = Story(
        namespace: "autoscaler",
        objects: [
            workload("ReplicaSet", "replicas: 1"),
            object(
                "autoscaling/v2", "HorizontalPodAutoscaler", "a",
                """
                spec: {scaleTargetRef: {apiVersion: apps/v1, kind: ReplicaSet, name: w}, maxReplicas: 5,
                       behavior: {scaleDown: {stabilizationWindowSeconds: 120}},
                       metrics: [{type: External,
                                  external: {metric: {name: load}, target: {type: AverageValue, averageValue: 10}}}]}
                """),
        ],
        steps: [
            .act { $0.world.state.withLock { $0.load = 30 } }, Step { try await $0.running().count == 3 },
            .act { $0.world.state.withLock { $0.load = 10 } },
            Step(seconds: 0...160) { try await $0.running().count == 1 },
        ])
}
