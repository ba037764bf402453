/// The values that are cut out of a ``Skeleton``, or put into a ``Template``.
public struct Variables: Sendable {
    struct Entry: Sendable {
        let kind: VariableKind
        let range: Range<Int>
    }

    private(set) var bytes: [UInt8] = []
    private(set) var entries: [Entry] = []

    init() {
        bytes.reserveCapacity(1024)
        entries.reserveCapacity(32)
    }

    public var count: Int { entries.count }

    /// Returns the index of a value, which is added unless the kind has it already.
    mutating func index(of value: ByteCursor, _ kind: VariableKind) -> Int {
        let range: Range<Int> = value.position..<value.end
        let known: Int? = bytes.withCursor { [entries] bytes in
            entries.firstIndex { $0.kind == kind && bytes.equals($0.range, value, range) }
        }
        if let known { return known }
        append(value, kind)
        return entries.count - 1
    }

    private mutating func append(_ value: ByteCursor, _ kind: VariableKind) {
        entries.append(Entry(kind: kind, range: bytes.count..<bytes.count + value.remaining))
        unsafe bytes.append(contentsOf: value.buffer(value.position..<value.end))
    }

    /// Adds a text that the server has made.
    public mutating func append(_ text: String, _ kind: VariableKind) {
        text.withBytes { append($0.cursor, kind) }
    }

    /// Traps if the variable is no time.
    public func time(_ index: Int) -> Timestamp {
        guard let time = bytes.withCursor({ $0.subrange(entries[index].range).time() }) else {
            preconditionFailure("a variable is no time")
        }
        return time
    }

    /// Returns variables of the same kinds with values that are easy to find in a result.
    public func markers(seed: UInt64) -> Variables {
        var markers: Variables = Variables()
        for (index, entry) in entries.enumerated() {
            guard entry.kind == .time else {
                markers.append(entry.kind.marker(index, seed: seed), entry.kind)
                continue
            }
            let seconds: Int64 = 1_000_000_000 + Int64(seed % 100_000_000) + Int64(index)
            Timestamp(seconds: seconds, nanoseconds: 0).withMessage { markers.append($0, .time) }
        }
        return markers
    }

    /// Returns a text that is easy to find in a result, for a variable that will be appended.
    public func nextMarker(_ kind: VariableKind, seed: UInt64) -> String { kind.marker(count, seed: seed) }

    /// Appends a value as it stands in protobuf, or between the quotes in JSON.
    func write(_ index: Int, asJSON: Bool, to writer: inout ByteWriter) {
        let entry: Entry = entries[index]
        if asJSON, entry.kind == .time { return writer.append(time: time(index), micro: false) }
        bytes.withCursor { bytes in
            if asJSON, !entry.kind.isPlain {
                writer.appendUnquotedJSON(bytes, entry.range)
            } else {
                writer.append(bytes, entry.range)
            }
        }
    }
}

extension Timestamp {
    /// Calls `body` with the canonical protobuf message of the time.
    func withMessage<Result>(_ body: (ByteCursor) -> Result) -> Result {
        var writer: ByteWriter = ByteWriter(capacity: 32)
        writer.appendField(1, varint: UInt64(bitPattern: seconds))
        writer.appendField(2, varint: UInt64(nanoseconds))
        return writer.withBytes { $0.withCursor(body) }
    }
}

extension ByteCursor {
    /// The time in a message that has exactly the bytes that this program writes; nil for others, and before 1970.
    func time() -> Timestamp? {
        var cursor: ByteCursor = self
        do throws(ProtobufError) {
            guard try cursor.varint() == 1 << 3 else { return nil }
            let seconds: UInt64 = try cursor.varint()
            guard try cursor.varint() == 2 << 3 else { return nil }
            let nanoseconds: UInt64 = try cursor.varint()
            guard remaining == 2 + varintSize(seconds) + varintSize(nanoseconds), cursor.isAtEnd,
                seconds <= Timestamp.secondsRange.upperBound, nanoseconds < 1_000_000_000
            else { return nil }
            return Timestamp(seconds: Int64(seconds), nanoseconds: Int32(nanoseconds))
        } catch { return nil }
    }
}
