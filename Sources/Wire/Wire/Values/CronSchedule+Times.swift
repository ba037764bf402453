extension CronSchedule {
    /// The first time after `time`, in whole seconds. Nil if there is none within five years, as for
    /// the 31st of February.
    ///
    /// Skips a time of day that a zone's clocks skip when they go forward. Returns a time of day that they show twice
    /// both times.
    ///
    /// - Complexity: a few hundred steps, each of which looks up an offset in the zone.
    public func next(after time: Timestamp, in zone: TimeZoneRules) -> Timestamp? {
        switch rule {
        case .every(let seconds): return Timestamp(seconds: time.seconds + seconds)
        case .fields(let fields):
            var search = CronSearch(fields: fields, zone: zone, after: time.seconds)
            return search.run().map { Timestamp(seconds: $0) }
        }
    }

    /// The last time that is after `start` and not after `end`; nil if there is none.
    public func last(after start: Timestamp, until end: Timestamp, in zone: TimeZoneRules) -> Timestamp? {
        if case .every(let seconds) = rule {
            let count = (end.seconds - start.seconds) / seconds
            return count > 0 ? Timestamp(seconds: start.seconds + count * seconds) : nil
        }
        // The start may be years ago, so search back from the end and double the distance each time.
        var span: Int64 = 60
        while true {
            let from = max(start, Timestamp(seconds: end.seconds - span))
            if var found = next(after: from, in: zone), found <= end {
                while let later = next(after: found, in: zone), later <= end { found = later }
                return found
            }
            if from == start { return nil }
            span *= 2
        }
    }
}

/// Searches for the next time, from months down to minutes.
private struct CronSearch {
    let fields: CronFields
    let zone: TimeZoneRules
    /// Seconds since 1970. Never decreases.
    private var time: Int64
    private let yearMax: Int64

    /// The local date and second of the day in the zone.
    private var local: (date: CivilDate, second: Int64) {
        let shown = time + Int64(zone.offset(at: time))
        let days = flooredQuotient(shown, 86400)
        return (CivilDate(daysSince1970: days), shown - days * 86400)
    }

    init(fields: CronFields, zone: TimeZoneRules, after time: Int64) {
        self.fields = fields
        self.zone = zone
        self.time = time
        yearMax = CivilDate(daysSince1970: flooredQuotient(time, 86400)).year + 5
        self.time += 60 - local.second % 60
    }

    mutating func run() -> Int64? {
        while true {
            let (date, second) = local
            if date.year > yearMax { return nil }
            if fields.months & 1 << UInt64(date.month) == 0 {
                let isDecember = date.month == 12
                advance(
                    to: CivilDate(
                        year: date.year + (isDecember ? 1 : 0), month: isDecember ? 1 : date.month + 1,
                        day: 1))
            } else if !fields.matchesDay(date) {
                advance(to: CivilDate(daysSince1970: date.daysSince1970 + 1))
            } else if fields.hours & 1 << UInt64(second / 3600) == 0 {
                time += 3600 - second % 3600
            } else if fields.minutes & 1 << UInt64(second / 60 % 60) == 0 {
                time += 60
            } else {
                return time
            }
        }
    }

    /// Moves to the first moment at which the local date is `date`.
    private mutating func advance(to date: CivilDate) {
        let midnight = date.daysSince1970 * 86400
        var start = midnight - Int64(zone.offset(at: midnight - Int64(zone.offset(at: time))))
        // If clocks go forward at midnight, the day begins later.
        while flooredQuotient(start + Int64(zone.offset(at: start)), 86400) < date.daysSince1970 {
            start += 900
        }
        time = max(start, time + 60)
    }
}
