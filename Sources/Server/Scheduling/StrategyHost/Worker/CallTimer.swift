/// Measures how long a strategy computes or sleeps in one call. Pure.
///
/// Time in which it waits for a core or a disk does not count, and neither does a pause of the whole machine.
struct CallTimer {
    static let intervalMilliseconds: Int32 = 25
    static let interval = Duration.milliseconds(intervalMilliseconds)
    /// After this time a call is given up for any reason, such as a file system that hangs.
    static let waitMax = Duration.seconds(30)

    private(set) var charged = Duration.zero
    private var waited = Duration.zero
    private var cpuTime: Duration?

    /// Call after each ``interval`` without a response.
    ///
    /// - Parameter usage: Nil if it cannot be read.
    mutating func tick(_ usage: ProcessUsage?) {
        waited += Self.interval
        defer { cpuTime = usage?.cpuTime }
        guard let usage, usage.isActive else { return charged += Self.interval }
        // A virtual machine may count its own pause as CPU time.
        charged += min(usage.cpuTime - (cpuTime ?? usage.cpuTime), Self.interval * 2)
    }

    func exceeds(_ limit: Duration) -> Bool { charged >= limit || waited >= Self.waitMax }
}
