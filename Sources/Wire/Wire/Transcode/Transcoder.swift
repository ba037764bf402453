/// Converts stored protobuf bytes to JSON without building a tree. Every read in JSON uses it.
///
/// For bytes that ``ObjectCodec`` wrote, the JSON is the same as that of the tree. Other bytes never trap: damaged
/// bytes throw, and valid bytes that are not canonical (a message that occurs twice, an unsorted map) are converted
/// through the tree.
///
/// Makes two passes over each message: one records the offsets of its fields, the other writes them in JSON's order,
/// which differs from the order of numbers. The offsets are kept on one stack that is allocated once.
public struct Transcoder: ~Copyable {
    let plan = TranscodePlan.shared
    /// For each field of each enclosing message that is present: the offset of its first tag and, in the upper half,
    /// that of its last tag.
    private var extents = FieldExtentStack()
    var isCanonical = true

    public init() {}

    /// Writes an object as JSON.
    ///
    /// - Parameters:
    ///   - resourceVersion: Written as metadata.resourceVersion; stored bytes have none.
    ///   - withKind: Whether kind and apiVersion come first; items of lists do without, except
    ///     those of custom kinds.
    /// - Throws: ``ProtobufError`` if the bytes are damaged; the output is then invalid.
    /// - Complexity: O(*n*); about 3 us for a pod of 1.2 KB.
    public mutating func transcode(
        protobuf bytes: RawSpan, as type: MessageType, resourceVersion: Int64? = nil,
        withKind: Bool = true, into writer: inout ByteWriter
    ) throws(ProtobufError) {
        let start = writer.count
        isCanonical = true
        extents.removeAll()
        if type.isCustom {
            try transcode(custom: bytes, type, resourceVersion, &writer)
        } else {
            try transcode(builtIn: bytes, type, resourceVersion, withKind, &writer)
        }
        guard !isCanonical else { return }
        writer.truncate(to: start)
        try transcodeByTree(bytes, type, resourceVersion, withKind, &writer)
    }

    private mutating func transcode(
        builtIn bytes: RawSpan, _ type: MessageType, _ resourceVersion: Int64?, _ withKind: Bool,
        _ writer: inout ByteWriter
    ) throws(ProtobufError) {
        let message = plan.messages[type.index]
        try bytes.withCursor { (cursor) throws(ProtobufError) in
            let opening = withKind ? message.opening : FixedBytes("{")
            writer.append(opening)
            var isFirst = opening.count == 1
            let versioned: Versioned =
                if let resourceVersion, type.hasObjectMeta {
                    .object(resourceVersion)
                } else {
                    .no
                }
            try fields(cursor, message, 0, versioned, &isFirst, &writer)
            writer.append(UInt8(ascii: "}"))
        }
    }

    private func transcodeByTree(
        _ bytes: RawSpan, _ type: MessageType, _ resourceVersion: Int64?, _ withKind: Bool,
        _ writer: inout ByteWriter
    ) throws(ProtobufError) {
        var object = try ProtobufDecoder.decode(bytes, as: type)
        if let resourceVersion { object.setResourceVersion(resourceVersion) }
        if withKind || type.isCustom {
            JSONWriter.write(object: object, into: &writer)
        } else {
            JSONWriter.write(.message(object), into: &writer)
        }
    }
}

/// Where the resourceVersion is written, which stored bytes do not contain.
enum Versioned {
    case no
    /// An object, whose field 1 is its metadata.
    case object(Int64)
    /// The metadata, whose field 6 it is.
    case metadata(Int64)

    @inline(__always)
    func within(_ field: TranscodePlan.Field) -> Versioned {
        if case .object(let version) = self, field.number == ObjectMetaNumbers.metadata {
            return .metadata(version)
        }
        return .no
    }

    /// Whether an absent field is written to hold the resourceVersion.
    @inline(__always)
    func needs(_ field: TranscodePlan.Field) -> Bool {
        switch self {
        case .no: false
        case .object: field.number == ObjectMetaNumbers.metadata
        case .metadata: field.number == ObjectMetaNumbers.resourceVersion
        }
    }
}

