/// An object that was decoded from a body.
public struct DecodedObject: Sendable {
    public var object: Message
    /// From the body, or the default.
    public var apiVersion: String
    public var kind: String
    /// Errors of strict validation, in order.
    public var issues: [DecodingIssue]
    /// Whether a JSON or YAML body has its own kind and apiVersion.
    public var names: (kind: Bool, apiVersion: Bool) = (true, true)
    public var details: SentDetails = SentDetails()
    /// The first field of a protobuf body with a string that is not UTF-8, such as `spec.containers.args`. The object's
    /// JSON has U+FFFD for each invalid byte.
    public var replacedField: String?
}

/// Why a body is not an object.
public enum DecodeError: Error, Equatable {
    /// Neither the body nor the default has a version and kind.
    case unrecognized(String)
    /// The kind does not exist: Kubernetes' "no kind is registered".
    case unknownKind(apiVersion: String, kind: String)
    /// The kind exists, but the object is malformed.
    case malformed(String, apiVersion: String, kind: String)
    /// More bytes than the limit, which is ``InputLimits/objectBytesMax`` unless the caller allows more.
    case tooBig
}

/// Decodes and encodes objects in any of the three encodings.
public enum ObjectCodec {
    /// Reads an object of any kind.
    ///
    /// - Parameters:
    ///   - defaultType: Replaces a missing apiVersion or kind.
    ///   - apiVersion: The apiVersion of the default, for kinds that belong to every group.
    ///   - bytesMax: The size of `body`. YAML never has more than ``InputLimits/objectBytesMax``.
    public static func decode(
        _ body: RawSpan, _ mediaType: MediaType, default defaultType: MessageType? = nil,
        apiVersion: String? = nil, bytesMax: Int = InputLimits.objectBytesMax
    ) throws(DecodeError) -> DecodedObject {
        guard body.byteCount <= bytesMax else { throw .tooBig }
        let expected = Expected(type: defaultType, apiVersion: apiVersion)
        switch mediaType {
        case .json: return try decodeJSON(body, expected, bytesMax)
        case .yaml: return try decodeYAML(body, expected)
        case .protobuf: return try decodeProtobuf(body, expected)
        }
    }

    public static func decode(
        _ body: [UInt8], _ mediaType: MediaType, default defaultType: MessageType? = nil,
        apiVersion: String? = nil, bytesMax: Int = InputLimits.objectBytesMax
    ) throws(DecodeError) -> DecodedObject {
        try body.withRawSpan { (span) throws(DecodeError) in
            try decode(span, mediaType, default: defaultType, apiVersion: apiVersion, bytesMax: bytesMax)
        }
    }

    /// Writes an object with its kind and apiVersion. JSON has no line end at the end, YAML has.
    ///
    /// - Parameters:
    ///   - isPretty: JSON on many lines.
    ///   - addsKinds: Whether claim templates include their kind, which a server adds to stored objects.
    public static func encode(
        _ object: Message, _ mediaType: MediaType, apiVersion: String? = nil,
        isPretty: Bool = false, addsKinds: Bool = true, into writer: inout ByteWriter
    ) {
        switch mediaType {
        case .protobuf:
            let isKind = object.type.isKind
            let version = isKind ? apiVersion ?? object.type.clientAPIVersion : ""
            writer.appendEnvelope(apiVersion: version, kind: isKind ? object.type.kind : "") {
                ProtobufEncoder.encode(object, into: &$0)
            }
        case .json where addsKinds && !isPretty:
            JSONWriter.write(object: object, apiVersion: apiVersion, into: &writer)
        case .json, .yaml:
            var json = ByteWriter()
            json.addsKinds = addsKinds
            JSONWriter.write(object: object, apiVersion: apiVersion, into: &json)
            json.withBytes {
                switch mediaType {
                case .yaml: writeYAML(of: $0, into: &writer)
                case _ where isPretty: writer.append(indented: $0)
                default: writer.append($0)
                }
            }
        }
    }

    public static func encode(
        _ object: Message, _ mediaType: MediaType, apiVersion: String? = nil,
        isPretty: Bool = false, addsKinds: Bool = true
    ) -> [UInt8] {
        var writer = ByteWriter()
        encode(
            object, mediaType, apiVersion: apiVersion, isPretty: isPretty,
            addsKinds: addsKinds, into: &writer)
        return writer.array()
    }
}

