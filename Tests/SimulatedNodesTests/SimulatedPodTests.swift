import APIClient
import CaseFiles
import Kubernetes
import Testing
import Wire

@testable import SimulatedNodes

@Suite("A pod on a simulated node")
struct SimulatedPodTests {
    @Test(arguments: try Case.load("pod"))
    func lives(_ example: Case) {
        var script = PodScript()
        #expect(script.play(example.script) == example.expected)
    }

    @Test("is settled while it is ready, until it changes or its next step is due")
    func settled() throws {
        let now = Timestamp(seconds: 100)
        var pod = CoreV1.Pod { $0.metadata.resourceVersion = "7" }
        func settled() -> SettledPod? {
            let written = SimulatedPod(pod: pod, place: NodeLocation(0, NodeTemplate()), podIP: "10.0.0.1", now: now)
            return SettledPod(written, resourceVersion: "7", pause: .seconds(5))
        }
        #expect(settled() == nil)
        pod.status.conditions = [CoreV1.PodCondition { ($0.type, $0.status) = ("ContainersReady", "True") }]
        let ready = try #require(settled())
        #expect(ready.step(of: pod, now: now + .seconds(2)) == .rest(.seconds(3)))
        #expect(ready.step(of: pod, now: now + .seconds(5)) == nil)
        pod.metadata.resourceVersion = "8"
        #expect(ready.step(of: pod, now: now) == nil)
    }

    @Test("says as a kubelet why it is not ready")
    func reasons() {
        var pod = CoreV1.Pod {
            $0.spec.initContainers = [CoreV1.Container { $0.name = "prepare" }]
            $0.spec.containers = [CoreV1.Container { $0.name = "main" }]
            $0.spec.readinessGates = ["a", "b"].map { name in CoreV1.PodReadinessGate { $0.conditionType = name } }
            $0.status.conditions = [CoreV1.PodCondition { ($0.type, $0.status) = ("b", "False") }]
        }
        let place = NodeLocation(0, NodeTemplate())
        func findings(_ phase: String, ready: Bool) -> [String: String] {
            pod.status.phase = phase
            pod.status.containerStatuses = [CoreV1.ContainerStatus { ($0.name, $0.ready) = ("main", ready) }]
            let prepared = CoreV1.ContainerStatus {
                $0.name = "prepare"
                $0.state.terminated = CoreV1.ContainerStateTerminated()
            }
            pod.status.initContainerStatuses = phase == "Pending" ? [] : [prepared]
            var status = pod.status
            SimulatedPod(pod: pod, place: place, podIP: "10.0.0.1", now: Timestamp(seconds: 1))
                .updateConditions(&status)
            let found = status.conditions.filter { !$0.reason.isEmpty }
            return Dictionary(uniqueKeysWithValues: found.map { ($0.type, "\($0.reason): \($0.message)") })
        }
        let unready = "ContainersNotReady: containers with unready status: [main]"
        #expect(
            findings("Pending", ready: false) == [
                "Initialized": "ContainersNotInitialized: containers with incomplete status: [prepare]",
                "Ready": unready, "ContainersReady": unready,
            ])
        #expect(
            findings("Running", ready: true) == [
                "Ready": "ReadinessGatesNotReady: corresponding condition of pod readiness gate \"a\" does not exist., "
                    + "the status of pod readiness gate \"b\" is not \"True\", but False"
            ])
        #expect(findings("Failed", ready: false) == ["Ready": "PodFailed: ", "ContainersReady": "PodFailed: "])
        let completed = "PodCompleted: "
        #expect(
            findings("Succeeded", ready: false)
                == ["Initialized": completed, "Ready": completed, "ContainersReady": completed])
    }

    @Test("each has an address of its own in its node's network")
    func addresses() {
        var pool = AddressPool(numberMax: 254)
        let numbers = (0..<254).map { pool.allocate("uid-\($0)") }
        #expect(Set(numbers).count == 254 && !numbers.contains(nil))
        #expect(pool.allocate("one-more") == nil)
        pool.release("uid-7")
        #expect(pool.allocate("one-more") == numbers[7])
        #expect(pool.allocate("uid-9") == numbers[9])
    }

    @Test("nodes have addresses and networks of their own")
    func places() {
        let shape = NodeTemplate()
        let places = (0..<NodeTemplate.countMax).map { NodeLocation($0, shape) }
        #expect(Set(places.map(\.hostIP)).count == places.count)
        #expect(places[0].network.address(1) == "10.128.0.1")
        #expect(places[299].network.address(7) == "10.129.43.7")
        #expect(places[299].network.number(of: "10.129.43.7") == 7)
        #expect(places[299].network.number(of: "10.129.4.7") == nil)
        #expect(places[32_769].network.address(1) == "100.64.0.129")
        #expect(places[32_769].network.number(of: "100.64.0.254") == 126)
        #expect(places[32_769].network.number(of: "100.64.0.255") == nil)
        let networks = places.map(\.network).sorted { $0.first < $1.first }
        #expect(
            zip(networks, networks.dropFirst()).allSatisfy { one, next in
                one.first + UInt32(one.podsMax + 2) <= next.first
            })
    }
}

