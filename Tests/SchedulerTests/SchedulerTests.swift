import APIClient
import APIErrors
import FakeAPI
import Kubernetes
import Logging
@testable import Scheduler
import SchedulerEngine
import Testing
import Wire

@Suite("The scheduler, a client like others")
struct SchedulerTests {
    let time = ManualTime()
    let api: FakeAPI
    let scheduler: Scheduler

    init() {
        api = FakeAPI(time: time)
        scheduler = Scheduler(
            client: api, time: time, pluginDirectory: "/nowhere", logger: Logger(label: "test"))
    }

    func pod(_ name: String) -> CoreV1.Pod {
        CoreV1.Pod {
            $0.metadata.name = name
            $0.metadata.namespace = "default"
            $0.spec.containers = [CoreV1.Container { $0.name = "main" }]
        }
    }

    func node(_ name: String, pods: Int) -> CoreV1.Node {
        CoreV1.Node {
            $0.metadata.name = name
            $0.status.allocatable = [
                "cpu": Quantity(64), "memory": Quantity(64 << 30), "pods": Quantity(pods),
            ]
        }
    }

    func running(_ body: () async throws -> Void) async throws {
        let task = Task { await scheduler.run() }
        try await body()
        task.cancel()
        await task.value
    }

    func count(_ condition: (CoreV1.Pod) -> Bool) -> Int {
        api.all(CoreV1.Pod.self).count(where: condition)
    }

