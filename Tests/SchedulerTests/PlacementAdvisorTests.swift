import APIClient
import APIErrors
import FakeAPI
import Foundation
import Kubernetes
import Logging
@testable import Scheduler
import SchedulerEngine
import StrategyHost
import Synchronization
import Testing
import Wire

@Suite("Questions about placements")
struct PlacementAdvisorTests {
    let time = ManualTime()
    let api: FakeAPI
    let advisor: PlacementAdvisor

    init() {
        api = FakeAPI(time: time)
        advisor = PlacementAdvisor(time: time, pluginDirectory: "/nowhere", logger: Logger(label: "test"))
    }

    func node(_ name: String, zone: String = "a", cpu: String = "2", pods: Int = 10) throws -> CoreV1.Node {
        let cpu = try Quantity(parsing: cpu)
        return CoreV1.Node {
            $0.metadata.name = name
            $0.metadata.labels = ["kubernetes.io/hostname": name, "topology.kubernetes.io/zone": zone]
            $0.status.allocatable = ["cpu": cpu, "memory": Quantity(4 << 30), "pods": Quantity(pods)]
        }
    }

    func pod(_ name: String, cpu: String = "100m", on node: String = "") throws -> CoreV1.Pod {
        let cpu = try Quantity(parsing: cpu)
        return CoreV1.Pod {
            ($0.metadata.name, $0.metadata.namespace) = (name, "default")
            $0.metadata.labels = ["app": "web"]
            $0.metadata.ownerReferences = [
                MetaV1.OwnerReference {
                    ($0.apiVersion, $0.kind, $0.name, $0.uid) = ("apps/v1", "ReplicaSet", "web", "web")
                    $0.controller = true
                }
            ]
            $0.spec.nodeName = node
            $0.spec.containers = [
                CoreV1.Container {
                    $0.name = "main"
                    $0.resources.requests = ["cpu": cpu]
                }
            ]
        }
    }

    func explain(_ pod: CoreV1.Pod) async throws -> MartletSchedulingV1.PodPlacementStatus {
        let created = try await api.create(pod)
        let task = Task { await advisor.run(api) }
        defer { task.cancel() }
        return try await advisor.explain(created).status
    }

    @Test("name the smallest request, toleration or label that would make a pod fit")
    func smallestChange() async throws {
        var tainted = try node("tainted", cpu: "8")
        tainted.spec.taints = [
            CoreV1.Taint { ($0.key, $0.value, $0.effect) = ("dedicated", "db", "NoSchedule") }
        ]
        for node in [try node("small"), try node("larger", cpu: "3500m"), tainted] { _ = try await api.create(node) }
        _ = try await api.create(try pod("old", cpu: "200m", on: "larger"))

        let status = try await explain(try pod("new", cpu: "3600m"))
        #expect(status.feasibleNodes == 0)
        #expect(status.totalNodes == 3)
        #expect(status.smallestChange == "300m less cpu")
        #expect(status.nodes.map(\.name) == ["larger", "small", "tainted"])
        #expect(status.nodes[0].failed.map(\.name) == ["NodeResourcesFit"])
        #expect(status.nodes[0].failed[0].missing["cpu"]?.text == "300m")
        #expect(status.nodes[2].change == "tolerate taint dedicated=db:NoSchedule")
    }

    @Test("are refused after the advisor has stopped")
    func stopped() async throws {
        let task = Task { await advisor.run(api) }
        task.cancel()
        await task.value
        let pod = try pod("p")
        let error = await #expect(throws: APIError.self) { try await advisor.explain(pod) }
        #expect(error?.code == 503)
    }

