import Glibc

/// Header fields in order, with names in lower case, in one block of bytes.
///
/// Two allocations hold any number of fields. Control characters become spaces when a field is added, so a
/// value cannot start another field.
public struct HTTPHeaders: Sendable {
    /// Position of a field in `bytes`: the name, followed by the value.
    struct Field: Sendable {
        var start: UInt32
        var nameCount: UInt32
        var valueCount: UInt32

        var range: Range<Int> { Int(start)..<Int(start) + Int(nameCount) + Int(valueCount) }
        fileprivate var size: Int { Int(nameCount) + Int(valueCount) + HTTPHeaders.fieldOverhead }
    }

    private(set) var bytes: [UInt8] = []
    private(set) var fields: [Field] = []

    public init() {}

    /// The number of fields.
    public var count: Int { fields.count }

    /// Bytes of all names and values together.
    public var bytesTotal: Int { bytes.count }

    /// Reserves capacity for `fieldCount` fields with `bytesTotal` bytes of names and values.
    public mutating func reserve(fieldCount: Int, bytesTotal: Int) {
        fields.reserveCapacity(fieldCount)
        bytes.reserveCapacity(bytesTotal)
    }

    /// Appends a field. Fields with the same name keep their order.
    public mutating func add(_ name: String, _ value: String) {
        var (name, value) = (name, value)
        // Literals and nearly all other strings are UTF-8 already, so this copies nothing.
        name.withUTF8 { name in
            value.withUTF8 { unsafe append(name: name.span, value: $0.span) }
        }
    }

    /// Replaces every field of this name by one.
    public mutating func set(_ name: String, _ value: String) {
        remove(name)
        add(name, value)
    }

    /// Removes every field of this name.
    public mutating func remove(_ name: String) {
        fields = fields.filter { !matches($0, name) }
    }

    /// Makes one field of all with this name, whose values `separator` divides.
    mutating func join(_ name: String, by separator: String) {
        let values = values(name)
        if values.count > 1 { set(name, values.joined(separator: separator)) }
    }

    /// The value of the first field of this name. Case of the name is ignored.
    ///
    /// - Complexity: O(*n*) in fields; allocates only for a value of more than 15 bytes.
    public subscript(name: String) -> String? {
        guard let field = fields.first(where: { matches($0, name) }) else { return nil }
        return value(of: field)
    }

    /// The values of all fields of this name, in order.
    public func values(_ name: String) -> [String] {
        var values: [String] = []
        for field in fields where matches(field, name) { values.append(value(of: field)) }
        return values
    }

    /// The same with commas between them.
    public func joined(_ name: String) -> String {
        var joined: String?
        for field in fields where matches(field, name) {
            joined = joined.map { "\($0),\(value(of: field))" } ?? value(of: field)
        }
        return joined ?? ""
    }

    /// The fields whose names begin with `prefix`, which is in lower case, in order.
    public func fields(prefix: String) -> [(name: String, value: String)] {
        var found: [(name: String, value: String)] = []
        for field in fields where field.nameCount >= prefix.utf8.count && nameBytes(field).starts(with: prefix.utf8) {
            found.append((String(decoding: nameBytes(field), as: UTF8.self), value(of: field)))
        }
        return found
    }

    /// Whether there is a field with this name.
    public func contains(_ name: String) -> Bool {
        fields.contains { matches($0, name) }
    }

    /// Whether one of the comma-separated elements of the fields called `name` is `token`.
    public func hasToken(_ name: String, _ token: String) -> Bool {
        values(name).contains { value in
            value.utf8.split(separator: UInt8(ascii: ",")).contains { element in
                equalsIgnoringCase(trimmed(element), token.utf8)
            }
        }
    }

    /// Removes fields until names and values have at most `bytesMax` bytes, with ``fieldOverhead`` added for
    /// each. Removes warnings first, starting with the last one, then the largest fields.
    mutating func shorten(to bytesMax: Int) {
        var count = fields.reduce(0) { $0 + $1.size }
        while count > bytesMax {
            let dropped =
                fields.lastIndex { matches($0, "warning") }
                ?? fields.indices.max { fields[$0].size < fields[$1].size }
            guard let dropped else { return }
            count -= fields.remove(at: dropped).size
        }
    }

    /// Bytes that each field counts in addition to its name and value (RFC 9113, 6.5.2).
    static let fieldOverhead = 32

    // MARK: Bytes

