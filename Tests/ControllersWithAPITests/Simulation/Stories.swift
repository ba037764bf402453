import APIClient
import Kubernetes
import Wire

@testable import Controllers

extension Story {
    static let all = ordinary + obstacles + loops + timers

    static let ordinary = [
        replacedVolume, replacedNode, eviction, statefulSet, daemonSet, cronJob, replacedJob, rollout, templates,
        deletedNamespace, expiredJobs,
    ]

    static let containers = "containers: [{name: c, image: example.com/c:1}]"
    private static let pause = Step { _ in true }

    static func object(_ apiVersion: String, _ kind: String, _ name: String, _ rest: String) -> String {
        "apiVersion: \(apiVersion)\nkind: \(kind)\nmetadata: {name: \(name)}\n\(rest)"
    }

    static func pod(_ name: String, on node: String) -> String {
        object("v1", "Pod", name, "spec: {nodeName: \(node), \(containers)}")
    }

    static func workload(_ kind: String, _ more: String, name: String = "w", podSpec: String = containers) -> String {
        let template = "template: {metadata: {labels: {app: \(name)}}, spec: {\(podSpec)}}"
        return object("apps/v1", kind, name, "spec: {selector: {matchLabels: {app: \(name)}}, \(template), \(more)}")
    }

    static func jobSpec(labels: String) -> String {
        "template: {metadata: {labels: {\(labels)}}, spec: {restartPolicy: Never, \(containers)}}"
    }

    static let claimSpec = "accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}"

    private static let volume = object(
        "v1", "PersistentVolume", "disk",
        """
        spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, storageClassName: manual,
               csi: {driver: driver.example.com, volumeHandle: one}}
        """)

