/// Converts lists and watch events from protobuf to JSON with a few fields of each object.
///
/// A pod has some 3 KB, of which a picture of the cluster needs a tenth. The other fields are never decoded.
public struct PartialObjects: ~Copyable {
    private let names: FieldNames
    private var masks: [MessageType: FieldMask] = [:]
    private var transcoder = Transcoder()
    private var object = ByteWriter()

    private static let listMetadata = Schema.messageType("kubernetes.meta.v1.ListMeta")

    /// - Parameter names: Those of an object's fields, not of the list's.
    public init(_ names: FieldNames) { self.names = names }

    /// Converts the response to a list request.
    ///
    /// - Returns: `{"metadata":{...},"items":[...]}`
    /// - Throws: ``ProtobufError`` if the bytes are damaged, or no list of a known kind.
    public mutating func list(_ body: [UInt8]) throws(ProtobufError) -> [UInt8] {
        let envelope = try Envelope(body)
        guard let items = Schema.kind(envelope.apiVersion, envelope.kind)?.field("items"), let type = items.type else {
            throw ProtobufError(.noEnvelope, at: 0)
        }
        var writer = ByteWriter(capacity: body.count / 4)
        writer.append("{\"metadata\":")
        var hasItems = false
        try body.withCursor { (all) throws(ProtobufError) in
            var cursor = all.subrange(envelope.raw)
            while !cursor.isAtEnd {
                let tag = try cursor.tag()
                guard tag.number == 1 || tag.number == items.number else {
                    try cursor.skip(tag)
                    continue
                }
                let range = try cursor.delimited(tag)
                if tag.number == 1 {
                    // The metadata precedes the items, as in every list of a server.
                    try append(all.array(range), as: Self.listMetadata, withKind: false, &writer)
                    writer.append(",\"items\":[")
                } else {
                    if hasItems { writer.append(UInt8(ascii: ",")) }
                    hasItems = true
                    try append(all.subrange(range), type, &writer)
                }
            }
        }
        writer.append("]}")
        return writer.array()
    }

    /// Converts an event of a watch: a frame without its length.
    ///
    /// - Returns: `{"type":"ADDED","object":{...}}`
    /// - Throws: ``ProtobufError`` if the bytes are damaged, or the object is of no known kind.
    public mutating func event(_ frame: [UInt8]) throws(ProtobufError) -> [UInt8] {
        var writer = ByteWriter()
        let kind = try frame.withRawSpan { (span) throws(ProtobufError) in try ObjectCodec.text(at: [1], of: span) }
        writer.append("{\"type\":")
        writer.appendJSON(kind ?? "")
        writer.append(",\"object\":")
        try frame.withCursor { (all) throws(ProtobufError) in
            guard let raw = try all.message(of: 2), let object = try raw.message(of: 1) else {
                throw ProtobufError(.truncated, at: all.end)
            }
            let bytes = object.array(object.position..<object.end)
            let envelope = try Envelope(bytes)
            guard let type = Schema.kind(envelope.apiVersion, envelope.kind) else {
                throw ProtobufError(.noEnvelope, at: 0)
            }
            try bytes.withCursor { (all) throws(ProtobufError) in
                guard kind != WatchFrames.EventType.error.rawValue else {
                    return try append(all.array(envelope.raw), as: type, withKind: true, &writer)
                }
                try append(all.subrange(envelope.raw), type, &writer)
            }
        }
        writer.append("}")
        return writer.array()
    }

    /// Writes an object's fields as JSON.
    private mutating func append(
        _ cursor: ByteCursor, _ type: MessageType, _ writer: inout ByteWriter
    ) throws(ProtobufError) {
        let mask = masks[type] ?? FieldMask(names, of: type)
        masks[type] = mask
        object.removeAll()
        try object.append(cursor, mask)
        try append(object.array(), as: type, withKind: false, &writer)
    }

    private mutating func append(
        _ bytes: [UInt8], as type: MessageType, withKind: Bool, _ writer: inout ByteWriter
    ) throws(ProtobufError) {
        try bytes.withRawSpan { (span) throws(ProtobufError) in
            try transcoder.transcode(protobuf: span, as: type, withKind: withKind, into: &writer)
        }
    }
}