    mutating func append(name: Span<UInt8>, value: Span<UInt8>) {
        let start = bytes.count
        unsafe name.withUnsafeBufferPointer { unsafe bytes.append(contentsOf: $0) }
        unsafe value.withUnsafeBufferPointer { unsafe bytes.append(contentsOf: $0) }
        if has(name, { marks($0, from: UInt8(ascii: "A"), through: UInt8(ascii: "Z")) }) {
            for index in name.indices { bytes[start + index] = lowercased(name[index]) }
        }
        if has(value, { marks($0, from: 0, through: 0x1f) | marks($0, from: 0x7f, through: 0x7f) }) {
            for index in value.indices where !isFieldByte(value[index]) {
                bytes[start + name.count + index] = UInt8(ascii: " ")
            }
        }
        fields.append(
            Field(
                start: UInt32(truncatingIfNeeded: start),
                nameCount: UInt32(truncatingIfNeeded: name.count),
                valueCount: UInt32(truncatingIfNeeded: value.count)))
    }

    func nameBytes(_ field: Field) -> ArraySlice<UInt8> {
        bytes[Int(field.start)..<Int(field.start + field.nameCount)]
    }

    func valueBytes(_ field: Field) -> ArraySlice<UInt8> {
        let start = Int(field.start + field.nameCount)
        return bytes[start..<start + Int(field.valueCount)]
    }

    func value(of field: Field) -> String {
        String(decoding: valueBytes(field), as: UTF8.self)
    }

    private func matches(_ field: Field, _ name: String) -> Bool {
        guard Int(field.nameCount) == name.utf8.count else { return false }
        var index = Int(field.start)
        for byte in name.utf8 {
            guard bytes[index] == lowercased(byte) else { return false }
            index += 1
        }
        return true
    }
}

extension HTTPHeaders: ExpressibleByDictionaryLiteral {
    public init(dictionaryLiteral elements: (String, String)...) {
        for (name, value) in elements { add(name, value) }
    }
}

extension HTTPHeaders: Sequence {
    /// The fields in order.
    public func makeIterator() -> AnyIterator<(name: String, value: String)> {
        var index = 0
        return AnyIterator {
            guard index < fields.count else { return nil }
            defer { index += 1 }
            let field = fields[index]
            return (String(decoding: nameBytes(field), as: UTF8.self), value(of: field))
        }
    }
}

/// Whether `mark`, which gets eight bytes at a time, sets the highest bit of one. Short texts are padded with spaces.
@inline(__always)
private func has(_ bytes: Span<UInt8>, _ mark: (UInt64) -> UInt64) -> Bool {
    let raw: RawSpan = unsafe bytes.bytes
    var last: UInt64 = 0x2020_2020_2020_2020
    var found: UInt64 = 0
    if bytes.count < 8 {
        for index in bytes.indices { last = last << 8 | UInt64(bytes[index]) }
    } else {
        last = unsafe raw.unsafeLoadUnaligned(fromByteOffset: bytes.count - 8, as: UInt64.self)
        var offset: Int = 0
        while offset < bytes.count - 8 {
            found |= mark(unsafe raw.unsafeLoadUnaligned(fromUncheckedByteOffset: offset, as: UInt64.self))
            offset &+= 8
        }
    }
    return (found | mark(last)) & 0x8080_8080_8080_8080 != 0
}

/// The highest bit of each byte of the result says whether that byte of `word` is within bounds below 128.
@inline(__always)
private func marks(_ word: UInt64, from low: UInt8, through high: UInt8) -> UInt64 {
    let ones: UInt64 = 0x0101_0101_0101_0101
    let small: UInt64 = word & (ones &* 0x7f)
    return (small &+ ones &* UInt64(0x80 - low)) & ~(small &+ ones &* UInt64(0x7f - high)) & ~word
}

func haveSameBytes(_ one: Span<UInt8>, _ other: Span<UInt8>) -> Bool {
    guard one.count == other.count else { return false }
    return unsafe one.withUnsafeBytes { one in
        unsafe other.withUnsafeBytes { other in
            guard let first = one.baseAddress, let second = other.baseAddress else { return true }
            return unsafe memcmp(first, second, one.count) == 0
        }
    }
}

@inline(__always)
func lowercased(_ byte: UInt8) -> UInt8 {
    byte &- 65 < 26 ? byte | 0x20 : byte
}

/// Whether `byte` is valid in a field's value: visible characters, space, tab and bytes over 127.
@inline(__always)
func isFieldByte(_ byte: UInt8) -> Bool {
    byte >= 0x20 ? byte != 0x7f : byte == 0x09
}

/// Returns `bytes` without leading and trailing spaces and tabs.
func trimmed<Bytes: BidirectionalCollection<UInt8>>(_ bytes: Bytes) -> Bytes.SubSequence {
    var rest = bytes[...]
    while let first = rest.first, first == 0x20 || first == 0x09 { rest.removeFirst() }
    while let last = rest.last, last == 0x20 || last == 0x09 { rest.removeLast() }
    return rest
}

func equalsIgnoringCase(_ left: some Collection<UInt8>, _ right: some Collection<UInt8>) -> Bool {
    left.count == right.count && zip(left, right).allSatisfy { lowercased($0) == lowercased($1) }
}