    /// An administrator creates a mounted volume's object again, to change an immutable field.
    private static let replacedVolume = Story(
        namespace: "replaced-volume",
        objects: [
            volume,
            object(
                "v1", "PersistentVolumeClaim", "data",
                "spec: {volumeName: disk, storageClassName: manual, \(claimSpec)}"),
            object(
                "v1", "Pod", "db, labels: {disk: one}",
                "spec: {volumes: [{name: v, persistentVolumeClaim: {claimName: data}}], \(containers)}"),
        ],
        inUse: ["pods", "persistentvolumeclaims"],
        steps: [
            Step { try await $0.all(CoreV1.Node.self).first?.status.volumesInUse.isEmpty == false },
            Step { scene in
                _ = try await scene.delete(CoreV1.PersistentVolume.self, "disk")
                guard try await scene.api.find(CoreV1.PersistentVolume.self, "disk") != nil else { return true }
                return try await scene.patch(CoreV1.PersistentVolume.self, "disk", #"{"metadata":{"finalizers":[]}}"#)
            },
            Step { try await $0.all(CoreV1.PersistentVolumeClaim.self).first?.status.phase == "Lost" }, pause, pause,
            Step { scene in
                try await scene.create(volume)
                return true
            },
            Step { try await $0.all(CoreV1.PersistentVolumeClaim.self).first?.status.phase == "Bound" },
            Step { try await $0.all(CoreV1.Node.self).first?.status.volumesAttached.count == 1 },
        ])

    private static let replacedNode = Story(
        namespace: "replaced-node", objects: [pod("a", on: "n2")], inUse: ["pods"],
        steps: [
            Step { try await $0.running().count == 1 }, Step { try await $0.delete(CoreV1.Node.self, "n2") }, pause,
            Step { scene in
                try await Machines(api: scene.api, world: scene.world).register("n2")
                return true
            },
        ])

    private static let eviction = Story(
        namespace: "eviction", objects: ["a", "b", "c", "kept-a", "kept-b", "kept-c"].map { pod($0, on: "n3") },
        refuses: { $0.address.resource.name == "pods" && $0.address.name?.hasPrefix("kept") == true },
        steps: [
            Step {
                try await $0.patch(CoreV1.Node.self, "n3", #"{"spec":{"taints":[{"key":"k","effect":"NoExecute"}]}}"#)
            },
            Step { try await $0.all(CoreV1.Pod.self).count == 3 },
        ])

    /// The storage quota allows two of four replicas, and one of those is lost.
    private static let statefulSet = Story(
        namespace: "stateful-set",
        objects: [
            workload(
                "StatefulSet",
                """
                replicas: 2, podManagementPolicy: Parallel,
                  volumeClaimTemplates: [{metadata: {name: d}, spec: {\(claimSpec)}}]
                """)
        ],
        refuses: {
            $0.isCreation(of: "persistentvolumeclaims") && !["d-w-0", "d-w-1"].contains($0.object?.objectMeta.name)
        },
        inUse: ["pods", "persistentvolumeclaims"],
        steps: [
            Step { try await $0.running().count == 2 },
            Step { try await $0.patch(AppsV1.StatefulSet.self, "w", #"{"spec":{"replicas":4}}"#) },
            Step { try await $0.delete(CoreV1.Pod.self, "w-1") },
            Step { try await $0.running().map(\.metadata.name) == ["w-0", "w-1"] },
        ])

    private static let daemonSet = Story(
        namespace: "daemon-set", objects: [workload("DaemonSet", "minReadySeconds: 0")],
        refuses: { call in
            call.isCreation(of: "pods") && call.object.map { PodDigest(CoreV1.Pod(unchecked: $0)).node } == "n4"
        },
        steps: [Step { try await Set($0.running().map(\.spec.nodeName)).isSuperset(of: ["n1", "n2", "n5"]) }])

    private static let cronJob = Story(
        namespace: "cron-job",
        objects: [
            object(
                "batch/v1", "CronJob", "c",
                """
                spec: {schedule: "* * * * *", successfulJobsHistoryLimit: 0,
                       jobTemplate: {spec: {\(jobSpec(labels: "ends: soon"))}}}
                """)
        ],
        refuses: { $0.isDeletion(of: "jobs") },
        steps: [
            Step(seconds: 0...200) { try await $0.all(BatchV1.Job.self).count >= 3 },
            Step { try await $0.patch(BatchV1.CronJob.self, "c", #"{"spec":{"suspend":true}}"#) },
            Step { try await $0.all(BatchV1.Job.self).allSatisfy(\.isFinished) },
        ])

    /// A Job is replaced while no controller runs.
    private static let replacedJob = Story(
        namespace: "replaced-job", objects: [object("batch/v1", "Job", "j", "spec: {\(jobSpec(labels: "old: job"))}")],
        steps: [
            Step { try await !$0.running().isEmpty },
            Step { scene in
                await scene.stopControllers()
                _ = try await scene.delete(BatchV1.Job.self, "j")
                try await scene.create(object("batch/v1", "Job", "j", "spec: {\(jobSpec(labels: "ends: soon"))}"))
                return true
            },
            Step { try await $0.all(BatchV1.Job.self).first?.status.conditions.findTrue("Complete") != nil },
            Step { try await $0.all(CoreV1.Pod.self).allSatisfy { $0.metadata.label("old") == nil } },
        ])

    private static let expiredJobs = Story(
        namespace: "expired-jobs",
        objects: [1, 2].map { count in
            let counts = "completions: \(count), parallelism: \(count), ttlSecondsAfterFinished: \(5 * count - 5)"
            return object("batch/v1", "Job", "j\(count)", "spec: {\(counts), \(jobSpec(labels: "ends: soon"))}")
        },
        steps: [
            Step { try await $0.all(BatchV1.Job.self).isEmpty }, Step { try await $0.all(CoreV1.Pod.self).isEmpty },
        ])

    private static let rollout = Story(
        namespace: "rollout",
        objects: [
            workload("Deployment", "replicas: 2"),
            object("v1", "Service", "w", "spec: {selector: {app: w}, ports: [{port: 80}]}"),
            object("v1", "ResourceQuota", "q", "spec: {hard: {pods: 4}}"),
            object(
                "policy/v1", "PodDisruptionBudget", "w", "spec: {maxUnavailable: 1, selector: {matchLabels: {app: w}}}"),
        ],
        inUse: ["deployments", "replicasets", "services"],
        steps: [
            Step { try await $0.running().count == 2 },
            Step {
                try await $0.patch(
                    AppsV1.Deployment.self, "w", #"{"spec":{"template":{"metadata":{"labels":{"new":"pod"}}}}}"#)
            },
            Step { try await $0.all(CoreV1.Pod.self).map { $0.metadata.label("new") } == ["pod", "pod"] },
            Step { try await $0.all(DiscoveryV1.EndpointSlice.self).flatMap(\.endpoints).count == 2 },
            Step { try await $0.patch(AppsV1.Deployment.self, "w", #"{"spec":{"replicas":4}}"#) },
            Step { try await $0.all(PolicyV1.PodDisruptionBudget.self).first?.status.currentHealthy == 4 },
        ])

    /// A pod whose claims are made from templates. Its volume must not be on a node that another story loses.
    private static let templates = Story(
        namespace: "templates",
        objects: [
            object(
                "storage.k8s.io/v1", "StorageClass", "local",
                """
                provisioner: martlet.dev/host-path
                allowedTopologies: [{matchLabelExpressions: [{key: kubernetes.io/hostname, values: [n1]}]}]
                """),
            object(
                "resource.k8s.io/v1", "ResourceClaimTemplate", "gpu",
                "spec: {spec: {devices: {requests: [{name: r, exactly: {deviceClassName: gpu}}]}}}"),
            object(
                "v1", "Pod", "p",
                """
                spec:
                  \(containers)
                  resourceClaims: [{name: gpu, resourceClaimTemplateName: gpu}]
                  volumes: [{name: v, ephemeral: {volumeClaimTemplate: {spec: {storageClassName: local, \(claimSpec)}}}}]
                """),
        ],
        inUse: ["pods", "persistentvolumeclaims", "resourceclaims"],
        steps: [
            Step { try await $0.all(CoreV1.PersistentVolumeClaim.self).first?.status.phase == "Bound" },
            Step { try await $0.all(CoreV1.Pod.self).first?.status.resourceClaimStatuses.count == 1 },
        ])

    /// Matching a selector with many values costs steps. The autoscaler raises the replicas to its minimum.
    static let longSelectors: Story = {
        let values = (0..<110).map { "v\($0)" }.joined(separator: ", ")
        let workloads = ["ReplicaSet", "StatefulSet", "DaemonSet"].map { kind in
            let name = kind.lowercased()
            let selector = "selector: {matchExpressions: [{key: app, operator: In, values: [\(name), \(values)]}]}"
            let template = "template: {metadata: {labels: {app: \(name), served: s}}, spec: {\(containers)}}"
            return object("apps/v1", kind, name, "spec: {\(selector), \(template)}")
        }
        let target = "scaleTargetRef: {apiVersion: apps/v1, kind: ReplicaSet, name: replicaset}"
        func runs(_ app: String, atLeast count: Int) -> Step {
            Step { try await $0.running().count { $0.metadata.label("app") == app } >= count }
        }
        return Story(
            namespace: "long-selectors",
            objects: workloads + [
                object("v1", "Service", "s", "spec: {selector: {served: s}, ports: [{port: 80}]}"),
                object(
                    "autoscaling/v2", "HorizontalPodAutoscaler", "a",
                    "spec: {\(target), minReplicas: 2, maxReplicas: 3}"),
            ],
            inUse: ["replicasets", "statefulsets", "daemonsets", "services"],
            steps: [runs("replicaset", atLeast: 2), runs("statefulset", atLeast: 1), runs("daemonset", atLeast: 1)])
    }()

    private static let deletedNamespace = Story(
        namespace: "deleted-namespace",
        objects: [
            object("v1", "Service", "s", "spec: {ports: [{port: 80}]}"),
            object("v1", "Endpoints", "s", "subsets: [{addresses: [{ip: 10.9.0.1}], ports: [{port: 80}]}]"),
            workload("ReplicaSet", "replicas: 1"),
        ],
        steps: [
            Step { try await !$0.all(DiscoveryV1.EndpointSlice.self).isEmpty },
            Step { try await $0.delete(CoreV1.Namespace.self, $0.namespace) },
            Step { try await $0.api.find(CoreV1.Namespace.self, $0.namespace) == nil },
        ])
}
