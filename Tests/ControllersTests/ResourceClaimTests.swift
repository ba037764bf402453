import APIClient
import CaseFiles
import Kubernetes
import Testing
import Wire

@testable import Controllers

@Suite("Device claims")
struct ResourceClaimTests {
    @Test(arguments: try Case.load("resource-claims"))
    func follow(_ example: Case) {
        var script = ClaimScript()
        for line in example.script { script.play(line) }
        #expect(script.told == example.expected)
    }

    @Test("lose their pods by the taints of devices", arguments: try Case.load("device-taints"))
    func evict(_ example: Case) {
        #expect(DeviceTaintScript(example.script).answer() == example.expected)
    }

    @Test("have names that leave room for both the pod's and their own")
    func longNames() throws {
        let pod = CoreV1.Pod {
            $0.metadata.name = String(repeating: "p", count: 90)
            $0.spec.resourceClaims = [
                CoreV1.PodResourceClaim { ($0.name, $0.resourceClaimTemplateName) = ("gpu-gpu-gpu", "t") }
            ]
        }
        let writes = pod.claimWrites(own: []) { _ in ResourceV1.ResourceClaimTemplate() }
        guard case .create(let claim, _)? = writes.flattened.first else { return #expect(Bool(false)) }
        #expect(claim.objectMeta.generateName == String(repeating: "p", count: 49) + "-gpu-gp")
    }
}

private struct ClaimScript {
    private var pods: [String: CoreV1.Pod] = [:]
    private var claims: [ResourceV1.ResourceClaim] = []
    private var templates: Set<String> = []
    private var lastPod = ""
    private(set) var told: [String] = []

    mutating func play(_ line: Line) {
        switch line.verb {
        case "pod":
            lastPod = line.name
            pods[line.name] = CoreV1.Pod {
                ($0.metadata.name, $0.metadata.uid) = (line.name, line["uid"] ?? "")
                $0.status.phase = line["phase"] ?? "Pending"
                $0.spec.nodeName = line["node"] ?? ""
            }
        case "wants":
            pods[lastPod]?.spec.resourceClaims.append(
                CoreV1.PodResourceClaim {
                    $0.name = line.name
                    ($0.resourceClaimTemplateName, $0.resourceClaimName) = (line["template"], line["claim"])
                })
        case "template": templates.insert(line.name)
        case "claim": claims.append(Self.claim(line))
        case "look": look()
        default: Issue.record("no such line: \(line.verb)")
        }
    }

    private static func claim(_ line: Line) -> ResourceV1.ResourceClaim {
        ResourceV1.ResourceClaim {
            $0.metadata.name = line.name
            $0.status.reservedFor = line.list("used").map { user in
                let parts = user.split(separator: ":").map(String.init)
                return ResourceV1.ResourceClaimConsumerReference {
                    ($0.resource, $0.name, $0.uid) = ("pods", parts[0], parts[1])
                }
            }
            if line.says("allocated") { $0.status.allocation = ResourceV1.AllocationResult() }
            if line.says("protected") { $0.metadata.finalizers = ["resource.kubernetes.io/delete-protection"] }
            if line.says("deleted") { $0.metadata.deletionTimestamp = Timestamp(seconds: 1) }
            guard let owner = line["owner"]?.split(separator: ":").map(String.init) else { return }
            $0.metadata.ownerReferences = [
                MetaV1.OwnerReference {
                    ($0.apiVersion, $0.kind, $0.name, $0.uid, $0.controller) = ("v1", "Pod", owner[0], owner[1], true)
                }
            ]
        }
    }

    private mutating func look() {
        let writes = pods.values.sorted { $0.metadata.name < $1.metadata.name }.flatMap { pod in
            pod.claimWrites(own: claims.filter { $0.metadata.controllerReference?.name == pod.metadata.name }) { name in
                templates.contains(name) ? ResourceV1.ResourceClaimTemplate() : nil
            }
        }
        let reservations = pods.values.sorted { $0.metadata.name < $1.metadata.name }.flatMap { pod in
            pod.reservationWrites { name in claims.first { $0.metadata.name == name } }
        }
        for write in writes + reservations + claims.flatMap({ $0.releaseWrites(pods: pods) }) { execute(write) }
    }