/// The stored form: an object's bytes without an envelope.
extension ObjectCodec {
    /// Reads a message's plain protobuf bytes.
    public static func message(_ bytes: RawSpan, as type: MessageType) throws(ProtobufError)
        -> Message
    {
        try ProtobufDecoder.decode(bytes, as: type)
    }

    public static func message(_ bytes: [UInt8], as type: MessageType) throws(ProtobufError)
        -> Message
    {
        try ProtobufDecoder.decode(bytes, as: type)
    }

    /// Throws what ``message(_:as:)`` would, but makes no message of valid bytes.
    ///
    /// - Returns: Whether they are canonical: exactly what this program writes for a built-in kind.
    @discardableResult
    public static func check(_ bytes: RawSpan, as type: MessageType) throws(ProtobufError) -> Bool {
        if bytes.withCursor({ CanonicalForm.has($0, type) }) { return bytes.byteCount <= InputLimits.objectBytesMax }
        // With an array, a custom object's metadata and maps are only checked.
        _ = try ProtobufDecoder.decode(bytes.withCursor { $0.array(0..<$0.end) }, as: type)
        return false
    }

    /// Like ``message(_:as:)``, but skips the fields that hold messages of a type. Saves time for callers that read
    /// only the other fields.
    public static func message(
        _ bytes: [UInt8], as type: MessageType, omitting omitted: MessageType
    ) throws(ProtobufError) -> Message {
        try bytes.withRawSpan { (span) throws(ProtobufError) in
            try ProtobufDecoder.decode(span, as: type, omitting: omitted)
        }
    }

    /// Reads an object from its stored bytes and sets its resourceVersion, which they need not have.
    ///
    /// - Complexity: O(*n*), which copies and checks the bytes. Fields are decoded when they are read.
    public static func storedObject(
        _ bytes: [UInt8], as type: MessageType, resourceVersion: Int64
    ) throws(ProtobufError) -> Message {
        var writer = ByteWriter(capacity: bytes.count + 32)
        do throws(ProtobufError) {
            try bytes.withRawSpan { (span) throws(ProtobufError) in
                try writer.appendObject(span, resourceVersion: resourceVersion)
            }
            var object = try ProtobufDecoder.decode(writer.array(), as: type)
            if object.resourceVersion != "\(resourceVersion)" { object.setResourceVersion(resourceVersion) }
            return object
        } catch {
            _ = try message(bytes, as: type)  // throws with the offset in the stored bytes
            throw error
        }
    }

    /// Writes a message's plain protobuf bytes.
    public static func write(_ message: Message, into writer: inout ByteWriter) {
        ProtobufEncoder.encode(message, into: &writer)
    }

    public static func bytes(_ message: Message) -> [UInt8] {
        var writer = ByteWriter()
        write(message, into: &writer)
        return writer.array()
    }

    /// Returns an object's bytes, and whether ``check(_:as:)`` would find them canonical; false if that is uncertain.
    public static func storedBytes(_ object: Message) -> (bytes: [UInt8], isCanonical: Bool) {
        var writer = ByteWriter()
        write(object, into: &writer)
        // Only the schemas in that group can be nested too deeply.
        let isBounded = !object.type.isCustom && object.type.group != "apiextensions.k8s.io"
        return (writer.array(), isBounded && !writer.hasIrregularValue && writer.count <= InputLimits.objectBytesMax)
    }
}

/// The type of a body that has no apiVersion or kind.
private struct Expected {
    let type: MessageType?
    let apiVersion: String?

