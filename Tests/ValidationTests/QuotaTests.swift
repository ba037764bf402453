import CaseFiles
import Kubernetes
import Testing
import Wire

@testable import Validation

@Suite("A quota") struct QuotaTests {
    private static let now = Timestamp(seconds: 1_714_979_289)

    @Test("counts what an object uses", arguments: try Case.load("quotas"))
    func usage(_ example: Case) throws {
        let object = try Self.object(example.script.map(\.text))
        let used = QuotaUsage.of(object, now: Self.now)
        #expect(Self.lines(used) == example.expected)
        for name in used.keys { #expect(QuotaUsage.covers(name, for: object.type), "\(name)") }
    }

    @Test("counts claimed devices as the resource of their class, less what their pod has asked for")
    func resources() throws {
        let claim = try Self.object([
            "apiVersion: resource.k8s.io/v1", "kind: ResourceClaim",
            "spec: {devices: {requests: [{name: a, exactly: {deviceClassName: gpu, allocationMode: ExactCount,",
            "  count: 2}}]}}",
        ])
        func used(requests: String?) throws -> [String] {
            let pod = try requests.flatMap {
                CoreV1.Pod(
                    try Self.object([
                        "apiVersion: v1", "kind: Pod", "spec: {containers: [{resources: {requests: {\($0)}}}]}",
                    ]))
            }
            let resources = DeviceResources(ofClass: { $0 == "gpu" ? "example.com/gpu" : nil }, podOf: { _ in pod })
            return Self.lines(QuotaUsage.of(claim, now: Self.now, resources: resources))
        }
        let asDevices = ["count/resourceclaims.resource.k8s.io 1", "gpu.deviceclass.resource.k8s.io/devices 2"]
        let (implicit, named) = ("deviceclass.resource.kubernetes.io/gpu", "example.com/gpu")
        #expect(try used(requests: nil) == asDevices + ["requests.\(implicit) 2", "requests.\(named) 2"])
        #expect(try used(requests: "\(named): 2") == asDevices + ["requests.\(implicit) 2"])
        #expect(try used(requests: "\(implicit): 2") == asDevices + ["requests.\(named) 2"])
        #expect(
            try used(requests: "\(implicit): 1, \(named): 1")
                == asDevices + ["requests.\(implicit) 1", "requests.\(named) 1"])
    }

    /// The spec and what is used, and a new object.
    @Test("decides about a new object", arguments: try Case.load("quota-decisions"))
    func decisions(_ example: Case) throws {
        let lines = example.script.map(\.text)
        let split = try #require(lines.firstIndex(of: "---"))
        let quota = try Self.quota(Array(lines[..<split]))
        let object = try Self.object(Array(lines[(split + 1)...]))
        #expect(try Self.decide(quota, object) == example.expected)
    }

    private static func decide(_ quota: CoreV1.ResourceQuota, _ object: Message) throws -> [String] {
        if let why = QuotaRequirements.refusal(of: object, by: quota) { return [why] }
        guard quota.includes(object) else { return ["not counted"] }
        let change = QuotaChange(from: [:], to: QuotaUsage.of(object, now: now), isLimited: true)
        return try outcome(of: change, quota)
    }

    private static func outcome(of change: QuotaChange, _ quota: CoreV1.ResourceQuota) throws -> [String] {
        switch try QuotaChange.apply(change.bytes, to: ObjectCodec.bytes(quota.tree)) {
        case .unchanged: return ["not counted"]
        case .changed(let bytes):
            var expected = quota
            expected.status.used =
                CoreV1.ResourceQuota(unchecked: try ObjectCodec.message(bytes, as: quota.tree.type)).status.used
            #expect(bytes == ObjectCodec.bytes(expected.tree))
            return lines(expected.status.used)
        case .exceeded(let why): return [why]
        }
    }

