import APIClient
import APIErrors
import CaseFiles
import Kubernetes
import Testing
import Wire

@testable import Controllers

@Suite("A node")
struct NodeTests {
    @Test(arguments: try Case.load("node"))
    func isWatched(_ example: Case) {
        #expect(NodeScript(example.script).answer() == example.expected)
    }

    @Test(arguments: try Case.load("zone-disruption"))
    func isTaintedInItsTurn(_ example: Case) {
        #expect(ZoneScript.play(example.script) == example.expected)
    }

    @Test("is not silent while the controller itself was suspended")
    func suspension() {
        var time = ListeningTime(uptime: .seconds(100))
        #expect(time.advance(to: .seconds(105)) == .seconds(5))
        #expect(time.advance(to: .seconds(705)) == .seconds(15))
        #expect(time.advance(to: .seconds(704)) == .seconds(15))
        #expect(time.advance(to: .seconds(706)) == .seconds(16))
    }

    @Test(arguments: try Case.load("taint-eviction"))
    func evicts(_ example: Case) {
        #expect(EvictionScript(example.script).answer() == example.expected)
    }
}

private let start = Timestamp(seconds: 1_000_000)

private enum ZoneScript {
    /// Nodes are observed, and ask whether they can get a taint that evicts their pods.
    static func play(_ script: [Line]) -> [String] {
        var zones = ZoneDisruption(grace: .seconds(50))
        var now = Duration.zero
        return script.flatMap { line -> [String] in
            switch line.verb {
            case "now":
                var lines: [String] = []
                while now < .seconds(Int(line.name) ?? 0) {
                    now += ZoneDisruption.period
                    lines += zones.admit(now: now).map { "\($0) has its turn at \(now.components.seconds)" }
                }
                return lines
            case "nodes":
                // `nodes a 1 5` are a1 to a5 in zone a.
                let member = ZoneDisruption.Member(
                    zone: line.name, isReady: line.says("ready"), isCounted: !line.says("excluded"))
                let concerned = ((Int(line.words[2]) ?? 0)...(Int(line.words[3]) ?? 0)).flatMap { number in
                    zones.observe("\(line.name)\(number)", line.says("gone") ? nil : member, now: now)
                }
                if !concerned.isEmpty { return ["examine \(concerned.joined(separator: " "))"] }
            case "ask", "tainted":
                return line.words.dropFirst().map { name in
                    switch zones.permission(for: name, needsTaint: line.verb == "ask", now: now) {
                    case .revoked: "\(name) loses it"
                    case .withheld: "\(name) keeps what it has"
                    case .granted: "\(name) gets it"
                    }
                }
            default: Issue.record("no such line: \(line.verb)")
            }
            return []
        }
    }
}

private struct NodeScript {
    private var observed: ObservedNode

    init(_ lines: [Line]) {
        var node = CoreV1.Node()
        var pods: [CoreV1.Pod] = []
        var health = NodeHealth(uptime: .zero)
        var leases = LeaseRenewals()
        var uptime = Duration.zero
        var permission = ZoneDisruption.Permission.granted
        for line in lines {
            switch line.verb {
            case "node":
                node.metadata.name = "n1"
                for label in line.list("labels").map({ $0.split(separator: ":").map(String.init) }) {
                    node.metadata.labels[label[0]] = label[1]
                }
                node.spec.unschedulable = line.says("cordoned")
                node.spec.taints = line.list("taints").map(taint)
            case "condition":
                node.status.conditions.append(
                    CoreV1.NodeCondition {
                        $0.type = line.name
                        $0.status = line.words[2]
                    })
            case "pod":
                pods.append(
                    CoreV1.Pod {
                        $0.metadata.name = line.name
                        $0.status.conditions = [
                            CoreV1.PodCondition {
                                $0.type = "Ready"
                                $0.status = "True"
                            }
                        ]
                    })
            case "lease":
                let lease = CoordinationV1.Lease {
                    $0.metadata.name = "n1"
                    $0.spec.renewTime = start + .seconds(line.int("renewed") ?? 0)
                }
                let time = Duration.seconds(line.int("at") ?? 0)
                do throws(APIError) { try leases.apply(.put(StoredObject(lease.tree)), now: time) } catch {
                    Issue.record("\(error)")
                }
                health.listen(node, renewedAt: leases.renewedAt("n1"), uptime: time)
            case "now": uptime = .seconds(Int(line.name) ?? 0)
            case "evictions":
                permission =
                    switch line.name {
                    case "revoked": .revoked
                    case "withheld": .withheld
                    default: .granted
                    }
            default: Issue.record("no such line: \(line.verb)")
            }
        }
        observed = ObservedNode(
            node: node, health: health, permission: permission, pods: pods, grace: .seconds(40), now: start + uptime,
            uptime: uptime)
    }

