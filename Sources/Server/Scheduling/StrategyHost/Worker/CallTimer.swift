/// Measures how long a strategy computes or sleeps in one call. Pure.
///
/// Time in which it waits for a core or a disk does not count, and neither does a pause of the whole machine.
package struct CallTimer {
    static let intervalMilliseconds: Int32 = 25
    package static let interval = Duration.milliseconds(intervalMilliseconds)
    /// After this time a call is given up for any reason, such as a file system that hangs.
    static let waitMax = Duration.seconds(30)

    private let interval: Duration
    private(set) var charged = Duration.zero
    private var waited = Duration.zero
    private var cpuTime: Duration?

    /// - Parameter usage: At the start, if it is known.
    package init(interval: Duration = CallTimer.interval, usage: ProcessUsage? = nil) {
        self.interval = interval
        cpuTime = usage?.cpuTime
    }

    /// Call after each interval without a response.
    ///
    /// - Parameter usage: Nil if it cannot be read.
    package mutating func tick(_ usage: ProcessUsage?) {
        waited += interval
        defer { cpuTime = usage?.cpuTime }
        guard let usage, usage.isActive else { return charged += interval }
        // A virtual machine may count its own pause as CPU time.
        charged += min(usage.cpuTime - (cpuTime ?? usage.cpuTime), interval * 2)
    }

    package func exceeds(_ limit: Duration) -> Bool { charged >= limit || waited >= Self.waitMax }
}
