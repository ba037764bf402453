/// A map of quantities in the bytes of a message. Single values are read and replaced without decoding the others.
public struct EncodedQuantities {
    private struct Entry {
        /// With its tag and length.
        let field: Range<Int>
        let key: Range<Int>
        let value: Range<Int>
    }

    private let bytes: [UInt8]
    private let number: Int
    /// In the order of their keys.
    private var entries: [Entry] = []

    /// - Parameter number: The map's field in the message.
    public init(_ number: Int, in bytes: [UInt8]) throws(ProtobufError) {
        self.bytes = bytes
        self.number = number
        entries.reserveCapacity(16)
        try bytes.withCursor { (message) throws(ProtobufError) in
            var cursor: ByteCursor = message
            while !cursor.isAtEnd {
                let start: Int = cursor.position
                let tag: Tag = try cursor.tag()
                guard tag.number == number else {
                    try cursor.skip(tag)
                    continue
                }
                let (key, value) = try message.subrange(try cursor.delimited(tag)).mapEntry()
                entries.append(Entry(field: start..<cursor.position, key: key, value: value))
            }
            entries.sort { message.precedes($0.key, $1.key) }
        }
    }

    public var indices: Range<Int> { entries.indices }

    public func key(at index: Int) -> String { bytes.withCursor { $0.repairedString(entries[index].key) } }

    public func value(at index: Int) throws(ProtobufError) -> (amount: Quantity.Amount, format: Quantity.Format) {
        try bytes.withCursor { (message) throws(ProtobufError) in
            guard let text = try message.subrange(entries[index].value).message(of: 1), !text.isAtEnd else {
                return (.zero, .decimalSI)
            }
            do throws(QuantityError) {
                let parsed = try ParsedQuantity(TextBytes(cursor: text))
                return (parsed.amount, parsed.format)
            } catch { throw ProtobufError(.invalidQuantity, at: text.position) }
        }
    }

    /// Returns the index of the key that another map has at `index`; nil if this map lacks it.
    public func index(ofKeyAt index: Int, in other: EncodedQuantities) -> Int? {
        bytes.withCursor { message in
            other.bytes.withCursor { others in
                let key = TextBytes(cursor: others.subrange(other.entries[index].key))
                var rest: Range<Int> = indices
                while !rest.isEmpty {
                    let middle: Int = rest.lowerBound + rest.count / 2
                    if message.equals(entries[middle].key, others, key.indices) { return middle }
                    let isBefore = key.lexicographicallyPrecedes(
                        TextBytes(cursor: message.subrange(entries[middle].key)))
                    rest = isBefore ? rest.lowerBound..<middle : middle + 1..<rest.upperBound
                }
                return nil
            }
        }
    }

    /// Returns the bytes of the message with other values at some indices.
    public func replacing(_ values: [Int: Quantity]) -> [UInt8] {
        var writer = ByteWriter(capacity: bytes.count + 64)
        bytes.withCursor { message in
            var copied: Int = 0
            for (index, value) in values.sorted(by: {
                entries[$0.key].field.lowerBound < entries[$1.key].field.lowerBound
            }) {
                writer.append(message, copied..<entries[index].field.lowerBound)
                copied = entries[index].field.upperBound
                let entry: Int = writer.beginField(number)
                let key: Int = writer.beginField(1)
                writer.append(message, entries[index].key)
                writer.endField(key)
                let quantity: Int = writer.beginField(2)
                writer.appendField(1, value.text)
                writer.endField(quantity)
                writer.endField(entry)
            }
            writer.append(message, copied..<message.end)
        }
        return writer.array()
    }
}