    @Test("name all filters that exclude a node")
    func allFilters() async throws {
        var cordoned = try node("n1", pods: 1)
        cordoned.spec.unschedulable = true
        _ = try await api.create(cordoned)
        _ = try await api.create(try pod("old", on: "n1"))
        var selective = try pod("new", cpu: "1950m")
        selective.spec.nodeSelector = ["disk": "ssd"]
        let status = try await explain(selective)
        #expect(
            status.nodes[0].failed.map(\.reason) == [
                "node(s) were unschedulable", "node(s) didn't match Pod's node affinity/selector", "Too many pods",
                "Insufficient cpu",
            ])
        #expect(status.smallestChange == "uncordon n1, label n1 with disk=ssd, one pod less on n1, 50m less cpu")
    }

    @Test("name the zone that lacks a node")
    func missingZone() async throws {
        _ = try await api.create(try node("a1", zone: "a"))
        _ = try await api.create(try node("b1", zone: "b", cpu: "100m"))
        _ = try await api.create(try pod("first", on: "a1"))
        _ = try await api.create(try pod("full", on: "b1"))
        _ = try await api.create(try pod("second", on: "a1"))
        var even = try pod("third")
        even.spec.topologySpreadConstraints = [
            CoreV1.TopologySpreadConstraint {
                ($0.maxSkew, $0.topologyKey) = (1, "topology.kubernetes.io/zone")
                $0.whenUnsatisfiable = "DoNotSchedule"
                $0.labelSelector = MetaV1.LabelSelector { $0.matchLabels = ["app": "web"] }
            }
        ]
        #expect(try await explain(even).smallestChange == "one more node in zone b")
    }

    @Test("explain a placed pod as if it had no node, with the parts of each score")
    func placedPod() async throws {
        _ = try await api.create(try node("n1", cpu: "2"))
        _ = try await api.create(try node("n2", cpu: "1"))
        let status = try await explain(try pod("web", cpu: "1500m", on: "n1"))
        #expect(status.node == "n1")
        #expect(status.feasibleNodes == 1)
        #expect(status.smallestChange.isEmpty)
        #expect(status.nodes[0].name == "n1")
        #expect(status.nodes[0].scores["TaintToleration"] == 300)
        #expect(status.nodes[0].score == status.nodes[0].scores.values.reduce(0, +))
    }

    @Test("say what happens to the pods of a drained node, and write nothing")
    func drains() async throws {
        for name in ["n1", "n2"] { _ = try await api.create(try node(name, cpu: "1")) }
        for number in 1...3 { _ = try await api.create(try pod("web-\(number)", cpu: "400m", on: "n1")) }
        let task = Task { await advisor.run(api) }
        defer { task.cancel() }
        var simulation = MartletSchedulingV1.SchedulingSimulation { $0.spec.drain = ["n1"] }
        let status = try await advisor.simulate(simulation, pods: []).status
        #expect(status.pods.map(\.node) == ["n2", "n2", ""])
        #expect(status.pods.allSatisfy { $0.from == "n1" })
        #expect(status.pods[2].message.hasPrefix("0/2 nodes are available: 1 Insufficient cpu"))
        #expect(status.summary.moved == 2)
        #expect(status.summary.before.nodesInUse == 1)
        #expect(status.summary.after.cpuUtilization == 80)
        #expect(api.all(CoreV1.Pod.self).allSatisfy { $0.spec.nodeName == "n1" })

        // With one more node they all fit.
        simulation.spec.nodes = [MartletSchedulingV1.SimulatedNodes { $0.like = "n2" }]
        #expect(try await advisor.simulate(simulation, pods: []).status.summary.unschedulable == 0)

        simulation.spec.drain = ["nobody"]
        #expect(await refusal(of: simulation) == 422)
    }

    @Test("place new pods with the request's strategy")
    func newPods() async throws {
        _ = try await api.create(try node("n1", cpu: "1"))
        let task = Task { await advisor.run(api) }
        defer { task.cancel() }
        var simulation = MartletSchedulingV1.SchedulingSimulation {
            $0.spec.pods = [MartletSchedulingV1.SimulatedPods { $0.count = 3 }]
        }
        let status = try await advisor.simulate(simulation, pods: [try pod("", cpu: "500m")]).status
        #expect(status.summary.placed == 2)
        #expect(status.summary.unschedulable == 1)
        simulation.spec = MartletSchedulingV1.SchedulingSimulationSpec { $0.strategy = "missing" }
        #expect(await refusal(of: simulation) == 422)
    }

    @Test("are answered while a simulation takes its time")
    func slowSimulation() async throws {
        let directory = try HangTests().pluginDirectory()
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let advisor = PlacementAdvisor(time: time, pluginDirectory: directory, logger: Logger(label: "test"))
        _ = try await api.create(try node("n1"))
        let created = try await api.create(try pod("web"))
        let task = Task { await advisor.run(api) }
        defer { task.cancel() }
        var hanging = MartletSchedulingV1.SchedulingSimulation { $0.spec.strategy = "misbehaving" }
        hanging.spec.config = RawJSON(bytes: Array(#"{"do":"hang"}"#.utf8))
        let simulation = Task { [hanging] in await refusal(of: hanging, by: advisor) }
        #expect(await eventually { HostServices.shared.counters.keys.contains { $0.strategy == "misbehaving" } })
        #expect(try await advisor.explain(created).status.feasibleNodes == 1)

        let isOver = Mutex(false)
        let waiting = Task {
            let code = await simulation.value
            isOver.withLock { $0 = true }
            return code
        }
        #expect(
            await eventually {
                time.advance(by: HangDetector.interval)
                return isOver.withLock { $0 }
            })
        #expect(await waiting.value == 503)
    }

    /// The code of the error; nil if there is none.
    func refusal(
        of simulation: MartletSchedulingV1.SchedulingSimulation, by advisor: PlacementAdvisor? = nil
    ) async -> Int? {
        do throws(APIError) {
            _ = try await (advisor ?? self.advisor).simulate(simulation, pods: [])
            return nil
        } catch { return error.code }
    }
}
