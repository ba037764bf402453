/// Follows a client's retries after injected failures, and spares it for a while after several. Pure.
///
/// A controller doubles its pause after each failed reconcile, whichever request has failed. The failures of many
/// requests would add up to minutes.
struct ClientBackoff {
    private struct Failure {
        let fault: FaultSchedule.Fault
        let time: ContinuousClock.Instant
        let isInCycle: Bool
    }

    /// How long a client is expected back after a failure.
    static let returnTime: Duration = .seconds(10)
    private static let failuresMax: Int = 5
    private static let sparedTime: Duration = .seconds(3)
    private static let pendingMax: Int = 200

    /// The failed requests that the client has not sent again.
    private var pending: [String: Failure] = [:]
    /// Set while the client is silent after a failure.
    private var latest: Failure?
    /// Since the client was last spared.
    private var failureCount: Int = 0
    private var sparedUntil: ContinuousClock.Instant?

    /// A write that has lost its response need not be repeated.
    var unretried: [String] { pending.filter { $0.value.fault != .loss }.map(\.key) }

    /// Returns whether the retry of one of the client's first requests is to be expected.
    func owesRetry(now: ContinuousClock.Instant) -> Bool {
        pending.values.contains { $0.isInCycle && $0.fault != .loss && now < $0.time + Self.returnTime }
    }

    /// Returns whether the client has been silent since a recent failure.
    func isBackingOff(now: ContinuousClock.Instant) -> Bool {
        guard let latest, now < latest.time + Self.returnTime else { return false }
        return latest.fault == .refusal || latest.fault == .loss && failureCount >= Self.failuresMax
    }

    /// Notes a request, and returns its fault, or nil if it is spared.
    ///
    /// - Parameters:
    ///   - request: The verb, the resource and the object.
    ///   - number: From 1, among the requests with that verb and resource.
    mutating func admit(_ fault: FaultSchedule.Fault?, for request: String, number: Int, now: ContinuousClock.Instant)
        -> FaultSchedule.Fault?
    {
        pending[request] = nil
        latest = nil
        if failureCount >= Self.failuresMax {
            failureCount = 0
            sparedUntil = now + Self.sparedTime
        }
        guard let fault, now >= sparedUntil ?? now else { return nil }
        if pending.count >= Self.pendingMax, let oldest = pending.min(by: { $0.value.time < $1.value.time }) {
            pending[oldest.key] = nil
        }
        latest = Failure(fault: fault, time: now, isInCycle: number <= FaultSchedule.cycleLength)
        pending[request] = latest
        if fault != .throttling { failureCount += 1 }
        return fault
    }
}
