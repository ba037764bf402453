public import Wire

/// A point in time with the offset that it was written with, which its text and its hours have too.
public struct ZonedTime: Sendable {
    public var time: Timestamp
    /// East of UTC.
    public var offsetSeconds: Int64

    public init(_ time: Timestamp, offsetSeconds: Int64 = 0) { (self.time, self.offsetSeconds) = (time, offsetSeconds) }

    /// Parses RFC 3339, such as `2006-01-02T15:04:05+02:00`.
    init(parsing text: String) throws(TimestampError) {
        time = try Timestamp(parsing: text)
        offsetSeconds = Self.offset(text.utf8.suffix(6)) ?? 0
    }

    /// Parses `-08:00`.
    static func offset(_ text: some BidirectionalCollection<UInt8>) -> Int64? {
        let bytes = Array(text)
        guard bytes.count == 6, bytes[3] == UInt8(ascii: ":"), let sign = [0x2B: 1, 0x2D: -1][Int(bytes[0])] else {
            return nil
        }
        let digits = [bytes[1], bytes[2], bytes[4], bytes[5]].map { Int64($0) - 0x30 }
        guard digits.allSatisfy({ (0...9).contains($0) }) else { return nil }
        return Int64(sign) * ((digits[0] * 10 + digits[1]) * 3600 + (digits[2] * 10 + digits[3]) * 60)
    }

    func moved(by duration: Duration) -> ZonedTime { ZonedTime(time + duration, offsetSeconds: offsetSeconds) }

    /// What a clock shows there, as if it were in UTC.
    var local: Timestamp { Timestamp(seconds: time.seconds + offsetSeconds, nanoseconds: time.nanoseconds) }

    /// `2006-01-02T15:04:05.123+02:00`, with as many fractional digits as necessary.
    var text: String {
        var text = String(local.rfc3339.dropLast())
        if time.nanoseconds > 0 {
            var digits = String(1_000_000_000 + Int(time.nanoseconds)).dropFirst()
            while digits.hasSuffix("0") { digits.removeLast() }
            text += ".\(digits)"
        }
        guard offsetSeconds != 0 else { return text + "Z" }
        func two(_ number: Int64) -> String { number < 10 ? "0\(number)" : "\(number)" }
        let minutes = abs(offsetSeconds) / 60
        return text + (offsetSeconds < 0 ? "-" : "+") + two(minutes / 60) + ":" + two(minutes % 60)
    }
}
