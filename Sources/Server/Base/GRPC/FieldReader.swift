/// Reads the fields of a protobuf message in their order. For messages that are read once, without a schema.
public struct FieldReader: Sendable {
    public enum Value: Equatable, Sendable {
        case varint(UInt64)
        case fixed64(UInt64)
        case fixed32(UInt32)
        /// The position of a string, bytes or a message.
        case bytes(Range<Int>)
    }

    public struct Field: Equatable, Sendable {
        public var number: Int
        public var value: Value
    }

    /// Why bytes are not a message of the expected kind.
    public struct Failure: Error, Equatable, CustomStringConvertible {
        public let description: String

        public init(_ description: String) { self.description = description }
    }

    private let bytes: [UInt8]
    private var position: Int
    private let end: Int

    /// - Parameter range: The position of the message; nil for all bytes.
    public init(_ bytes: [UInt8], in range: Range<Int>? = nil) {
        let range = range ?? 0..<bytes.count
        precondition(range.upperBound <= bytes.count, "a message outside of its bytes")
        self.bytes = bytes
        (position, end) = (range.lowerBound, range.upperBound)
    }

    /// Returns the next field; nil at the end.
    public mutating func next() throws(Failure) -> Field? {
        guard position < end else { return nil }
        let tag = try varint()
        guard tag >> 3 > 0, tag >> 3 < 1 << 29 else { throw failure("field \(tag >> 3) is not allowed") }
        let value: Value
        switch tag & 7 {
        case 0: value = .varint(try varint())
        case 1: value = .fixed64(try fixed(8))
        case 2:
            let length = try varint()
            guard length <= UInt64(end - position) else { throw failure("unexpected end") }
            value = .bytes(position..<position + Int(length))
            position += Int(length)
        case 5: value = .fixed32(UInt32(truncatingIfNeeded: try fixed(4)))
        default: throw failure("wire type \(tag & 7) is not supported")
        }
        return Field(number: Int(tag >> 3), value: value)
    }

    private mutating func varint() throws(Failure) -> UInt64 {
        var value: UInt64 = 0
        for shift in stride(from: UInt64(0), to: 70, by: 7) {
            guard position < end else { throw failure("unexpected end") }
            let byte = bytes[position]
            position += 1
            if shift == 63, byte > 1 { break }
            value |= UInt64(byte & 0x7f) << shift
            if byte < 0x80 { return value }
        }
        throw failure("a number is longer than 64 bits")
    }

    private mutating func fixed(_ count: Int) throws(Failure) -> UInt64 {
        guard end - position >= count else { throw failure("unexpected end") }
        defer { position += count }
        return bytes[position..<position + count].reversed().reduce(0) { $0 << 8 | UInt64($1) }
    }

    private func failure(_ why: String) -> Failure {
        Failure("invalid protobuf at byte \(position): \(why)")
    }

    // MARK: Values

    public func text(_ field: Field) throws(Failure) -> String {
        let range = try range(field)
        guard let text = String(validating: bytes[range], as: UTF8.self) else {
            throw failure("field \(field.number) is not UTF-8")
        }
        return text
    }

    public func array(_ field: Field) throws(Failure) -> [UInt8] { Array(bytes[try range(field)]) }

    public func message(_ field: Field) throws(Failure) -> FieldReader {
        FieldReader(bytes, in: try range(field))
    }

    public func number(_ field: Field) throws(Failure) -> UInt64 {
        guard case .varint(let value) = field.value else { throw wrongType(field) }
        return value
    }

    public func flag(_ field: Field) throws(Failure) -> Bool { try number(field) != 0 }

    private func range(_ field: Field) throws(Failure) -> Range<Int> {
        guard case .bytes(let range) = field.value else { throw wrongType(field) }
        return range
    }

    private func wrongType(_ field: Field) -> Failure {
        failure("field \(field.number) has the wire type of another kind")
    }
}
