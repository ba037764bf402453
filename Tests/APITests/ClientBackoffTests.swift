import Testing

@testable import API

@Suite struct ClientBackoffTests {
    let start = ContinuousClock.now

    func backoff(after count: Int, _ fault: FaultSchedule.Fault) -> ClientBackoff {
        var backoff = ClientBackoff()
        for _ in 0..<count { _ = backoff.admit(fault, for: "patch a", now: start) }
        return backoff
    }

    @Test(arguments: [
        (4, FaultSchedule.Fault.refusal, false), (5, .refusal, true), (5, .loss, true), (9, .throttling, false),
    ])
    func sparesAClientForThreeSecondsFromItsReturn(count: Int, fault: FaultSchedule.Fault, isSpared: Bool) {
        var backoff = backoff(after: count, fault)
        let faults = [60, 62, 63].map { backoff.admit(.throttling, for: "get b", now: start + .seconds($0)) }
        #expect(faults == (isSpared ? [nil, nil, .throttling] : [.throttling, .throttling, .throttling]))
    }

    @Test(arguments: [FaultSchedule.Fault.refusal, .loss])
    func namesARefusedRequestUntilItIsRepeated(fault: FaultSchedule.Fault) {
        var backoff = backoff(after: 5, fault)
        _ = backoff.admit(nil, for: "get b", now: start)
        #expect(backoff.unretried == (fault == .loss ? [] : ["patch a"]))
        _ = backoff.admit(nil, for: "patch a", now: start)
        #expect(backoff.unretried.isEmpty)
    }

    @Test(arguments: [FaultSchedule.Request.read, .write, .watch], 0..<6)
    func aPauseStopsOnlyTheFailuresAfterTheCycle(request: FaultSchedule.Request, seed: Int) {
        var paused = FaultSchedule("a", seed: UInt64(seed))
        var usual = paused
        let faults = (0..<200).map { _ in paused.next(request, failsAtRandom: false) }
        let cycle = (0..<6).map { _ in usual.next(request, failsAtRandom: true) }
        #expect(Array(faults.prefix(6)) == cycle)
        #expect(!faults.dropFirst(6).contains { $0?.failsRequest == true })
    }

    /// A model of controller-runtime that applies all its objects in each reconcile.
    @Test(arguments: [(3, 8), (3, 50), (8, 1), (20, 2), (40, 1)], 0..<24)
    func aLargeOperatorFinishes(size: (kinds: Int, objects: Int), seed: Int) {
        var schedules = (0..<size.kinds).map { FaultSchedule("patch \($0)", seed: UInt64(seed)) }
        var (backoff, now, pause, done) = (ClientBackoff(), start, Duration.milliseconds(5), 0)
        while done < size.kinds * size.objects, now < start + .seconds(60) {
            let fault = schedules[done % size.kinds].next(.write, failsAtRandom: true)
            switch backoff.admit(fault, for: "\(done)", now: now) {
            case nil: (done, now) = (done + 1, now + .milliseconds(5))
            case .throttling: now += .seconds(1)
            default: (done, now, pause) = (0, now + pause, pause * 2)
            }
        }
        #expect(done == size.kinds * size.objects)
    }
}
