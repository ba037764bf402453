import FakeAPI
import Foundation
import Monitoring
import Synchronization
import Testing

@testable import APIClient

@Suite("A work queue")
struct WorkQueueTests {
    var queue = WorkQueue<String>()

    @Test("gives out keys in order of arrival, each once")
    mutating func order() {
        for key in ["a", "b", "a"] { queue.add(key) }
        #expect(queue.next(now: .zero) == "a")
        #expect(queue.next(now: .zero) == "b")
        #expect(queue.next(now: .zero) == nil)
    }

    @Test("keeps nothing of a key whose delay was ended, and leaves the other keys as they are")
    mutating func endedDelays() {
        for (index, key) in ["a", "b", "c"].enumerated() { queue.add(key, due: .seconds(1000 + index), now: .zero) }
        for key in ["b", "absent", "a"] { queue.endDelay(of: key) }
        #expect([queue.next(now: .zero), queue.next(now: .zero), queue.next(now: .zero)] == ["b", "a", nil])
        #expect(queue.nextDue == .seconds(1002))
        #expect(queue.next(now: .seconds(1002)) == "c")
    }

    @Test("takes turns among namespaces")
    func turns() {
        var queue = WorkQueue<ObjectKey>()
        for name in ["a1", "a2", "a3", "a4", "b1", "b2", "c1"] {
            queue.add(ObjectKey(namespace: String(name.prefix(1)), name: name))
        }
        #expect(queue.depth == 7)
        let names = (0..<8).compactMap { _ in queue.next(now: .zero)?.name }
        #expect(names == ["a1", "b1", "c1", "a2", "b2", "a3", "a4"])
    }

    @Test("gives out a key again only after the work on it has ended")
    mutating func atWork() {
        queue.add("a")
        _ = queue.next(now: .zero)
        queue.add("a")
        #expect(queue.next(now: .zero) == nil)
        queue.finish("a")
        #expect(queue.next(now: .zero) == "a")
    }

    @Test("needs no timer for keys that are due while all workers are busy")
    mutating func dueWhileBusy() {
        queue.add("a", due: .seconds(1), now: .zero)
        queue.add("b", due: .seconds(9), now: .zero)
        queue.advance(to: .seconds(2))
        #expect(queue.nextDue == .seconds(9) && queue.depth == 1)
    }

    @Test("needs few timers for very many delayed keys")
    mutating func timers() throws {
        for number in 1...10_000 { queue.add("\(number)", due: .milliseconds(number), now: .zero) }
        let due = try #require(queue.nextDue)
        #expect(due == .milliseconds(21))
        for number in 1...21 { #expect(queue.next(now: due) == "\(number)") }
        #expect(queue.nextDue == .milliseconds(42))
    }

    @Test("doubles the pause after each failure, from 5 ms to 10 s")
    mutating func backoff() {
        var now = Duration.zero
        var pauses: [Duration] = []
        for _ in 0..<20 {
            queue.retry("a", now: now)
            let due = queue.nextDue ?? now
            pauses.append(due - now)
            now = due
            #expect(queue.next(now: now - .nanoseconds(1)) == nil)
            #expect(queue.next(now: now) == "a")
            queue.finish("a")
        }
        #expect(pauses[..<3] == [.milliseconds(5), .milliseconds(10), .milliseconds(20)])
        #expect(pauses.last == .seconds(10))
        queue.forget("a")
        queue.retry("a", now: now)
        #expect(queue.nextDue == now + .milliseconds(5))
    }

    @Test("counts only the failures of retries that have waited")
    mutating func wakeUps() {
        for _ in 0..<20 { queue.retry("a", now: .zero) }
        #expect(queue.next(now: .milliseconds(5)) == "a")
        queue.finish("a")
        queue.retry("a", now: .milliseconds(5))
        #expect(queue.nextDue == .milliseconds(15))
    }

    @Test("names the key that has stalled longest, for each cause")
    mutating func stalls() {
        queue.retry("failing", now: .seconds(5))
        queue.retry("recent", now: .seconds(20))
        queue.add("parked")
        while queue.next(now: .seconds(30)) != nil {}
        queue.set("parked", isParked: true)
        let metrics = WorkQueueMetrics()
        metrics.show("web") { [queue] in queue.statistics(now: .seconds(70)) }
        var text = ""
        for family in metrics.families { family.write(to: &text) }
        let lines = text.split(separator: "\n").filter { $0.hasPrefix("martlet_") || $0.hasPrefix("workqueue_longest") }
        #expect(
            lines == [
                #"workqueue_longest_running_processor_seconds{name="web"} 40.0"#,
                #"martlet_controller_stalled_objects{cause="informer",name="web"} 1"#,
                #"martlet_controller_stalled_objects{cause="failing",name="web"} 2"#,
                #"martlet_controller_stalled_seconds{cause="informer",name="web",object="parked"} 40"#,
                #"martlet_controller_stalled_seconds{cause="failing",name="web",object="failing"} 65"#,
            ])
    }

