import APIClient
import FakeAPI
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
            let pause = backoffs.delay(of: owner, pace, now: now)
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
        #expect(backoffs.delay(of: owner, .job, now: .seconds(4)) == .seconds(3))
        #expect(backoffs.hasAny(in: "team") && !backoffs.hasAny(in: "other"))
        backoffs.forget(owner)
        #expect(!backoffs.hasAny(in: "team"))
        #expect(backoffs.delay(of: owner, .job, now: .seconds(5)) == .seconds(1))
    }
}
