/// The offsets of a time zone from UTC, from its file in the time zone database.
public struct TimeZoneRules: Hashable, Sendable {
    /// Seconds since 1970 at which the offset changes, ascending.
    private var transitions: [Int64] = []
    /// The offset after each transition.
    private var offsets: [Int] = []
    private var offsetBefore = 0
    /// The rule for times after the last transition.
    private var rule: DaylightRule?

    public static let utc = TimeZoneRules()

    private init() {}

    /// Seconds east of Greenwich.
    ///
    /// - Complexity: O(log *n*) in transitions.
    public func offset(at time: Int64) -> Int {
        guard let last = transitions.last, time < last else {
            return rule?.offset(at: time) ?? offsets.last ?? offsetBefore
        }
        var (low, high) = (0, transitions.count)
        while low < high {
            let middle = (low + high) / 2
            if transitions[middle] <= time { low = middle + 1 } else { high = middle }
        }
        return low == 0 ? offsetBefore : offsets[low - 1]
    }
}

/// The file is not a valid time zone file.
public struct TimeZoneError: Error, Equatable {}

extension TimeZoneRules {
    /// Reads a file of the time zone database in the format of RFC 8536, version 2 or later.
    public init(file: [UInt8]) throws(TimeZoneError) {
        var reader = TimeZoneReader(bytes: file[...])
        let old = try reader.header()
        // The first part contains the times of version 1, which end in 2038.
        try reader.skip(old.size(timeSize: 4))
        let counts = try reader.header()
        for _ in 0..<counts.transitions { transitions.append(try reader.number(8)) }
        let types = try reader.take(counts.transitions)
        var typeOffsets: [Int] = []
        for _ in 0..<counts.types {
            typeOffsets.append(Int(try reader.number(4)))
            try reader.skip(2)
        }
        for type in types {
            guard Int(type) < typeOffsets.count else { throw TimeZoneError() }
            offsets.append(typeOffsets[Int(type)])
        }
        guard let first = typeOffsets.first, transitions == transitions.sorted() else {
            throw TimeZoneError()
        }
        offsetBefore = first
        try reader.skip(counts.size(timeSize: 8) - counts.transitions * 9 - counts.types * 6)
        let footer = reader.bytes.dropFirst().prefix { $0 != UInt8(ascii: "\n") }
        rule = footer.isEmpty ? nil : try DaylightRule(parsing: String(decoding: footer, as: UTF8.self))
    }
}

private struct TimeZoneReader {
    struct Counts {
        var utcMarks = 0
        var standardMarks = 0
        var leapSeconds = 0
        var transitions = 0
        var types = 0
        var characters = 0

        func size(timeSize: Int) -> Int {
            transitions * (timeSize + 1) + types * 6 + characters + leapSeconds * (timeSize + 4)
                + standardMarks + utcMarks
        }
    }

    var bytes: ArraySlice<UInt8>

    mutating func take(_ count: Int) throws(TimeZoneError) -> ArraySlice<UInt8> {
        guard count >= 0, count <= bytes.count else { throw TimeZoneError() }
        defer { bytes = bytes.dropFirst(count) }
        return bytes.prefix(count)
    }

    mutating func skip(_ count: Int) throws(TimeZoneError) { _ = try take(count) }

    /// A signed big-endian number.
    mutating func number(_ size: Int) throws(TimeZoneError) -> Int64 {
        let bytes = try take(size)
        let isNegative = (bytes.first ?? 0) >= 0x80
        return bytes.reduce(isNegative ? -1 : 0) { $0 << 8 | Int64($1) }
    }

    mutating func header() throws(TimeZoneError) -> Counts {
        guard try Array(take(4)) == Array("TZif".utf8), let version = try take(1).first,
            version >= UInt8(ascii: "2")
        else { throw TimeZoneError() }
        try skip(15)
        var counts = Counts()
        counts.utcMarks = try count()
        counts.standardMarks = try count()
        counts.leapSeconds = try count()
        counts.transitions = try count()
        counts.types = try count()
        counts.characters = try count()
        return counts
    }

    private mutating func count() throws(TimeZoneError) -> Int {
        let count = Int(try number(4))
        guard (0...bytes.count).contains(count) else { throw TimeZoneError() }
        return count
    }
}
