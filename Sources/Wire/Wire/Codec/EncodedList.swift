/// A list of a built-in kind in protobuf. Its items are decoded one by one, so that the limit of an object's size does
/// not apply to the list, and a damaged item does not hide the others.
public struct EncodedList: Sendable {
    public let apiVersion: String
    public let itemType: MessageType
    /// The position of the ListMeta.
    public private(set) var metadata: Range<Int> = 0..<0
    public private(set) var items: [Range<Int>] = []

    /// Returns nil if the envelope holds anything else.
    public init?(_ bytes: [UInt8]) throws(ProtobufError) {
        let envelope = try Envelope(bytes)
        guard envelope.kind.hasSuffix("List"),
            let field = Schema.kind(envelope.apiVersion, envelope.kind)?.field("items"),
            field.kind == .message, let type = field.type
        else { return nil }
        apiVersion = envelope.apiVersion
        itemType = type
        try bytes.withCursor { (whole) throws(ProtobufError) in
            var cursor: ByteCursor = whole.subrange(envelope.raw)
            while !cursor.isAtEnd {
                let tag = try cursor.tag()
                switch tag.number {
                case field.number: items.append(try cursor.delimited(tag))
                case ObjectMetaNumbers.metadata: metadata = try cursor.delimited(tag)
                default: try cursor.skip(tag)
                }
            }
        }
    }

    /// Returns an item in an envelope of its own.
    public func enveloped(_ item: Range<Int>, of bytes: [UInt8]) -> [UInt8] {
        var writer = ByteWriter()
        writer.appendEnvelope(apiVersion: apiVersion, kind: itemType.kind) { $0.append(Array(bytes[item])) }
        return writer.array()
    }
}