    @Test("takes back what an object used, but never below zero")
    func subtraction() throws {
        let quota = CoreV1.ResourceQuota {
            $0.status.hard = ["pods": Quantity(3), "requests.cpu": Quantity(1)]
            $0.status.used = ["pods": Quantity(2), "requests.cpu": Quantity(milli: 100)]
        }
        let used = ["pods": Quantity(1), "requests.cpu": Quantity(milli: 250), "memory": Quantity(5)]
        let change = QuotaChange(from: used, to: [:], isLimited: true)
        #expect(try Self.outcome(of: change, quota) == ["pods 1", "requests.cpu 0"])
    }

    @Test("lets an object become smaller while more than the limit is used")
    func shrinking() throws {
        let quota = CoreV1.ResourceQuota {
            $0.status.hard = ["requests.cpu": Quantity(1)]
            $0.status.used = ["requests.cpu": Quantity(5)]
        }
        let change = QuotaChange(
            from: ["requests.cpu": Quantity(3)], to: ["requests.cpu": Quantity(2)], isLimited: true)
        #expect(try Self.outcome(of: change, quota) == ["requests.cpu 4"])
    }

    @Test("has the same result for several changes as for one after the other")
    func severalChanges() throws {
        let quota = ObjectCodec.bytes(
            CoreV1.ResourceQuota {
                $0.status.hard = ["pods": Quantity(3), "requests.cpu": Quantity(1)]
                $0.status.used = ["pods": Quantity(1), "requests.cpu": Quantity(milli: 300)]
            }.tree)
        let changes = [(1, 400), (-1, -400), (1, 0), (0, -900), (0, 250)].map { pods, cpu in
            QuotaChange(["pods": Quantity(pods), "requests.cpu": Quantity(milli: cpu)], isLimited: true).bytes
        }
        for number in 0..<625 {
            let chosen = [1, 5, 25, 125].map { changes[number / $0 % 5] }
            var expected: [UInt8]? = quota
            for change in chosen {
                guard let bytes = expected else { break }
                switch try QuotaChange.apply(change, to: bytes) {
                case .changed(let next): expected = next
                case .exceeded: expected = nil
                case .unchanged: break
                }
            }
            switch try QuotaChange.apply(all: chosen, to: quota) {
            case .changed(let bytes): #expect(bytes == expected)
            case .exceeded: #expect(expected == nil)
            case .unchanged: #expect(expected == quota)
            }
        }
    }

    @Test("has changes that survive their way to the leader", arguments: [true, false])
    func encoding(isLimited: Bool) throws {
        let change = QuotaChange(
            ["pods": Quantity(-1), "requests.cpu": Quantity(milli: -250), "memory": Quantity(3)], isLimited: isLimited)
        let quota = CoreV1.ResourceQuota {
            $0.metadata.name = "q"
            $0.status.hard = ["pods": Quantity(9), "requests.cpu": Quantity(9), "memory": Quantity(2)]
            $0.status.used = ["pods": Quantity(1), "requests.cpu": Quantity(1), "memory": Quantity(0)]
        }
        let refusal = ["exceeded quota: q, requested: memory=3, used: memory=0, limited: memory=2"]
        #expect(
            try Self.outcome(of: change, quota) == (isLimited ? refusal : ["memory 3", "pods 0", "requests.cpu 750m"]))
        #expect(throws: ProtobufError.self) { try QuotaChange.apply([1, 255, 255], to: []) }
    }

    private static func lines(_ amounts: [String: Quantity]) -> [String] {
        amounts.map { "\($0.key) \($0.value.text)" }.sorted()
    }

    private static func quota(_ lines: [String]) throws -> CoreV1.ResourceQuota {
        let indented = lines.filter { !$0.hasPrefix("used:") }.map { "  \($0)" }
        let status = lines.filter { $0.hasPrefix("used:") || $0.hasPrefix("hard:") }.map { "  \($0)" }
        let text = ["apiVersion: v1", "kind: ResourceQuota", "metadata: {name: q}", "spec:"] + indented + ["status:"]
        return try #require(CoreV1.ResourceQuota(try object(text + status)))
    }

    private static func object(_ lines: [String]) throws -> Message {
        try ObjectCodec.decode(Array(lines.joined(separator: "\n").utf8), .yaml).object
    }
}
