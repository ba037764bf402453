extension ObjectCodec {
    /// A smaller object fits into a request even if JSON escapes all its text.
    public static let surelySentBytesMax: Int = InputLimits.objectBytesMax / 7
    /// Room in a request for the resourceVersion, a deletion timestamp and protobuf's envelope.
    private static let spareBytes: Int = 256
    /// Room in a document for a list or a review around the object.
    private static let spareLevels: Int = 8

    /// Checks that every version of this program can read an object's stored bytes, and that a client can send them back.
    ///
    /// - Parameter keepsSpec: Whether the object replaces one with the same spec, whose depth has been checked.
    public static func checkRoundTrip(
        _ bytes: [UInt8], as type: MessageType, keepsSpec: Bool = false
    ) throws(ProtobufError) {
        let isCanonical: Bool = bytes.withCursor { CanonicalForm.has($0, type) }
        var object: Message = try bytes.withRawSpan { (span) throws(ProtobufError) in
            if isCanonical { return Message(bytes, EncodedPart(type.index, 0..<bytes.count)) }
            return try ProtobufDecoder.decode(span, 0..<bytes.count, as: type, depthMax: InputLimits.depthMax).message
        }
        var sentBytes: Int = bytes.count
        // The schemas of other kinds limit their depth, and their clients can use protobuf.
        if type.isCustom || type.group == "apiextensions.k8s.io" {
            if keepsSpec, !type.isCustom { object["spec"] = nil }
            let json: [UInt8] = encode(object, .json)
            guard !json.withCursor({ $0.nests(deeperThan: InputLimits.documentDepthMax - spareLevels) }),
                !Value.map(object.content).json.withCursor({ $0.nests(deeperThan: InputLimits.depthMax) })
            else { throw ProtobufError(.tooDeep, at: 0) }
            if type.isCustom { sentBytes = json.count }
        }
        guard sentBytes + spareBytes <= InputLimits.objectBytesMax else { throw ProtobufError(.tooBig, at: sentBytes) }
    }
}

extension ByteCursor {
    /// Whether JSON has more levels of lists and maps than a limit.
    func nests(deeperThan limit: Int) -> Bool {
        let bytes = unsafe buffer(position..<end)
        // `[` and `{` differ in one bit, and so do `]` and `}`. Counting them is much faster than following the strings.
        // Empty maps, which are most of managed fields, add one level between them.
        var opened: UInt32 = 1
        for index in 0..<max(0, bytes.count - 1) {
            let isOpening: UInt32 = unsafe bytes[index] | 0x20 == UInt8(ascii: "{") ? 1 : 0
            opened &+= unsafe bytes[index &+ 1] == UInt8(ascii: "}") ? 0 : isOpening
        }
        guard opened > limit else { return false }
        var depth = 0
        var index = 0
        while index < bytes.count {
            let byte = unsafe bytes[index]
            index &+= 1
            if byte == UInt8(ascii: "\"") {
                while index < bytes.count, unsafe bytes[index] != byte {
                    index &+= unsafe bytes[index] == UInt8(ascii: "\\") ? 2 : 1
                }
                index &+= 1
            } else if byte | 0x20 == UInt8(ascii: "{") {
                depth &+= 1
                if depth > limit { return true }
            } else if byte | 0x20 == UInt8(ascii: "}") {
                depth &-= 1
            }
        }
        return false
    }
}