    /// Adds a missing apiVersion and kind, and finds the type.
    func resolve(_ apiVersion: String, _ kind: String) throws(DecodeError)
        -> (type: MessageType, apiVersion: String, kind: String)
    {
        var (apiVersion, kind) = (apiVersion, kind)
        // The core group has an empty name.
        if apiVersion == "/v1" { apiVersion = "v1" }
        if let type {
            if kind.isEmpty { kind = type.kind }
            if apiVersion.isEmpty { apiVersion = self.apiVersion ?? type.clientAPIVersion }
        }
        if kind.isEmpty { throw .unrecognized("Object 'Kind' is missing") }
        if apiVersion.isEmpty { throw .unrecognized("Object 'apiVersion' is missing") }
        if let type, kind == type.kind, apiVersion == self.apiVersion ?? type.clientAPIVersion {
            return (type, apiVersion, kind)
        }
        // The caller compares a custom object's apiVersion and kind with the requested ones.
        if let type, type.isCustom { return (type, apiVersion, kind) }
        guard let found = Schema.kind(apiVersion, kind) else {
            throw .unknownKind(apiVersion: apiVersion, kind: kind)
        }
        return (found, apiVersion, kind)
    }
}

extension ObjectCodec {
    /// Most bodies have the expected type and need one pass. Kubernetes checks a body's kind first, so a second pass
    /// finds errors in that order.
    private static func decodeJSON(
        _ body: RawSpan, _ expected: Expected, _ bytesMax: Int = InputLimits.objectBytesMax
    ) throws(DecodeError) -> DecodedObject {
        if let object = decodeExpected(body, expected, bytesMax) { return object }
        let header: JSONHeader
        do {
            header = try JSONHeader(body, bytesMax: bytesMax)
        } catch {
            throw .unrecognized(error.description)
        }
        let (type, apiVersion, kind) = try expected.resolve(header.apiVersion, header.kind)
        do {
            let read = try JSONReader.read(body, as: type, bytesMax: bytesMax)
            return DecodedObject(
                object: read.message, apiVersion: apiVersion, kind: kind, issues: read.issues,
                names: (!header.kind.isEmpty, !header.apiVersion.isEmpty), details: read.details)
        } catch {
            throw .malformed(error.description, apiVersion: apiVersion, kind: kind)
        }
    }

    /// The object, if it is valid and of the expected type.
    private static func decodeExpected(_ body: RawSpan, _ expected: Expected, _ bytesMax: Int) -> DecodedObject? {
        guard let type = expected.type else { return nil }
        do {
            let read = try JSONReader.read(body, as: type, bytesMax: bytesMax)
            let found = try expected.resolve(read.apiVersion, read.kind)
            guard found.type === type else { return nil }
            return DecodedObject(
                object: read.message, apiVersion: found.apiVersion, kind: found.kind,
                issues: read.issues, names: (!read.kind.isEmpty, !read.apiVersion.isEmpty), details: read.details)
        } catch {
            return nil  // the caller decodes it again and reports errors in Kubernetes' order
        }
    }

    private static func decodeYAML(_ body: RawSpan, _ expected: Expected) throws(DecodeError)
        -> DecodedObject
    {
        let document: YAMLAsJSON
        do {
            document = try YAMLAsJSON.body(body)
        } catch {
            throw .unrecognized(error.description)
        }
        var decoded = try document.json.withRawSpan { (json) throws(DecodeError) in
            try decodeJSON(json, expected)
        }
        if !document.repeated.isEmpty { decoded.issues.insert(.duplicateKeys(document.repeated), at: 0) }
        return decoded
    }

    private static func writeYAML(of json: RawSpan, into writer: inout ByteWriter) {
        do {
            try writer.append(yaml: json)
        } catch {
            preconditionFailure("what was just written as JSON is none: \(error)")
        }
    }

    private static func decodeProtobuf(_ body: RawSpan, _ expected: Expected) throws(DecodeError)
        -> DecodedObject
    {
        let envelope: Envelope
        do {
            envelope = try Envelope(body)
        } catch {
            throw .unrecognized(body.byteCount == 0 ? "empty data" : error.description)
        }
        let (type, apiVersion, kind) = try expected.resolve(envelope.apiVersion, envelope.kind)
        do {
            // An update then compares its spec with the stored one as bytes.
            let read = try ProtobufDecoder.decode(
                body, envelope.raw, as: type, depthMax: InputLimits.depthMax, copiesParts: true)
            return DecodedObject(
                object: read.message, apiVersion: apiVersion, kind: kind, issues: [], replacedField: read.replacedField)
        } catch {
            throw .malformed(error.description, apiVersion: apiVersion, kind: kind)
        }
    }
}