    private mutating func execute(_ write: Write) {
        switch write {
        case .deferred(let make): execute(make())
        case .create(let object, _):
            guard var claim = ResourceV1.ResourceClaim(object) else { return }
            let request = claim.metadata.annotations["resource.kubernetes.io/pod-claim-name"] ?? ""
            told.append("create \(claim.metadata.generateName) for \(request)")
            claim.metadata.name = "made-\(request)"
            claims.append(claim)
        case .mergeStatus(let pod, let status):
            pods[pod.metadata.name]?.status.resourceClaimStatuses = status.resourceClaimStatuses
            let known = status.resourceClaimStatuses.map { "\($0.name)=\($0.resourceClaimName ?? "")" }
            told.append("pod knows \(known.joined(separator: " "))")
        case .announce(let note): told.append("\(note.reason): \(note.message)")
        case .updatePart(let object, "status"):
            guard let claim = ResourceV1.ResourceClaim(object) else { return }
            claims = claims.map { $0.metadata.name == claim.metadata.name ? claim : $0 }
            let users = claim.status.reservedFor.map(\.name).joined(separator: ", ")
            let state = claim.status.allocation == nil ? "free" : "allocated"
            told.append("\(claim.metadata.name) used by \(users.isEmpty ? "nobody" : users), \(state)")
        case .update(let object, _): told.append("\(object.objectMeta.name) may go")
        case .delete(let object, _, _): told.append("delete \(object.objectMeta.name)")
        default: told.append("?")
        }
    }
}

private struct DeviceTaintScript {
    private let start = Timestamp(seconds: 1_000_000)
    private var observed = ObservedDeviceClaim(
        claim: ResourceV1.ResourceClaim(), slices: [], pods: [], now: Timestamp(seconds: 1_000_000))

    init(_ lines: [Line]) {
        for line in lines {
            switch line.verb {
            case "device": observed.slices.append(slice(line))
            case "use":
                observed.claim.status.allocation = ResourceV1.AllocationResult { $0.devices.results = [use(line)] }
            case "pod":
                observed.pods.append(
                    CoreV1.Pod {
                        $0.metadata.name = line.name
                        $0.spec.nodeName = line.says("unbound") ? "" : "n1"
                        $0.status.phase = line["phase"] ?? "Running"
                    })
            case "now": observed.now = start + .seconds(Int(line.name) ?? 0)
            default: Issue.record("no such line: \(line.verb)")
            }
        }
    }

    private func slice(_ line: Line) -> ResourceV1.ResourceSlice {
        ResourceV1.ResourceSlice {
            ($0.spec.driver, $0.spec.pool.name) = ("gpu.example.com", "n1")
            $0.spec.pool.generation = line.int("generation") ?? 1
            $0.spec.devices = [
                ResourceV1.Device { device in
                    device.name = line.name
                    guard let parts = line["taint"]?.split(separator: ":").map(String.init) else { return }
                    device.taints = [
                        ResourceV1.DeviceTaint {
                            ($0.key, $0.effect) = (parts[0], parts[1])
                            $0.timeAdded = start + .seconds(Int(parts[2]) ?? 0)
                        }
                    ]
                }
            ]
        }
    }

    private func use(_ line: Line) -> ResourceV1.DeviceRequestAllocationResult {
        ResourceV1.DeviceRequestAllocationResult {
            ($0.driver, $0.pool, $0.device) = ("gpu.example.com", "n1", line.name)
            guard let key = line["tolerates"] else { return }
            $0.tolerations = [
                ResourceV1.DeviceToleration {
                    ($0.key, $0.operator, $0.effect) = (key, "Exists", "NoExecute")
                    $0.tolerationSeconds = line.int("seconds")
                }
            ]
        }
    }

    func answer() -> [String] {
        let decision = observed.plan()
        let lines = decision.writes.flattened.map { write in
            switch write {
            case .delete(let object, _, _): return "delete \(object.objectMeta.name)"
            case .announce(let note): return "event \(note.reason): \(note.message)"
            case .mergeStatus(_, let status):
                let condition = status.conditions.last
                return "condition \(condition?.type ?? "") \(condition?.reason ?? "")"
            default: return "?"
            }
        }
        return lines + (decision.requeueAfter.map { ["again \($0)"] } ?? [])
    }
}
