/// A zone's offsets in future years, in the syntax of POSIX: `CET-1CEST,M3.5.0,M10.5.0/3`.
struct DaylightRule: Hashable, Sendable {
    /// Seconds east of Greenwich.
    private let standard: Int
    private let daylight: Daylight?

    private struct Daylight: Hashable {
        let start: Change
        let end: Change
        let offset: Int
    }

    /// The time of a clock change: a day of the year, and seconds after its midnight.
    fileprivate struct Change: Hashable {
        enum Day: Hashable {
            /// The `week`th `weekday` of `month`; week 5 is the last.
            case weekday(month: Int, week: Int, weekday: Int)
            /// Day of the year from 0, counting the 29th of February.
            case ofYear(Int)
            /// Day of the year from 1, not counting the 29th of February.
            case ofCommonYear(Int)
        }
        let day: Day
        var second = 7200
    }

    func offset(at time: Int64) -> Int {
        guard let daylight else { return standard }
        let year = CivilDate(daysSince1970: flooredQuotient(time + Int64(standard), 86400)).year
        let from = daylight.start.time(in: year) - Int64(standard)
        let to = daylight.end.time(in: year) - Int64(daylight.offset)
        let isDaylight = from < to ? time >= from && time < to : time >= from || time < to
        return isDaylight ? daylight.offset : standard
    }

    init(parsing text: String) throws(TimeZoneError) {
        let parts = text.split(separator: ",", omittingEmptySubsequences: false)
        var names = Scanner(rest: parts[0])
        try names.skipName()
        standard = -(try names.time())
        guard !names.rest.isEmpty else {
            daylight = nil
            return
        }
        try names.skipName()
        let offset = names.rest.isEmpty ? standard + 3600 : -(try names.time())
        guard parts.count == 3 else { throw TimeZoneError() }
        daylight = Daylight(
            start: try Self.change(parts[1]), end: try Self.change(parts[2]), offset: offset)
    }

    private static func change(_ text: Substring) throws(TimeZoneError) -> Change {
        let dayAndTime = text.split(separator: "/", maxSplits: 1)
        guard let day = dayAndTime.first, let letter = day.first else { throw TimeZoneError() }
        let numbers = day.drop { $0 == "M" || $0 == "J" }.split(separator: ".").map { Int($0) }
        var change: Change
        switch (letter, numbers.count) {
        case ("M", 3):
            guard let month = numbers[0], let week = numbers[1], let weekday = numbers[2],
                (1...12).contains(month), (1...5).contains(week), (0...6).contains(weekday)
            else { throw TimeZoneError() }
            change = Change(day: .weekday(month: month, week: week, weekday: weekday))
        case (_, 1):
            guard let number = numbers[0], (0...365).contains(number) else { throw TimeZoneError() }
            change = Change(day: letter == "J" ? .ofCommonYear(number) : .ofYear(number))
        default: throw TimeZoneError()
        }
        if dayAndTime.count == 2 {
            var time = Scanner(rest: dayAndTime[1])
            change.second = try time.time()
        }
        return change
    }

    private struct Scanner {
        var rest: Substring

        /// `CET` or `<+03>`
        mutating func skipName() throws(TimeZoneError) {
            if rest.first == "<" {
                rest = rest.drop { $0 != ">" }.dropFirst()
            } else {
                rest = rest.drop(while: \.isLetter)
            }
        }

        /// `-3`, `+5:30`, `24:00:00`, in seconds.
        mutating func time() throws(TimeZoneError) -> Int {
            let text = rest.prefix { "+-:0123456789".contains($0) }
            rest = rest.dropFirst(text.count)
            let parts = text.drop { $0 == "-" || $0 == "+" }.split(separator: ":").map { Int($0) ?? -1 }
            guard (1...3).contains(parts.count), parts.allSatisfy({ (0...167).contains($0) }) else {
                throw TimeZoneError()
            }
            let seconds = zip(parts, [3600, 60, 1]).reduce(0) { $0 + $1.0 * $1.1 }
            return text.first == "-" ? -seconds : seconds
        }
    }
}

extension DaylightRule.Change {
    /// Seconds from 1970 to the change, in local time.
    fileprivate func time(in year: Int64) -> Int64 {
        let newYear = CivilDate(year: year, month: 1, day: 1).daysSince1970
        switch day {
        case .ofYear(let number): return (newYear + Int64(number)) * 86400 + Int64(second)
        case .ofCommonYear(let number):
            let isLeap = CivilDate.daysIn(month: 2, year: year) == 29
            let days = Int64(number - 1 + (isLeap && number > 59 ? 1 : 0))
            return (newYear + days) * 86400 + Int64(second)
        case .weekday(let month, let week, let weekday):
            let first = CivilDate(year: year, month: month, day: 1).daysSince1970
            let firstWeekday = ((first + 4) % 7 + 7) % 7
            var day = (Int64(weekday) - firstWeekday + 7) % 7 + Int64(week - 1) * 7
            while day >= CivilDate.daysIn(month: month, year: year) { day -= 7 }
            return (first + day) * 86400 + Int64(second)
        }
    }
}