    @Test(
        "ends when it is told to, while the API does not answer",
        arguments: ["list nodes", "watch pods", "create pods", "update pods"])
    func stops(_ call: String) async throws {
        let words = call.split(separator: " ").map(String.init)
        _ = try await api.create(node("n1", pods: 1))
        for name in ["p1", "p2"] { _ = try await api.create(pod(name)) }
        api.stall(words[0], words[1])
        try await running { #expect(await eventually { api.hasStalled }) }
    }

    @Test("tells every pod that it fits nowhere, and binds it once it does")
    func rejectsAndBinds() async throws {
        let many = SchedulingProgress.bindingsMax + 50
        for number in 0..<many { _ = try await api.create(pod("p\(number)")) }
        try await running {
            #expect(await eventually { count(\.isToldToWait) == many })
            _ = try await api.create(node("n1", pods: many - 1))
            #expect(
                await eventually {
                    time.advance(by: .seconds(1))
                    return count { $0.spec.nodeName == "n1" } == many - 1
                })
            try await api.delete(CoreV1.Node.self, name: "n1")
            _ = try await api.create(node("n2", pods: 1))
            #expect(
                await eventually {
                    time.advance(by: .seconds(1))
                    return count { $0.spec.nodeName == "n2" } == 1
                })
        }
    }

    @Test("tells a pod that it fits nowhere despite conflicts and refusals", arguments: [409, 403])
    func repeatsReports(code: Int) async throws {
        let error = APIError(code: code, reason: code == 409 ? .conflict : .forbidden, message: "not now")
        for _ in 0..<3 { api.failNext("update", "pods", with: error) }
        _ = try await api.create(pod("p1"))
        try await running {
            // The engine itself tries the pod again only after five minutes. The hang detector sleeps again and again while
            // the engine's thread waits for a processor, and must not use up that time.
            let isTold = await eventually {
                if let end = time.sleepEnds.first(where: { $0 > time.uptime + HangDetector.interval }),
                    end < .seconds(60)
                {
                    time.advance(by: end - time.uptime)
                }
                return count(\.isToldToWait) == 1
            }
            #expect(isTold)
        }
    }

    @Test("deletes no pod for a profile without preemption")
    func withoutPreemption() async throws {
        let yaml = """
            apiVersion: kubescheduler.config.k8s.io/v1
            kind: KubeSchedulerConfiguration
            profiles: [{plugins: {postFilter: {disabled: [{name: "*"}]}}}]
            """
        let scheduler = Scheduler(
            client: api, time: time, configuration: try SchedulerConfiguration(try Value(yaml: Array(yaml.utf8))),
            pluginDirectory: "/nowhere", logger: Logger(label: "test"))
        _ = try await api.create(node("n1", pods: 1))
        var low = pod("low")
        low.spec.nodeName = "n1"
        var high = pod("high")
        high.spec.priority = 1000
        for pod in [low, high] { _ = try await api.create(pod) }
        let task = Task { await scheduler.run() }
        #expect(await eventually { !api.all(CoreV1.Pod.self).flatMap(\.status.conditions).isEmpty })
        task.cancel()
        await task.value
        let messages = api.all(CoreV1.Pod.self).flatMap(\.status.conditions).map(\.message)
        #expect(messages == ["0/1 nodes are available: 1 Too many pods."])
        #expect(count { $0.metadata.deletionTimestamp != nil || !$0.status.nominatedNodeName.isEmpty } == 0)
    }

    @Test("binds pods while others still have to be told why they fit nowhere")
    func reportsHoldUpNobody() async throws {
        let many = SchedulingProgress.bindingsMax + SchedulingProgress.reportsMax + 50
        for number in 0..<many {
            var greedy = pod("greedy-\(number)")
            greedy.spec.containers[0].resources.requests = ["example.com/gpu": Quantity(1)]
            _ = try await api.create(greedy)
        }
        _ = try await api.create(pod("modest"))
        _ = try await api.create(node("n1", pods: 10))
        let client = InterceptedAPI(api: api) { address in
            // Ends when the task is cancelled.
            if address.subresource == "status" { do { try await Task.sleep(for: .seconds(86_400)) } catch {} }
        }
        let scheduler = Scheduler(
            client: client, time: time, pluginDirectory: "/nowhere",
            logger: Logger(label: "test"))
        let task = Task { await scheduler.run() }
        #expect(
            await eventually {
                count { $0.metadata.name == "modest" && $0.spec.nodeName == "n1" } == 1
            })
        task.cancel()
        await task.value
    }

    @Test("places a group of pods larger than the bindings at a time, once all of it fits, and tells the group")
    func placesGroups() async throws {
        let many = SchedulingProgress.bindingsMax + 50
        let name = "train"
        _ = try await api.create(
            SchedulingV1alpha2.PodGroup {
                $0.metadata.name = name
                $0.metadata.namespace = "default"
                $0.spec.schedulingPolicy.gang = SchedulingV1alpha2.GangSchedulingPolicy { $0.minCount = many }
            })
        for number in 0..<many {
            var member = pod("p\(number)")
            member.spec.schedulingGroup = CoreV1.PodSchedulingGroup { $0.podGroupName = name }
            _ = try await api.create(member)
        }
        _ = try await api.create(node("n1", pods: many - 1))
        func condition() -> MetaV1.Condition? {
            api.all(SchedulingV1alpha2.PodGroup.self).first?.status.conditions.first
        }
        let scheduler = Scheduler(
            client: api, time: time, placesGroups: true, pluginDirectory: "/nowhere", logger: Logger(label: "test"))
        let task = Task { await scheduler.run() }
        #expect(await eventually { count(\.isToldToWait) == many && condition()?.reason == "Unschedulable" })
        #expect(count { !$0.spec.nodeName.isEmpty } == 0)
        _ = try await api.create(node("n2", pods: 1))
        #expect(
            await eventually {
                time.advance(by: .seconds(1))
                return count { !$0.spec.nodeName.isEmpty } == many && condition()?.status == "True"
            })
        task.cancel()
        await task.value
    }

    @Test("deletes a less important pod to make room, and says so on both")
    func preempts() async throws {
        _ = try await api.create(node("n1", pods: 1))
        _ = try await api.create(pod("low"))
        try await running {
            #expect(await eventually { count { $0.spec.nodeName == "n1" } == 1 })
            var high = pod("high")
            high.spec.priority = 1000
            high.spec.schedulerName = "default-scheduler"
            _ = try await api.create(high)
            #expect(
                await eventually {
                    count { $0.metadata.name == "high" && $0.status.nominatedNodeName == "n1" } == 1
                        && count { $0.metadata.deletionTimestamp != nil && $0.isTellingOfPreemption } == 1
                })
            let told = api.all(CoreV1.Pod.self).flatMap(\.status.conditions)
            #expect(Set(told.map(\.type)) == ["PodScheduled", "DisruptionTarget"])
            #expect(told.allSatisfy { $0.observedGeneration > 0 })
            // What a kubelet does when the containers have ended.
            try await api.delete(
                CoreV1.Pod.self, namespace: "default", name: "low", DeleteOptions(gracePeriodSeconds: 0))
            #expect(
                await eventually {
                    time.advance(by: .seconds(1))
                    return count { $0.metadata.name == "high" && $0.spec.nodeName == "n1" } == 1
                })
            #expect(
                await eventually {
                    api.all(CoreV1.Event.self).contains {
                        $0.reason == "Preempted" && $0.involvedObject.name == "low"
                            && $0.message.hasPrefix("Preempted by pod ") && $0.message.hasSuffix(" on node n1")
                    }
                })
        }
    }

    @Test("tells a pod where it will go while it waits for its volume")
    func nominates() async throws {
        _ = try await api.create(node("n1", pods: 1))
        _ = try await api.create(
            StorageV1.StorageClass {
                $0.metadata.name = "late"
                ($0.provisioner, $0.volumeBindingMode) = ("example.com/disks", "WaitForFirstConsumer")
            })
        _ = try await api.create(
            CoreV1.PersistentVolumeClaim {
                ($0.metadata.name, $0.metadata.namespace) = ("data", "default")
                $0.spec.storageClassName = "late"
            })
        var user = pod("user")
        user.spec.volumes = [
            CoreV1.Volume {
                $0.name = "data"
                $0.volumeSource.persistentVolumeClaim = CoreV1.PersistentVolumeClaimVolumeSource {
                    $0.claimName = "data"
                }
            }
        ]
        _ = try await api.create(user)
        try await running {
            #expect(
                await eventually {
                    let claim = api.all(CoreV1.PersistentVolumeClaim.self).first
                    return claim?.metadata.annotations[VolumeAnnotation.selectedNode] == "n1"
                        && count { $0.status.nominatedNodeName == "n1" && $0.spec.nodeName.isEmpty } == 1
                })
        }
    }

    @Test("forgets a pod that was deleted while it did not watch")
    func relists() async throws {
        _ = try await api.create(node("n1", pods: 1))
        _ = try await api.create(pod("a"))
        try await running {
            #expect(await eventually { count { $0.spec.nodeName == "n1" } == 1 })
            api.failNext("watch", "pods", with: .serviceUnavailable("restarting"))
            api.breakWatches()
            #expect(await eventually { time.sleeperCount > 0 })
            try await api.delete(
                CoreV1.Pod.self, namespace: "default", name: "a",
                DeleteOptions(gracePeriodSeconds: 0))
            api.compact()
            _ = try await api.create(pod("b"))
            #expect(
                await eventually {
                    time.advance(by: .seconds(1))
                    return count { $0.metadata.name == "b" && $0.spec.nodeName == "n1" } == 1
                })
        }
    }
}