/// Messages.
extension Transcoder {
    /// Writes the fields of the message that `bytes` are.
    mutating func fields(
        _ bytes: ByteCursor, _ message: TranscodePlan.Message, _ depth: Int, _ version: Versioned,
        _ isFirst: inout Bool, _ writer: inout ByteWriter
    ) throws(ProtobufError) {
        guard depth < InputLimits.depthMax else { throw ProtobufError(.tooDeep, at: bytes.position) }
        let base = extents.push(Int(message.fieldCount))
        defer { extents.pop(Int(message.fieldCount)) }
        let present = try recordExtents(bytes, message, base)
        var places = present | message.written
        if case .no = version {} else { places = ~0 >> UInt64(64 - message.fieldCount) }
        while places != 0 {
            let place = places.trailingZeroBitCount
            places &= places - 1
            let extent = present >> UInt64(place) & 1 == 1 ? extents[base + place] : nil
            let field = plan.fields[Int(message.firstField) + place]
            if field.isInline {
                try inlined(bytes, extent, field, depth, &isFirst, &writer)
            } else if extent != nil || field.isAlwaysWritten || version.needs(field) {
                if !isFirst { writer.append(UInt8(ascii: ",")) }
                isFirst = false
                writer.append(field.key)
                if case .metadata(let number) = version, version.needs(field) {
                    writer.append(quoted: number)
                } else {
                    try value(bytes, extent, field, depth, version.within(field), &writer)
                }
            }
        }
    }

    /// Records the offsets of the fields, and returns the set of their positions in JSON's order.
    @inline(__always)
    private mutating func recordExtents(_ bytes: ByteCursor, _ message: TranscodePlan.Message, _ base: Int)
        throws(ProtobufError) -> UInt64
    {
        var present: UInt64 = 0
        var cursor = bytes
        while !cursor.isAtEnd {
            let start = cursor.position
            let tag = try cursor.tag()
            if tag.wireType == WireType.lengthDelimited {
                _ = try cursor.delimited()
            } else {
                try cursor.skip(tag)
            }
            guard tag.number <= Int(message.numberMax) else { continue }
            let place = Int(plan.positions[Int(message.firstPosition) + tag.number])
            guard place < Int(message.fieldCount) else { continue }
            let bit: UInt64 = 1 << UInt64(place)
            let first = present & bit == 0 ? start : extents[base + place].first
            extents[base + place] = FieldExtent(first: first, last: start)
            present |= bit
        }
        return present
    }

    private mutating func inlined(
        _ bytes: ByteCursor, _ extent: FieldExtent?, _ field: TranscodePlan.Field, _ depth: Int,
        _ isFirst: inout Bool, _ writer: inout ByteWriter
    ) throws(ProtobufError) {
        var inner = bytes.subrange(bytes.end..<bytes.end)
        if let extent {
            var cursor = at(extent, bytes)
            inner = bytes.subrange(try cursor.delimited(try cursor.tag()))
        }
        try fields(inner, plan.messages[Int(field.message)], depth + 1, .no, &isFirst, &writer)
    }

    /// A cursor at the only tag of a field that is there.
    @inline(__always)
    private mutating func at(_ extent: FieldExtent, _ bytes: ByteCursor) -> ByteCursor {
        if extent.first != extent.last { isCanonical = false }
        return bytes.subrange(extent.first..<bytes.end)
    }

    mutating func value(
        _ bytes: ByteCursor, _ extent: FieldExtent?, _ field: TranscodePlan.Field, _ depth: Int,
        _ version: Versioned, _ writer: inout ByteWriter
    ) throws(ProtobufError) {
        guard let extent else { return try empty(bytes, field, depth, version, &writer) }
        if field.isList {
            try list(bytes, extent, field, depth, &writer)
        } else if field.isMap {
            try map(bytes, extent, field, depth, &writer)
        } else {
            var cursor = at(extent, bytes)
            let tag = try cursor.tag()
            try element(&cursor, tag, field, depth, version, &writer)
        }
    }

    /// Writes an absent field that JSON always has.
    private mutating func empty(
        _ bytes: ByteCursor, _ field: TranscodePlan.Field, _ depth: Int, _ version: Versioned,
        _ writer: inout ByteWriter
    ) throws(ProtobufError) {
        if field.isObjects { return writer.append("[]") }
        if field.isList || field.isMap || field.isNullWhereAbsent { return writer.append("null") }
        switch field.kind {
        case .string: writer.append("\"\"")
        case .bool: writer.append("false")
        case .int32, .int64, .double, .intOrString: writer.append("0")
        case .bytes, .raw, .time, .microTime, .items: writer.append("null")
        case .quantity: writer.append("\"0\"")
        case .duration: writer.append("\"0s\"")
        case .message:
            let none = bytes.subrange(bytes.end..<bytes.end)
            try message(none, field, depth, version, &writer)
        case .content: break  // only in custom kinds, which are handled separately
        }
    }
}