    func answer() -> [String] {
        let decision = observed.reconcile()
        var lines = decision.writes.flattened.flatMap(describe)
        if let again = decision.requeueAfter { lines.append("again \(again)") }
        return lines
    }

    private func describe(_ write: Write) -> [String] {
        switch write {
        case .update(let object, _):
            let taints = CoreV1.Node(object)?.spec.taints ?? []
            let names = taints.map { "\($0.key.split(separator: "/").last ?? ""):\($0.effect)" }
            let labels = object.objectMeta.labels.sorted { $0.key < $1.key }.map { "label \($0.key)=\($0.value)" }
            return ["taints \(names.joined(separator: " "))"] + labels
        case .updatePart(let object, _):
            if let pod = CoreV1.Pod(object) {
                return ["pod \(pod.metadata.name) ready=\(pod.isReady)"]
            }
            let conditions = CoreV1.Node(object)?.status.conditions ?? []
            return conditions.map { "\($0.type) \($0.status) \($0.reason): \($0.message)" }
        case .announce(let note): return ["event \(note.reason): \(note.message)"]
        default: return ["?"]
        }
    }
}

/// `key:effect` or `key:effect:addedAt`
private func taint(_ text: String) -> CoreV1.Taint {
    let parts = text.split(separator: ":").map(String.init)
    return CoreV1.Taint {
        $0.key = "node.kubernetes.io/\(parts[0])"
        $0.effect = parts[1]
        guard parts.count > 2 else { return }
        $0.timeAdded = start + .seconds(Int(parts[2]) ?? 0)
    }
}

private struct EvictionScript {
    private var taints: [CoreV1.Taint] = []
    private var times = TaintTimes()
    private var pods: [CoreV1.Pod] = []
    private var uptime = Duration.zero
    /// How much the time of day was set ahead.
    private var lead = Duration.zero
    private var told: [String] = []

    init(_ lines: [Line]) {
        for line in lines {
            switch line.verb {
            case "taint": taints.append(taint(line.name))
            case "untaint": taints = []
            case "pod": pods.append(Self.pod(line))
            case "now": uptime = .seconds(Int(line.name) ?? 0)
            case "set-clock": lead += .seconds(line.int("ahead") ?? 0)
            case "look": told += look()
            default: Issue.record("no such line: \(line.verb)")
            }
        }
    }

    private static func pod(_ line: Line) -> CoreV1.Pod {
        CoreV1.Pod {
            $0.metadata.name = line.name
            $0.metadata.namespace = "default"
            $0.metadata.uid = line.name
            if line.says("deleted") { $0.metadata.deletionTimestamp = start }
            if let bound = line.int("bound") {
                $0.status.conditions = [
                    CoreV1.PodCondition {
                        $0.type = "PodScheduled"
                        $0.status = "True"
                        $0.lastTransitionTime = start + .seconds(bound)
                    }
                ]
            }
            guard let key = line["tolerates"] else { return }
            $0.spec.tolerations = [
                CoreV1.Toleration {
                    $0.key = key == "*" ? "" : "node.kubernetes.io/\(key)"
                    $0.operator = "Exists"
                    $0.tolerationSeconds = line.int("seconds")
                }
            ]
            guard let seconds = line.int("others") else { return }
            $0.spec.tolerations.append(CoreV1.Toleration { ($0.operator, $0.tolerationSeconds) = ("Exists", seconds) })
        }
    }

    func answer() -> [String] {
        var script = self
        return told + script.look()
    }

    private mutating func look() -> [String] {
        let evicting = taints.filter { $0.effect == "NoExecute" }
        let now = start + uptime + lead
        times.observe(evicting, pods, uptime: uptime)
        let decision = TaintEviction.decide(evicting, pods, times, now: now, uptime: uptime)
        var lines = decision.writes.flattened.compactMap { write -> String? in
            switch write {
            case .delete(let object, _, _): return "delete \(object.objectMeta.name)"
            case .announce(let note): return "event \(note.reason): \(note.message)"
            case .mergeStatus(_, let status):
                let condition = status.conditions.last
                return "condition \(condition?.type ?? "") \(condition?.reason ?? "")"
            default: return "?"
            }
        }
        if let again = decision.requeueAfter { lines.append("again \(again)") }
        return lines
    }
}
