import CaseFiles
import Registry
import SeededRandomness
import Testing
@testable import Bulk

@Suite("The operations of all streams")
struct RunningOperationsTests {
    @Test("are limited in number and size, but one can always run")
    func limits() {
        var running = RunningOperations()
        (running.countMax, running.bytesMax) = (3, 100)
        let beyond = [500, 0].map { running.admit(bytes: $0) }
        #expect(beyond == [true, false])
        running.finish(bytes: 500)
        let within = [50, 60, 50, 0, 0].map { running.admit(bytes: $0) }
        #expect(within == [true, false, true, true, false])
    }

    @Test("wait for each other")
    func waiting() async {
        let limit = OperationLimit()
        let sum = await withTaskGroup(of: Int.self) { group in
            for number in 1...2_000 {
                group.addTask {
                    withExtendedLifetime(await limit.turn(bytes: 100_000, for: "user-\(number % 3)")) { number }
                }
            }
            return await group.reduce(0, +)
        }
        #expect(sum == 2_001_000)
    }

    @Test("do not queue behind the backlog of another user")
    func turns() async {
        let limit = OperationLimit()
        let bytes: Int = RunningOperations().bytesMax
        let first = await limit.turn(bytes: bytes, for: "ann")
        let order: [String] = await withTaskGroup(of: (String, any RequestSlot).self) { group in
            for (index, user) in ["ann", "ann", "ann", "bob"].enumerated() {
                group.addTask { (user, await limit.turn(bytes: bytes, for: user)) }
                while limit.waiterCount <= index { await Task.yield() }
            }
            first.release()
            var order: [String] = []
            for await (user, slot) in group {
                order.append(user)
                slot.release()
            }
            return order
        }
        #expect(order == ["ann", "bob", "ann", "ann"])
    }
}

@Suite("The operations of a stream")
struct ScheduleTests {
    /// The commands of a script:
    ///
    ///     batch OBJECT... [after-all] [bytes=N]   a batch. See ``dependence(_:)`` for its objects
    ///     done BATCH.INDEX                        an operation is finished
    ///     sent BATCH                              the client has the result of a batch
    @Test(arguments: try Case.load("schedule"))
    func follows(_ example: Case) throws {
        var limits = OperationSchedule.Limits()
        (limits.runningMax, limits.unansweredMax, limits.unansweredBytesMax) = (3, 5, 100)
        limits.overlappingMin = 3
        limits.inTurnMax = 4
        var schedule = OperationSchedule(limits, overlap: Self.overlap)
        var output: [String] = []
        var count = 0
        show(schedule.begin(), &output)
        for line in example.script {
            switch line.verb {
            case "batch":
                let operations = line.words.dropFirst().filter { $0 != "after-all" }.map(Self.dependence)
                show(
                    schedule.receive(
                        batch: count, operations: operations, bytes: line.int("bytes") ?? 1,
                        waitsForAllBefore: line.says("after-all")),
                    &output)
                count += 1
            case "done":
                let parts = line.name.split(separator: ".").compactMap { Int($0) }
                show(schedule.finish(.init(batch: parts[0], index: parts[1])), &output)
            case "sent": show(schedule.recordAnswer(to: try #require(Int(line.name))), &output)
            default: Issue.record("unknown command \(line.verb)")
            }
        }
        #expect(output == example.expected)
    }

    @Test("overlap only with their neighbors of one resource, however they finish", arguments: Seeds.each(1...40))
    func anyTiming(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var limits = OperationSchedule.Limits()
        limits.overlappingMin = 3
        var schedule = OperationSchedule(limits, overlap: Self.overlap)
        var unfinished: [(position: OperationSchedule.Position, word: String)] = []
        // Each task executes its operations in turn.
        var tasks: [[OperationSchedule.Position]] = []
        func begin(_ position: OperationSchedule.Position?) {
            guard let own = unfinished.first(where: { $0.position == position })?.word else { return }
            for (_, word) in unfinished.prefix(while: { $0.position != position }) {
                #expect(word.first == own.first && own != "*")
                // A later operation may pass one that waits for its object, but none on its own object.
                #expect(word != own && own.first != "p")
            }
        }
        func start(_ actions: [OperationSchedule.Action]) {
            for action in actions {
                switch action {
                case .run(let position): tasks.append([position])
                case .runInTurn(let positions): tasks.append(positions)
                case .answer, .read: continue
                }
                begin(tasks.last?.first)
            }
        }
        var count = 0
        while count < 30 || !tasks.isEmpty {
            guard count < 30, tasks.isEmpty || random.chance(permille: 200) else {
                var task = tasks.remove(at: random.below(tasks.count))
                let position = task.removeFirst()
                unfinished.removeAll { $0.position == position }
                if !task.isEmpty { tasks.append(task) }
                begin(task.first)
                start(schedule.finish(position))
                continue
            }
            let words: [String] = (0...random.below(3)).flatMap { _ in
                let kind = random.pick(["jobs", "jobs", "secrets", "parameters", "*"])
                return (0...random.below(5)).map { _ in kind == "*" ? kind : "\(kind)/a/\(random.below(4))" }
            }
            unfinished += words.enumerated().map { (.init(batch: count, index: $0), $1) }
            start(schedule.receive(batch: count, operations: words.map(Self.dependence), bytes: 1))
            count += 1
        }
        #expect(unfinished.isEmpty)
    }

    /// The name of a pod, `-` if it is not known; RESOURCE/NAMESPACE/NAME; `*` for an atomic batch; or `!` for an operation
    /// that is not executed.
    private static func dependence(_ word: String) -> OperationSchedule.Dependence? {
        guard word != "!" else { return nil }
        guard word != "*" else { return .everything }
        let parts: [String] = word.split(separator: "/").map(String.init)
        let full: [String] = parts.count == 3 ? parts : ["pods", "a", word == "-" ? "" : word]
        return .object(ObjectKey(group: "", resource: full[0], namespace: full[1], name: full[2]))
    }

    private static func overlap(_ object: ObjectKey) -> Overlap {
        ["limits": .differentNamespaces, "parameters": .never][object.resource] ?? .differentObjects
    }

    private func show(_ actions: [OperationSchedule.Action], _ output: inout [String]) {
        let words = actions.map { action in
            switch action {
            case .run(let position): "run \(position.batch).\(position.index)"
            case .runInTurn(let positions):
                "in turn " + positions.map { "\($0.batch).\($0.index)" }.joined(separator: " ")
            case .answer(let batch): "answer \(batch)"
            case .read: "read"
            }
        }
        output.append(words.isEmpty ? "nothing" : words.joined(separator: ", "))
    }
}
