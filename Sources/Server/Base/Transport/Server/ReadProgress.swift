import NIOCore

/// Measures how long a response waits for its client. Has no clock.
struct ReadProgress {
    private static let sampleInterval: TimeAmount = .seconds(5)
    /// Reading less than this is no progress, unless it is all that was queued.
    private static let progressBytesMin: Int = 16_384

    /// The first sample without progress since, and the bytes that had been sent by then.
    private var stall: (since: NIODeadline, sentCount: Int)?
    /// Since when the response's producer is blocked; nil if it is not.
    private var blockedSince: NIODeadline?
    private var blockedBefore: TimeAmount = .zero

    /// All responses are sampled at the same times, so that one timer serves them.
    static func nextSample(after now: NIODeadline) -> NIODeadline {
        let interval = UInt64(sampleInterval.nanoseconds)
        return .uptimeNanoseconds((now.uptimeNanoseconds / interval + 1) * interval)
    }

    /// Returns for how long the client has made no progress, in whole intervals.
    mutating func sample(_ output: BodyQueue, now: NIODeadline) -> TimeAmount {
        guard !output.isEmpty || output.isEnded else { return .zero }
        let time = Self.nextSample(after: now)
        if let stall, output.movedCount - stall.sentCount < Self.progressBytesMin { return time - stall.since }
        stall = (time, output.movedCount)
        return .zero
    }

    /// Records that everything queued has been sent.
    mutating func catchUp() { stall = nil }

    var isBlocked: Bool { blockedSince != nil }

    mutating func block(now: NIODeadline) { blockedSince = blockedSince ?? now }

    mutating func unblock(now: NIODeadline) {
        blockedBefore = blockedTime(now: now)
        blockedSince = nil
    }

    /// For how long the producer has been blocked in total.
    func blockedTime(now: NIODeadline) -> TimeAmount { blockedBefore + (now - (blockedSince ?? now)) }
}
