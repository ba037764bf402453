import CaseFiles
import Registry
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
    ///     batch OBJECT... [after-all] [atomic] [bytes=N]   a batch, of pods, with `-` for a name that is not known, and
    ///                                             `limits` for a LimitRange
    ///     done BATCH.INDEX                        an operation is finished
    ///     sent BATCH                              the client has the result of a batch
    @Test(arguments: try Case.load("schedule"))
    func follows(_ example: Case) throws {
        var limits = OperationSchedule.Limits()
        (limits.runningMax, limits.unansweredMax, limits.unansweredBytesMax) = (3, 5, 100)
        var schedule = OperationSchedule(limits)
        var output: [String] = []
        var count = 0
        show(schedule.begin(), &output)
        for line in example.script {
            switch line.verb {
            case "batch":
                let operations = line.words.dropFirst().filter { $0 != "after-all" && $0 != "atomic" }.map { word in
                    let resource = word == "limits" ? "limitranges" : "pods"
                    return OperationSchedule.Dependence(
                        word == "-" ? nil : ObjectKey(group: "", resource: resource, namespace: "a", name: word),
                        OrderPlace(Prerequisite(group: "", resource: resource), namespace: "a", isAddition: true))
                }
                show(
                    schedule.receive(
                        batch: count, operations: operations, bytes: line.int("bytes") ?? 1,
                        waitsForAllBefore: line.says("after-all"), isAtomic: line.says("atomic")),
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

    private func show(_ actions: [OperationSchedule.Action], _ output: inout [String]) {
        let words = actions.map { action in
            switch action {
            case .run(let position): "run \(position.batch).\(position.index)"
            case .answer(let batch): "answer \(batch)"
            case .read: "read"
            }
        }
        output.append(words.isEmpty ? "nothing" : words.joined(separator: ", "))
    }
}