    @Test("looks at a delayed key at the earliest of the times asked for")
    mutating func delays() {
        queue.add("a", due: .seconds(9), now: .zero)
        queue.add("a", due: .seconds(3), now: .zero)
        queue.add("a", due: .seconds(5), now: .zero)
        #expect(queue.next(now: .seconds(3)) == "a")
        queue.finish("a")
        #expect(queue.next(now: .seconds(99)) == nil)
    }

    @Test("drops keys over its limit, and says so")
    mutating func limit() {
        queue = WorkQueue(.init(keysMax: 1))
        queue.add("a")
        #expect(!queue.hasDropped)
        queue.add("b")
        #expect(queue.hasDropped)
    }
}

@Suite("Workers")
struct WorkersTests {
    @Test("process other keys while some are parked, and never more at a time than they are")
    func parks() async {
        let time = ManualTime()
        let workers = Workers<Int>(time: time)
        let counts = Mutex((running: 0, most: 0, done: 0))
        @Sendable func work() async {
            counts.withLock { $0 = ($0.running + 1, max($0.most, $0.running + 1), $0.done) }
            await Task.yield()
            counts.withLock { $0.running -= 1 }
        }
        let running = Task {
            await workers.run(count: 2) { key in
                await work()
                if key < 50 { _ = await workers.park(key) { try? await time.wait(until: .seconds(1)) } }
                await work()
                counts.withLock { $0.done += 1 }
                return .done
            }
        }
        for key in 0..<60 { workers.add(key) }
        #expect(await eventually { counts.withLock { $0.done } == 10 && time.sleeperCount == 50 })
        time.advance(by: .seconds(1))
        #expect(await eventually { workers.isIdle })
        #expect(counts.withLock { $0.done == 60 && $0.most <= 2 })
        running.cancel()
        await running.value
    }

    @Test("let other tasks run, and end when cancelled, although work never waits and the queue is never empty")
    func shareThreads() async {
        let workers = Workers<Int>(time: ManualTime())
        let (count, callsMax) = (4 * ProcessInfo.processInfo.activeProcessorCount, 2_000_000)
        let calls = Atomic(0)
        let (signals, signal) = AsyncStream.makeStream(of: Void.self)
        for key in 0..<count { workers.add(key) }
        let running = Task {
            await workers.run(count: count) { key in
                let call = calls.add(1, ordering: .relaxed).newValue
                if call == 10_000 { signal.finish() }
                if call < callsMax { workers.add(key) }
                return .done
            }
        }
        for await _ in signals {}
        running.cancel()
        await running.value
        #expect(calls.load(ordering: .relaxed) < callsMax)
    }

    @Test("try a failed key again when its pause is over")
    func retries() async {
        let time = ManualTime()
        let workers = Workers<String>(time: time)
        let tries = Mutex(0)
        let running = Task {
            await workers.run(count: 2) { _ in
                tries.withLock { count in
                    count += 1
                    return count < 3 ? .failed : .done
                }
            }
        }
        workers.add("a")
        #expect(await eventually { tries.withLock { $0 } == 1 && time.sleeperCount == 1 })
        time.advance(by: .milliseconds(5))
        #expect(await eventually { tries.withLock { $0 } == 2 && time.sleeperCount == 1 })
        time.advance(by: .milliseconds(10))
        #expect(await eventually { tries.withLock { $0 } == 3 && workers.isIdle })
        running.cancel()
        await running.value
    }
}