/// Plays the node: looks at the pod at the times that it asks for, and writes down what changes.
private struct PodScript {
    private var pod = CoreV1.Pod()
    private var now = Timestamp(seconds: 1_000_000)
    private var due: Timestamp?
    private var isGone = false
    private var lacksVolumes = false
    private var othersCPU = 0
    private var lines: [String] = []

    mutating func play(_ script: [Line]) -> [String] {
        for line in script {
            switch line.verb {
            case "pod": make(line)
            case "wait": pass(.seconds(Int(line.name) ?? 0))
            case "delete": delete(grace: line.int("grace") ?? 30)
            case "gate": open(line.name)
            case "debug": debug(line.name)
            case "image": pod.spec.containers[0].image = line.name
            case "volumes": lacksVolumes = false
            case "resize":
                pod.metadata.generation += 1
                pod.spec.containers[0].resources.requests["cpu"] = line.int("cpu").map { Quantity($0) }
            case "others": othersCPU = line.int("cpu") ?? 0
            default: Issue.record("no such line: \(line.verb)")
            }
            look()
        }
        return lines
    }

    private mutating func make(_ line: Line) {
        lacksVolumes = line["volumes"] == "missing"
        othersCPU = line.int("others") ?? 0
        pod = CoreV1.Pod {
            $0.metadata.name = "web"
            $0.metadata.namespace = "default"
            $0.metadata.uid = "u1"
            $0.metadata.generation = 1
            for key in ["run-duration", "exit-code", "start-delay", "termination-delay"] {
                $0.metadata.annotations["simulated.martlet.dev/" + key] = line[key]
            }
            $0.metadata.annotations["helm.sh/hook"] = line["hook"]
            if let kind = line["owner"] {
                $0.metadata.ownerReferences = [
                    MetaV1.OwnerReference {
                        $0.kind = kind
                        $0.controller = true
                    }
                ]
            }
            $0.spec.nodeName = "node-1"
            $0.spec.activeDeadlineSeconds = line.int("deadline")
            $0.spec.restartPolicy = line["restart"] ?? "Always"
            let names = line["containers"] == nil ? ["main"] : line.list("containers")
            $0.spec.containers = names.map { name in
                CoreV1.Container { container in
                    container.name = name
                    container.image = "app"
                    container.resources.requests["cpu"] = line.int("cpu").map { Quantity($0) }
                    container.resizePolicy = line.list("restart-for").map { name in
                        CoreV1.ContainerResizePolicy {
                            ($0.resourceName, $0.restartPolicy) = (name, "RestartContainer")
                        }
                    }
                    container.restartPolicyRules = line.list("restart-all-on").map { code in
                        CoreV1.ContainerRestartRule {
                            $0.action = "RestartAllContainers"
                            $0.exitCodes = CoreV1.ContainerRestartRuleOnExitCodes {
                                ($0.operator, $0.values) = ("In", [Int(code) ?? 0])
                            }
                        }
                    }
                    if let seconds = line.int("pre-stop") {
                        let sleep = CoreV1.LifecycleHandler { $0.sleep = CoreV1.SleepAction { $0.seconds = seconds } }
                        container.lifecycle = CoreV1.Lifecycle { $0.preStop = sleep }
                    }
                    guard let delay = line.int("ready-after") else { return }
                    container.readinessProbe = CoreV1.Probe { $0.initialDelaySeconds = delay }
                }
            }
            $0.spec.initContainers = line.list("init").map { name in
                CoreV1.Container { $0.name = name }
            }
            $0.spec.initContainers += line.list("sidecars").map { name in
                CoreV1.Container {
                    $0.name = name
                    $0.restartPolicy = "Always"
                    guard let delay = line.int("sidecar-started-after") else { return }
                    $0.startupProbe = CoreV1.Probe { $0.initialDelaySeconds = delay }
                }
            }
            $0.spec.readinessGates = line.list("gates").map { gate in
                CoreV1.PodReadinessGate { $0.conditionType = gate }
            }
            $0.status.phase = "Pending"
        }
    }

