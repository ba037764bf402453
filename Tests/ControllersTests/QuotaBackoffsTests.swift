import APIClient
import FakeAPI
import Kubernetes
import Logging
import Testing
import Wire

@testable import Controllers

@Suite("The backoff after a quota's rejection")
struct QuotaBackoffsTests {
    let backoffs: QuotaBackoffs
    let owner: QuotaBackoffs.Owner

    init() {
        let time = ManualTime()
        let informers = InformerSet(client: FakeAPI(time: time), time: time, logger: Logger(label: "test"))
        backoffs = QuotaBackoffs(informers, time: time)
        owner = QuotaBackoffs.Owner(key: ObjectKey(namespace: "team", name: "web"), workers: Workers(time: time))
    }

    private func pauses(_ count: Int, _ pace: QuotaBackoffs.Pace) -> [Duration] {
        var now = Duration.zero
        return (0..<count).map { _ in
            let pause = backoffs.delay(of: owner, pace, since: now, now: now, spread: 1)
            now += pause
            return pause
        }
    }

    @Test func ofAJobGrowsFromASecondToAMinute() {
        #expect(pauses(8, .job) == [1, 2, 4, 8, 16, 32, 60, 60].map(Duration.seconds))
    }

    @Test func ofOthersGrowsFromFiveMillisecondsToAThousandSeconds() {
        let all = pauses(20, QuotaBackoffs.Pace())
        #expect(all.prefix(2) == [.milliseconds(5), .milliseconds(10)])
        #expect(all.suffix(3) == [.milliseconds(655_360), .seconds(1000), .seconds(1000)])
    }

    @Test func growsOnlyAtItsEndAndEndsWithASuccess() {
        #expect(pauses(3, .job).last == .seconds(4))
        #expect(backoffs.delay(of: owner, .job, since: .seconds(4), now: .seconds(4)) == .seconds(3))
        #expect(backoffs.hasAny(in: "team") && !backoffs.hasAny(in: "other"))
        backoffs.forget(owner)
        #expect(!backoffs.hasAny(in: "team"))
        #expect(backoffs.delay(of: owner, .job, since: .seconds(5), now: .seconds(5), spread: 1) == .seconds(1))
    }

    private func waiter(_ name: String, since seconds: Int) -> QuotaBackoffs.Owner {
        let waiter = QuotaBackoffs.Owner(
            key: ObjectKey(namespace: "team", name: name), workers: Workers(time: ManualTime()))
        _ = backoffs.delay(of: waiter, .job, since: .seconds(seconds), now: .seconds(seconds))
        return waiter
    }

    @Test func isSpreadAroundItsAverage() {
        let delays = (0..<50).map { number in
            let other = QuotaBackoffs.Owner(
                key: ObjectKey(namespace: "team", name: "\(number)"), workers: owner.workers)
            return backoffs.delay(of: other, .job, since: .zero, now: .zero)
        }
        #expect(Set(delays).count > 40 && delays.allSatisfy { $0 >= .seconds(0.89) && $0 <= .seconds(1.11) })
    }

    @Test func endsForTheLongestWaitersWhileTheySucceed() {
        let waiters = [waiter("c", since: 1), waiter("b", since: 2), waiter("a", since: 3), waiter("d", since: 4)]
        func woken() -> [Int] { waiters.map(\.workers.keyCount) }
        backoffs.offerRoom(in: "other")
        backoffs.offerRoom(in: "team")
        #expect(woken() == [1, 0, 0, 0])
        backoffs.forget(waiters[0])
        #expect(woken() == [1, 1, 0, 0])
        // One that fails for another reason does not hold up the others.
        backoffs.forget(waiters[1], hasFailed: true)
        #expect(woken() == [1, 1, 1, 0])
    }

    @Test func endsForAnotherWaiterWithEachFinishedJob() {
        let waiters = [waiter("a", since: 1), waiter("b", since: 2), waiter("c", since: 3)]
        backoffs.offerRoom(in: "team")
        backoffs.offerRoom(in: "team")
        #expect(waiters.map(\.workers.keyCount) == [1, 1, 0])
    }

    @Test func delaysOnlyJobsThatHaveMoreTasksThanPods() throws {
        let period = try #require(QuotaBackoffs.Pace.job.batchPeriod)
        let periods = [1, 2, 3].map { (completions: Int) in
            period(
                BatchV1.Job {
                    $0.spec.parallelism = 2
                    $0.spec.completions = completions
                }.tree)
        }
        #expect(periods == [.zero, .zero, .seconds(1)])
    }
}
