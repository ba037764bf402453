/// Whether this member has confirmed a linearizable read lately. If it has not, it is cut off: it is not ready, and
/// serves no watches.
///
/// Counts ticks of one second instead of reading a clock, so that time in which the process did not run is not counted.
package struct ReadConfirmation: Sendable {
    /// Much longer than an election.
    package static let ticksMax: Int = 10
    private static let ticksBetweenProbes: Int = 2

    private var ticksUnconfirmed: Int = 0
    private var isProbing: Bool = false
    private var lastFailure: String?

    package init() {}

    package var isCutOff: Bool { ticksUnconfirmed >= Self.ticksMax }

    /// Why the member is cut off; nil if it is not.
    package var problem: String? {
        guard isCutOff else { return nil }
        return "no read has been confirmed for \(ticksUnconfirmed) s: \(lastFailure ?? "the store does not respond")"
    }

    /// Returns whether to start a probe. Only one runs at a time.
    package mutating func tick() -> Bool {
        ticksUnconfirmed += 1
        guard !isProbing, ticksUnconfirmed >= Self.ticksBetweenProbes else { return false }
        isProbing = true
        return true
    }

    /// - Parameter failure: Nil if the read was confirmed.
    package mutating func recordProbe(failure: String?) {
        isProbing = false
        lastFailure = failure
        if failure == nil { ticksUnconfirmed = 0 }
    }
}