    private mutating func open(_ gate: String) {
        pod.status.conditions.append(
            CoreV1.PodCondition {
                $0.type = gate
                $0.status = "True"
            })
    }

    private mutating func debug(_ name: String) {
        pod.spec.ephemeralContainers.append(
            CoreV1.EphemeralContainer { $0.ephemeralContainerCommon.name = name })
    }

    private mutating func delete(grace: Int) {
        pod.metadata.deletionTimestamp = now + .seconds(grace)
        pod.metadata.deletionGracePeriodSeconds = grace
    }

    /// Lets time pass, waking the node whenever it asked to be.
    private mutating func pass(_ duration: Duration) {
        let end = now + duration
        while let due, due <= end {
            now = due
            look()
        }
        now = end
    }

    private mutating func look() {
        if isGone { return }
        let place = NodeLocation(0, NodeTemplate())
        var simulated = SimulatedPod(pod: pod, place: place, podIP: place.network.address(1), now: now)
        simulated.lacksVolumes = lacksVolumes
        simulated.load = NodeLoad(
            allocatable: ["cpu": Quantity(4), "pods": Quantity(1)], used: ["cpu": Quantity(othersCPU)])
        switch simulated.step() {
        case .rest(let pause): due = pause.map { now + $0 }
        case .report(let status, let pause):
            write(status)
            due = pause.map { now + $0 }
            // The node skips a settled pod, so a second look must find the same.
            let next = SimulatedPod(pod: pod, place: place, podIP: simulated.podIP, now: now)
            if let settled = SettledPod(next, resourceVersion: "", pause: pause) {
                #expect(settled.step(of: pod, now: now) == next.step())
            }
        case .remove(let status):
            if status != pod.status { write(status) }
            lines.append("\(time) removed")
            isGone = true
            due = nil
        }
    }

    private var time: String { "\(now.seconds - 1_000_000)s" }

    private mutating func write(_ status: CoreV1.PodStatus) {
        pod.status = status
        let all =
            status.initContainerStatuses + status.containerStatuses
            + status.ephemeralContainerStatuses
        let states = all.map { container in
            "\(container.name) \(describe(container.state))"
                + (container.restartCount > 0 ? " x\(container.restartCount)" : "")
                + (container.resources?.requests["cpu"].map { " cpu=\($0.text)" } ?? "")
        }
        let conditions = status.conditions.filter { $0.status == "True" }.map { condition in
            condition.message.isEmpty ? condition.type : "\(condition.type)(\(condition.reason): \(condition.message))"
        }
        lines.append(
            "\(time) \(status.phase): \(states.joined(separator: ", "));"
                + " \((conditions + [status.reason].filter { !$0.isEmpty }).joined(separator: " "))")
    }

    private func describe(_ state: CoreV1.ContainerState) -> String {
        if let waiting = state.waiting { return waiting.reason }
        if let ended = state.terminated { return "\(ended.reason)(\(ended.exitCode))" }
        return state.running == nil ? "-" : "runs"
    }
}
