extension Timestamp {
    /// `2006-01-02T15:04:05+02:00`: the local time at `offset` seconds east of UTC.
    public func rfc3339(offset: Int) -> String {
        if offset == 0 { return rfc3339 }
        let shown = Timestamp(seconds: seconds + Int64(offset)).rfc3339.dropLast()
        return "\(shown)\(offset < 0 ? "-" : "+")\(Self.clock(offset.magnitude))"
    }

    /// `Mon, 02 Jan 2006 15:04:05 +0000`
    public var rfc1123: String {
        let days = flooredQuotient(seconds, 86400)
        let date = CivilDate(daysSince1970: days)
        let weekday = ["Thu", "Fri", "Sat", "Sun", "Mon", "Tue", "Wed"][Int((days % 7 + 7) % 7)]
        let month = [
            "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
        ][date.month - 1]
        let text = rfc3339
        let time = text.dropLast().suffix(8)
        return "\(weekday), \(text.dropLast(10).suffix(2)) \(month) \(date.year) \(time) +0000"
    }

    /// `01:30` for 5400 seconds.
    private static func clock(_ seconds: UInt) -> String {
        [seconds / 3600, seconds / 60 % 60].map { $0 < 10 ? "0\($0)" : "\($0)" }.joined(separator: ":")
    }
}
