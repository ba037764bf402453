/// Notices that injected failures have driven up a client's backoff, and then lets one of its reconciles succeed. Pure.
///
/// A controller doubles its pause after each failed reconcile, whichever request has failed. The failures of many
/// resources would add up to minutes.
struct ClientBackoff {
    /// With fewer, a slow retry is the client's own pace.
    private static let failedRequestsMin: Int = 5
    private static let slowRetry: Duration = .milliseconds(500)
    private static let sparedTime: Duration = .seconds(3)

    /// When each verb and resource was refused that the client has not requested again.
    private(set) var unretried: [String: ContinuousClock.Instant] = [:]
    private var failed: Set<String> = []
    private var sparedUntil: ContinuousClock.Instant?

    /// Notes a request, and returns whether it must get no fault.
    mutating func spares(_ request: String, now: ContinuousClock.Instant) -> Bool {
        if let refused = unretried.removeValue(forKey: request), now - refused >= Self.slowRetry,
            failed.count >= Self.failedRequestsMin
        {
            sparedUntil = now + Self.sparedTime
        }
        return sparedUntil.map { now < $0 } ?? false
    }

    mutating func note(_ fault: FaultSchedule.Fault?, of request: String, now: ContinuousClock.Instant) {
        if fault == .refusal { unretried[request] = now }
        if fault == .refusal || fault == .loss { failed.insert(request) }
    }
}
