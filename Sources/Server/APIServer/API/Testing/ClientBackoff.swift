/// Follows a client's retries after injected failures, and lets a reconcile succeed when they become slow. Pure.
///
/// A controller doubles its pause after each failed reconcile, whichever request has failed. The failures of many
/// requests would add up to minutes.
struct ClientBackoff {
    private struct Failure {
        let fault: FaultSchedule.Fault
        let time: ContinuousClock.Instant
        let isInCycle: Bool
    }

    /// How long a client is expected back after a failure, unless its last retry was slow.
    static let returnTime: Duration = .seconds(10)
    private static let returnTimeMax: Duration = .seconds(25)
    /// With fewer, a slow retry is the client's own pace, unless its pauses grow.
    private static let failuresMin: Int = 5
    private static let pendingMax: Int = 200
    private static let slowRetry: Duration = .milliseconds(500)
    private static let verySlowRetry: Duration = .seconds(4)
    private static let sparedTime: ClosedRange<Duration> = .seconds(3) ... .seconds(30)

    /// The failed requests that the client has not sent again.
    private var pending: [String: Failure] = [:]
    /// Set while the client is silent after a failure.
    private var latest: Failure?
    private var failureCount: Int = 0
    /// Before the last retry.
    private var lastPause: Duration?
    private var sparedUntil: ContinuousClock.Instant?
    private var firstSparedUntil: ContinuousClock.Instant?

    /// A write that has lost its response need not be repeated.
    var unretried: [String] { pending.filter { $0.value.fault != .loss }.map(\.key) }

    /// Returns whether the retry of one of the client's first requests is to be expected.
    func owesRetry(now: ContinuousClock.Instant) -> Bool {
        pending.values.contains { $0.isInCycle && $0.fault != .loss && now < $0.time + patience }
    }

    /// Returns whether the client has been silent since a recent failure.
    func isBackingOff(now: ContinuousClock.Instant) -> Bool {
        guard let latest, now < latest.time + patience else { return false }
        return latest.fault == .refusal
            || latest.fault == .loss && (failureCount >= Self.failuresMin || lastPause ?? .zero >= Self.slowRetry)
    }

    private var patience: Duration { min(max(Self.returnTime, (lastPause ?? .zero) * 5 / 2), Self.returnTimeMax) }

    /// Notes a request, and returns its fault, or nil if it is spared.
    ///
    /// - Parameters:
    ///   - request: The verb, the resource and the object.
    ///   - number: From 1, among the requests with that verb and resource.
    mutating func admit(_ fault: FaultSchedule.Fault?, for request: String, number: Int, now: ContinuousClock.Instant)
        -> FaultSchedule.Fault?
    {
        if let failure = pending.removeValue(forKey: request) {
            noteRetry(after: failure, now: now)
        } else if let latest, causesRetry(latest), now - latest.time >= Self.slowRetry {
            // A retry may fail before it reaches the refused request. Once it gets there, the same pause counts again.
            noteRetry(after: latest, now: now)
        }
        latest = nil
        guard let fault else { return nil }
        if let end = number == 1 ? firstSparedUntil : sparedUntil, now < end { return nil }
        if pending.count >= Self.pendingMax, let oldest = pending.min(by: { $0.value.time < $1.value.time }) {
            pending[oldest.key] = nil
        }
        latest = Failure(fault: fault, time: now, isInCycle: number <= FaultSchedule.cycleLength)
        pending[request] = latest
        if fault != .throttling { failureCount += 1 }
        return fault
    }

    /// After a lost response, the next request may be another change. Only many failures make a long backoff likely.
    private func causesRetry(_ failure: Failure) -> Bool {
        failure.fault == .refusal || failure.fault == .loss && failureCount >= 2 * Self.failuresMin
    }

    private mutating func noteRetry(after failure: Failure, now: ContinuousClock.Instant) {
        let pause: Duration = now - failure.time
        let isRetry: Bool = causesRetry(failure)
        let isVerySlow: Bool = isRetry && pause >= Self.verySlowRetry
        let hasGrown: Bool = isVerySlow && lastPause.map { pause >= $0 * 3 / 2 } == true
        if isRetry { lastPause = pause }
        guard failure.fault != .throttling, pause >= Self.slowRetry, hasGrown || failureCount >= Self.failuresMin
        else { return }
        let time: Duration = isVerySlow ? min(pause, Self.sparedTime.upperBound) : Self.sparedTime.lowerBound
        sparedUntil = max(sparedUntil ?? now, now + time)
        if isVerySlow { firstSparedUntil = sparedUntil }
    }
}
