import API
import Authentication
import CaseFiles
import Registry
import SeededRandomness
import Testing
import Wire
@testable import Bulk

@Suite("What admission reads")
struct PrerequisiteTests {
    @Test("keeps the order that the clients keep", arguments: try OrderCase.all())
    func sharedCases(_ example: OrderCase) throws {
        var schedule = OperationSchedule()
        var running = Self.started(
            schedule.receive(batch: 0, operations: try example.writes.map(Self.dependence), bytes: 1))
        var rounds = example.writes.map { _ in 0 }
        for round in 1...example.writes.count {
            for position in running { rounds[position.index] = round }
            running = running.flatMap { Self.started(schedule.finish($0)) }
        }
        #expect(rounds == example.rounds)
    }

    @Test("has a shared case for each kind, and Kubernetes' names")
    func kinds() throws {
        let tested = Set(try OrderCase.all().filter(\.isOfKind).map { $0.writes[2].resource })
        for prerequisite in Prerequisite.all {
            let type = Schema.resourceTypes.first { $0.group == prerequisite.group && $0.kind == prerequisite.kind }
            #expect(type?.resource?.name == prerequisite.resource && tested.contains(prerequisite.resource))
            #expect(type?.resource?.isNamespaced == prerequisite.isNamespaced)
        }
    }

    @Test("is not overtaken, and nothing waits forever, however operations finish", arguments: Seeds.each(1...40))
    func anyTiming(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let kinds = [
            "Pod", "Pod", "Pod", "ServiceAccount", "ServiceAccount", "Namespace", "LimitRange", "PriorityClass",
        ]
        let samples = try OrderCase.all().flatMap(\.writes)
        let byKind = Dictionary(grouping: samples.filter { !$0.apiVersion.contains("example") }, by: \.kind)
        var schedule = OperationSchedule()
        var batches: [[OrderCase.Write]] = []
        var running: [OperationSchedule.Position] = []
        var unfinished: [(position: OperationSchedule.Position, write: OrderCase.Write)] = []
        func start(_ actions: [OperationSchedule.Action]) {
            for position in Self.started(actions) {
                running.append(position)
                let earlier = unfinished.prefix { $0.position != position }.map(\.write)
                for write in unfinished.filter({ $0.position == position }).map(\.write) {
                    #expect(!earlier.contains { Self.precedes($0, write) }, "\(write)")
                }
            }
        }
        while batches.count < 30 || !running.isEmpty {
            guard batches.count < 30, running.isEmpty || random.chance(permille: 300) else {
                let position = running.remove(at: random.below(running.count))
                unfinished.removeAll { $0.position == position }
                start(schedule.finish(position))
                continue
            }
            let writes = (0...random.below(8)).map { _ in random.pick(byKind[random.pick(kinds), default: []]) }
            let (batch, isAtomic) = (batches.count, random.chance(permille: 100))
            batches.append(writes)
            unfinished += writes.enumerated().map { (.init(batch: batch, index: isAtomic ? 0 : $0), $1) }
            start(
                schedule.receive(
                    batch: batch, operations: try writes.map(Self.dependence), bytes: 1, isAtomic: isAtomic))
        }
        #expect(unfinished.isEmpty)
    }

    /// Whether a write has to end before a later one begins.
    private static func precedes(_ earlier: OrderCase.Write, _ later: OrderCase.Write) -> Bool {
        func isRead(_ write: OrderCase.Write, by other: OrderCase.Write) -> Bool {
            guard write.kind != "Pod" else { return false }
            return ["Namespace", "PriorityClass"].contains { [write.kind, other.kind].contains($0) }
                || write.namespace == other.namespace
        }
        let isRule = ["LimitRange", "PriorityClass"].contains(later.kind)
        guard earlier.kind != later.kind || isRule else {
            return (earlier.namespace, earlier.name) == (later.namespace, later.name)
        }
        // A new namespace goes ahead of everything in other namespaces.
        let mayGoAhead = !isRule && later.kind != "Pod" && later.verb != "delete"
        if mayGoAhead, later.kind == "Namespace" { return earlier.kind == "PriorityClass" }
        return isRead(earlier, by: later) || !mayGoAhead && isRead(later, by: earlier)
    }

    private static func started(_ actions: [OperationSchedule.Action]) -> [OperationSchedule.Position] {
        actions.compactMap { if case .run(let position) = $0 { position } else { nil } }
    }

    private static func dependence(_ write: OrderCase.Write) throws -> OperationSchedule.Dependence? {
        let object = Array("{}".utf8)
        let action: BulkOperation.Action =
            switch write.verb {
            case "create": .create(object: object, requestID: "")
            case "apply": .apply(object: object, isForced: false)
            case "status": .patch(.merge, object)
            default: .delete(BulkOperation.Deletion())
            }
        var target = Target()
        (target.apiVersion, target.resource) = (write.apiVersion, write.resource)
        (target.namespace, target.name) = (write.namespace, write.name)
        if write.verb == "status" { target.subresource = "status" }
        let planner = OperationPlanner(Batch(), from: RequestSender(ofOperationsBy: UserInfo(name: "ann"))) {
            apiVersion, _, _ in Schema.kind(apiVersion, write.kind)?.resource
        }
        return try planner.plan(BulkOperation(target: target, action), at: 0).dependence
    }
}