@Suite("What the scheduler reads of a pod")
struct PodDescriptionTests {
    func pod(_ fill: (inout CoreV1.PodSpec) -> Void) -> PodDescription {
        PodDescription(
            CoreV1.Pod {
                $0.metadata.name = "web-1"
                $0.metadata.namespace = "shop"
                $0.metadata.labels = ["app": "web", "version": "7"]
                fill(&$0.spec)
            })
    }

    func container(port: Int, restartPolicy: String? = nil) -> CoreV1.Container {
        CoreV1.Container {
            $0.ports = [CoreV1.ContainerPort { $0.hostPort = port }]
            $0.restartPolicy = restartPolicy
        }
    }

    @Test("ports of the node are those of containers and sidecars")
    func hostPorts() {
        let pod = pod {
            $0.containers = [container(port: 80)]
            $0.initContainers = [
                container(port: 81), container(port: 82, restartPolicy: "Always"),
            ]
        }
        #expect(pod.hostPorts.map(\.port) == [80, 82])
    }

    @Test("while a pod is resized, the larger amounts count, and those that its node can't give do not")
    func resize() {
        var pod = CoreV1.Pod {
            $0.metadata.generation = 2
            $0.spec.nodeName = "n1"
            $0.spec.containers = [
                CoreV1.Container {
                    $0.name = "main"
                    $0.resources.requests = ["cpu": Quantity(3), "memory": Quantity(100)]
                }
            ]
            $0.status.containerStatuses = [
                CoreV1.ContainerStatus {
                    $0.name = "main"
                    $0.allocatedResources = ["cpu": Quantity(2), "memory": Quantity(200)]
                    $0.resources = CoreV1.ResourceRequirements { $0.requests["cpu"] = Quantity(1) }
                }
            ]
        }
        var requests = PodDescription(pod).requests.exact
        #expect(requests.milliCPU == 3000 && requests.memoryBytes == 200)
        pod.status.conditions = [
            CoreV1.PodCondition { ($0.type, $0.reason) = ("PodResizePending", "Infeasible") }
        ]
        requests = PodDescription(pod).requests.exact
        #expect(requests.milliCPU == 2000 && requests.memoryBytes == 200)
    }

