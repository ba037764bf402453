/// Follows a client's retries after injected failures, and spares it for a while after several. Pure.
///
/// A controller doubles its pause after each failed reconcile, whichever request has failed. The failures of many
/// requests would add up to minutes.
struct ClientBackoff {
    private static let failuresMax: Int = 5
    private static let sparedTime: Duration = .seconds(3)
    private static let unretriedMax: Int = 200

    /// The refused requests that the client has not sent again. A write that has lost its response need not be repeated.
    private(set) var unretried: Set<String> = []
    /// Since the client was last spared.
    private var failureCount: Int = 0
    private var sparedUntil: ContinuousClock.Instant?

    /// Notes a request, and returns its fault, or nil if it is spared.
    ///
    /// - Parameter request: The verb, the resource and the object.
    mutating func admit(_ fault: FaultSchedule.Fault?, for request: String, now: ContinuousClock.Instant)
        -> FaultSchedule.Fault?
    {
        unretried.remove(request)
        if failureCount >= Self.failuresMax {
            failureCount = 0
            sparedUntil = now + Self.sparedTime
        }
        guard let fault, now >= sparedUntil ?? now else { return nil }
        if fault != .loss, unretried.count < Self.unretriedMax { unretried.insert(request) }
        if fault != .throttling { failureCount += 1 }
        return fault
    }
}
