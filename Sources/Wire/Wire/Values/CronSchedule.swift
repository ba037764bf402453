/// A recurring schedule, as Kubernetes writes it: the five fields of cron, a name such as `@daily`, or `@every
/// 1h30m`.
///
/// Grammar, error messages and meaning are those of github.com/robfig/cron's standard parser.
public struct CronSchedule: Hashable, Sendable {
    enum Rule: Hashable {
        case fields(CronFields)
        /// Whole seconds.
        case every(Int64)
    }

    let rule: Rule

    /// - Throws: ``CronScheduleError`` if the text is not a valid schedule.
    public init(parsing text: String) throws(CronScheduleError) {
        if text.hasPrefix("@") {
            rule = try Self.rule(for: text)
        } else {
            rule = .fields(try CronFields(parsing: text))
        }
    }

    /// The error in a schedule; nil if it is valid.
    public static func problem(in text: String) -> String? {
        do throws(CronScheduleError) {
            _ = try CronSchedule(parsing: text)
            return nil
        } catch { return error.description }
    }

    private static let words = [
        "@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *", "@monthly": "0 0 1 * *",
        "@weekly": "0 0 * * 0", "@daily": "0 0 * * *", "@midnight": "0 0 * * *",
        "@hourly": "0 * * * *",
    ]

    private static func rule(for word: String) throws(CronScheduleError) -> Rule {
        if let fields = words[word] { return .fields(try CronFields(parsing: fields)) }
        guard word.hasPrefix("@every ") else {
            throw CronScheduleError("unrecognized descriptor: \(word)")
        }
        do throws(GoDurationError) {
            let duration = try GoDuration(parsing: String(word.dropFirst("@every ".count)))
            return .every(max(1, duration.nanoseconds / 1_000_000_000))
        } catch {
            throw CronScheduleError("failed to parse duration \(word): \(error)")
        }
    }
}

/// Why a text is not a valid schedule.
public struct CronScheduleError: Error, Equatable, CustomStringConvertible {
    public let description: String

    init(_ description: String) { self.description = description }
}

/// Minutes, hours, days, months and weekdays: bit *n* represents *n*.
struct CronFields: Hashable, Sendable {
    let minutes: UInt64
    let hours: UInt64
    let days: UInt64
    let months: UInt64
    let weekdays: UInt64
    /// Days must match both the day of the month and the weekday, as one of them is `*`.
    let needsBothDays: Bool

    init(parsing text: String) throws(CronScheduleError) {
        let fields = text.split(whereSeparator: \.isWhitespace).map(String.init)
        guard fields.count == 5 else {
            throw CronScheduleError(
                "expected exactly 5 fields, found \(fields.count): "
                    + "[\(fields.joined(separator: " "))]")
        }
        minutes = try CronField.minute.bits(fields[0]).bits
        hours = try CronField.hour.bits(fields[1]).bits
        let days = try CronField.day.bits(fields[2])
        months = try CronField.month.bits(fields[3]).bits
        let weekdays = try CronField.weekday.bits(fields[4])
        (self.days, self.weekdays) = (days.bits, weekdays.bits)
        needsBothDays = days.isAny || weekdays.isAny
    }

    func matchesDay(_ date: CivilDate) -> Bool {
        // 1970-01-01 was a Thursday.
        let weekday = ((date.daysSince1970 + 4) % 7 + 7) % 7
        let isDay = days & 1 << UInt64(date.day) != 0
        let isWeekday = weekdays & 1 << UInt64(weekday) != 0
        return needsBothDays ? isDay && isWeekday : isDay || isWeekday
    }
}

/// One of the five fields: its minimum, its maximum, and names for numbers.
private struct CronField {
    let range: ClosedRange<Int>
    var names: [String] = []

    static let minute = CronField(range: 0...59)
    static let hour = CronField(range: 0...23)
    static let day = CronField(range: 1...31)
    static let month = CronField(
        range: 1...12,
        names: ["", "jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"])
    static let weekday = CronField(
        range: 0...6, names: ["sun", "mon", "tue", "wed", "thu", "fri", "sat"])

    /// The numbers of a list such as `1-5,*/10`, and whether it contains `*`.
    func bits(_ list: String) throws(CronScheduleError) -> (bits: UInt64, isAny: Bool) {
        var bits: UInt64 = 0
        var isAny = false
        for part in list.split(separator: ",") {
            let range = try numbers(String(part))
            for number in stride(from: range.first, through: range.last, by: range.step) {
                bits |= 1 << UInt64(number)
            }
            isAny = isAny || range.isAny
        }
        return (bits, isAny)
    }

    private typealias Numbers = (first: Int, last: Int, step: Int, isAny: Bool)

    /// Reads `*`, `5` or `1-5`, optionally followed by `/step`.
    private func numbers(_ text: String) throws(CronScheduleError) -> Numbers {
        let rangeAndStep = text.split(separator: "/", omittingEmptySubsequences: false)
        let ends = rangeAndStep[0].split(separator: "-", omittingEmptySubsequences: false)
        let isStar = ends[0] == "*" || ends[0] == "?"
        var (first, last, step) = (range.lowerBound, range.upperBound, 1)
        if !isStar {
            first = try number(String(ends[0]), names)
            switch ends.count {
            case 1: if rangeAndStep.count == 1 { last = first }
            case 2: last = try number(String(ends[1]), names)
            default: throw CronScheduleError("too many hyphens: \(text)")
            }
        }
        switch rangeAndStep.count {
        case 1: break
        case 2: step = try number(String(rangeAndStep[1]), [])
        default: throw CronScheduleError("too many slashes: \(text)")
        }
        if first < range.lowerBound {
            throw CronScheduleError(
                "beginning of range (\(first)) below minimum (\(range.lowerBound)): \(text)")
        }
        if last > range.upperBound {
            throw CronScheduleError(
                "end of range (\(last)) above maximum (\(range.upperBound)): \(text)")
        }
        if first > last {
            throw CronScheduleError(
                "beginning of range (\(first)) beyond end of range (\(last)): \(text)")
        }
        if step == 0 {
            throw CronScheduleError("step of range should be a positive number: \(text)")
        }
        return (first, last, min(step, 60), isStar && step == 1)
    }

    private func number(_ text: String, _ names: [String]) throws(CronScheduleError) -> Int {
        if !text.isEmpty, let index = names.firstIndex(of: text.lowercased()) { return index }
        guard let number = Int(text) else {
            throw CronScheduleError(
                "failed to parse int from \(text): strconv.Atoi: parsing \(goQuoted(text)): "
                    + "invalid syntax")
        }
        if number < 0 { throw CronScheduleError("negative number (\(number)) not allowed: \(text)") }
        return number
    }
}
