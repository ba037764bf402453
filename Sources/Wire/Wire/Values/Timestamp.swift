/// A point in time: seconds since 1970 and nanoseconds within the second.
public struct Timestamp: Hashable, Sendable, Comparable {
    public let seconds: Int64
    /// 0 to 999,999,999.
    public let nanoseconds: Int32

    public init(seconds: Int64, nanoseconds: Int32 = 0) {
        self.seconds = seconds
        self.nanoseconds = nanoseconds
    }

    public static func < (a: Timestamp, b: Timestamp) -> Bool {
        (a.seconds, a.nanoseconds) < (b.seconds, b.nanoseconds)
    }
}

extension Timestamp {
    /// The year 1, which is Go's zero time. Kubernetes writes it as null.
    public static let goZero = Timestamp(seconds: -62_135_596_800)

    /// Truncated to seconds, as all times other than MicroTime are.
    public var wholeSeconds: Timestamp { Timestamp(seconds: seconds) }

    /// Truncated to microseconds.
    public var wholeMicroseconds: Timestamp {
        Timestamp(seconds: seconds, nanoseconds: nanoseconds / 1000 * 1000)
    }

    public static func - (a: Timestamp, b: Timestamp) -> Duration {
        .seconds(a.seconds) - .seconds(b.seconds)
            + .nanoseconds(Int64(a.nanoseconds) - Int64(b.nanoseconds))
    }

    /// Saturates at 64 bits of seconds, because users choose times and durations.
    public static func + (time: Timestamp, duration: Duration) -> Timestamp {
        let (seconds, attoseconds) = min(max(duration, .seconds(Int64.min)), .seconds(Int64.max)).components
        let nanoseconds = Int64(time.nanoseconds) + attoseconds / 1_000_000_000
        let carried = flooredQuotient(nanoseconds, 1_000_000_000)
        return Timestamp(
            seconds: Int64(clamping: Int128(time.seconds) + Int128(seconds) + Int128(carried)),
            nanoseconds: Int32(nanoseconds - carried * 1_000_000_000))
    }

    public static func - (time: Timestamp, duration: Duration) -> Timestamp {
        time + (.zero - duration)
    }
}

extension Timestamp: FieldValue {
    public init?(_ value: Value) {
        guard case .timestamp(let timestamp) = value else { return nil }
        self = timestamp
    }
    public var value: Value { .timestamp(self) }
    public static var zero: Timestamp { Timestamp(seconds: 0) }
}
