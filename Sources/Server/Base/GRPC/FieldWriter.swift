/// Writes the fields of a protobuf message. Empty strings, zeros and false are omitted, as proto3 does.
public struct FieldWriter: Sendable {
    public private(set) var bytes: [UInt8] = []

    public init() {}

    public mutating func add(_ number: Int, _ value: UInt64) {
        guard value != 0 else { return }
        addVarint(UInt64(number) << 3)
        addVarint(value)
    }

    public mutating func add(_ number: Int, _ flag: Bool) { add(number, flag ? 1 : 0) }

    public mutating func add(_ number: Int, _ text: String) {
        guard !text.isEmpty else { return }
        addHead(number, count: text.utf8.count)
        bytes += text.utf8
    }

    public mutating func add(_ number: Int, _ value: [UInt8]) {
        if !value.isEmpty { addElement(number, value) }
    }

    /// Adds an element of a repeated field, or a message, which may be empty.
    public mutating func addElement(_ number: Int, _ value: [UInt8]) {
        addHead(number, count: value.count)
        bytes += value
    }

    /// Adds fields that are encoded already.
    public mutating func add(encoded fields: RawSpan) { unsafe fields.withUnsafeBytes { unsafe bytes += $0 } }

    public mutating func reserveCapacity(_ count: Int) { bytes.reserveCapacity(count) }

    /// Adds a message that `write` writes.
    public mutating func addMessage(_ number: Int, _ write: (inout FieldWriter) -> Void) {
        var inner = FieldWriter()
        write(&inner)
        addElement(number, inner.bytes)
    }

    private mutating func addHead(_ number: Int, count: Int) {
        addVarint(UInt64(number) << 3 | 2)
        addVarint(UInt64(count))
    }

    private mutating func addVarint(_ value: UInt64) {
        var rest = value
        while rest >= 0x80 {
            bytes.append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        bytes.append(UInt8(truncatingIfNeeded: rest))
    }
}