    @Test("terms select pods of its own namespace unless they say otherwise, and by its own labels")
    func affinity() {
        let web = MetaV1.LabelSelector { $0.matchLabels = ["app": "web"] }
        let rules = pod {
            var affinity = CoreV1.PodAffinity()
            affinity.requiredDuringSchedulingIgnoredDuringExecution = [
                CoreV1.PodAffinityTerm {
                    $0.topologyKey = "rack"
                    $0.labelSelector = web
                    $0.matchLabelKeys = ["version", "missing"]
                },
                CoreV1.PodAffinityTerm {
                    $0.topologyKey = "rack"
                    $0.namespaceSelector = web
                },
            ]
            var antiAffinity = CoreV1.PodAntiAffinity()
            antiAffinity.requiredDuringSchedulingIgnoredDuringExecution = [
                CoreV1.PodAffinityTerm {
                    $0.topologyKey = "rack"
                    $0.labelSelector = web
                    $0.namespaces = ["bank"]
                    $0.mismatchLabelKeys = ["version"]
                }
            ]
            $0.affinity = CoreV1.Affinity {
                $0.podAffinity = affinity
                $0.podAntiAffinity = antiAffinity
            }
        }.interPodRules
        let app = LabelRequirement("app", .in, ["web"])
        #expect(
            rules.affinity == [
                PodAffinityTerm(
                    topologyKey: "rack", selector: .init([app, .init("version", .in, ["7"])]),
                    namespaces: ["shop"]),
                PodAffinityTerm(
                    topologyKey: "rack", selector: nil, namespaces: [], namespaceSelector: .init([app])),
            ])
        #expect(
            rules.antiAffinity == [
                PodAffinityTerm(
                    topologyKey: "rack", selector: .init([app, .init("version", .notIn, ["7"])]),
                    namespaces: ["bank"])
            ])
    }

    @Test("only spread constraints that must hold are rules")
    func spread() {
        let rules = pod {
            $0.topologySpreadConstraints = [
                CoreV1.TopologySpreadConstraint {
                    $0.maxSkew = 1
                    $0.topologyKey = "rack"
                    $0.whenUnsatisfiable = "ScheduleAnyway"
                },
                CoreV1.TopologySpreadConstraint {
                    $0.maxSkew = 2
                    $0.topologyKey = "rack"
                    $0.whenUnsatisfiable = "DoNotSchedule"
                    $0.labelSelector = MetaV1.LabelSelector { _ in }
                    $0.matchLabelKeys = ["app"]
                    $0.minDomains = 3
                    $0.nodeAffinityPolicy = "Ignore"
                    $0.nodeTaintsPolicy = "Honor"
                },
            ]
        }.interPodRules
        #expect(
            rules.spread == [
                SpreadConstraint(
                    topologyKey: "rack", skewMax: 2, selector: .init([.init("app", .in, ["web"])]),
                    domainsMin: 3, honorsNodeAffinity: false, honorsNodeTaints: true)
            ])
    }
}

extension CoreV1.Pod {
    fileprivate var isTellingOfPreemption: Bool {
        status.conditions.contains { $0.type == "DisruptionTarget" && $0.reason == "PreemptionByScheduler" }
    }

    fileprivate var isToldToWait: Bool {
        status.conditions.contains { $0.type == "PodScheduled" && $0.reason == "Unschedulable" }
    }
}
