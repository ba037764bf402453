public import APIErrors
import Kubernetes
public import Registry
import StoreCore
import Tables
import Wire

/// Encodes outcomes in the format that the client accepts.
struct ResponseEncoder: Sendable {
    let form: ResponseFormat
    let objectType: MessageType
    let tableObjects: IncludedObject
    private let isList: Bool
    private let warnings: Warnings
    /// Returns the current time, for ages in tables. A watch reads it for each event.
    let now: @Sendable () -> Timestamp

    /// The number of bytes to buffer before they are sent to the transport.
    static let chunkBytes = 64 * 1024

    init(form: ResponseFormat, operation: borrowing Operation, now: @escaping @Sendable () -> Timestamp) {
        self.form = form
        self.now = now
        objectType = operation.type
        tableObjects = operation.list.tableObjects
        isList = operation.verb == .list
        warnings = operation.warnings
    }

    func encode(_ outcome: Outcome) throws(APIError) -> APIResponse {
        var response = try respond(outcome)
        for text in warnings.shortened { response.warn(text) }
        return response
    }

    private func respond(_ outcome: Outcome) throws(APIError) -> APIResponse {
        switch outcome {
        case .object(let object, let status): return try one(object, status: status)
        case .tree(let tree, let status):
            let isStatus = tree.type === MetaV1.Status.messageType
            guard form.shape == .table, !isStatus else {
                return Self.tree(tree, status: status, form: form)
            }
            let metadata = MetaV1.ListMeta { $0.resourceVersion = tree.metadata.resourceVersion }
            let rows = tree.type === objectType || !isList ? [tree] : tree.items
            return try table(status: status) {
                appendRows(rows, of: rows.first?.type ?? objectType, metadata, to: &$0)
            }
        case .list(let list): return try self.list(list)
        case .watch(let session): return watch(session)
        }
    }

    private func one(_ object: EncodedObject, status: Int) throws(APIError) -> APIResponse {
        if form.shape == .table {
            return try table(status: status) { (writer) throws(APIError) in
                try appendTable([object], of: nil, to: &writer)
            }
        }
        if form == .json {
            return APIResponse(status: status, contentType: contentType, body: .bytes(try object.jsonResponse()))
        }
        var writer = ByteWriter(capacity: object.bytes.count * 2 + 256)
        try append(object, to: &writer)
        if form.encoding == .json { writer.append(UInt8(ascii: "\n")) }
        return APIResponse(
            status: status, contentType: contentType, body: .bytes(writer.array()))
    }

    /// Appends a single object, with kind and apiVersion.
    func append(_ object: EncodedObject, to writer: inout ByteWriter) throws(APIError) {
        switch form.shape {
        case .table: try appendTable([object], of: nil, to: &writer)
        case .metadata: try appendMetadata(object, to: &writer)
        case .object: try object.write(form.encoding, to: &writer)
        }
    }

    /// Appends objects as table rows, of a list or a single object.
    func appendTable(
        _ objects: [EncodedObject], of list: ListResult?, showsColumns: Bool = true,
        to writer: inout ByteWriter
    ) throws(APIError) {
        var trees: [Message] = []
        for object in objects { trees.append(try object.tree()) }
        var metadata = list.map { MetaV1.ListMeta($0) } ?? MetaV1.ListMeta()
        if list == nil, let object = objects.first { metadata.resourceVersion = "\(object.revision)" }
        appendRows(
            TableLayout.layout(of: objectType).inOrder(trees), of: objectType, metadata,
            showsColumns: showsColumns, to: &writer)
    }

    private func appendRows(
        _ trees: [Message], of type: MessageType, _ metadata: MetaV1.ListMeta,
        showsColumns: Bool = true, to writer: inout ByteWriter
    ) {
        TableWriter.write(
            trees, of: type, list: metadata, included: tableObjects,
            apiVersion: form.metaVersion, showsColumns: showsColumns, now: now(), into: &writer)
    }

    /// Returns a response with a table.
    func table(
        status: Int = 200, _ write: (inout ByteWriter) throws(APIError) -> Void
    ) throws(APIError) -> APIResponse {
        var json = ByteWriter(capacity: Self.chunkBytes)
        try write(&json)
        json.append(UInt8(ascii: "\n"))
        let bytes = form.encoding == .yaml ? try YAMLListParts.yaml(of: json.array()) : json.array()
        return APIResponse(status: status, contentType: contentType, body: .bytes(bytes))
    }

    private func appendMetadata(
        _ object: EncodedObject, to writer: inout ByteWriter
    ) throws(APIError) {
        ObjectCodec.encode(
            try PartialMetadata.of(object), form.encoding.codec, apiVersion: form.metaVersion, into: &writer)
    }

    var contentType: String {
        form.encoding.mediaType
    }

    /// Encodes a message.
    static func tree(_ tree: Message, status: Int, form: ResponseFormat) -> APIResponse {
        var writer = ByteWriter()
        ObjectCodec.encode(tree, form.encoding.codec, into: &writer)
        if form.encoding == .json { writer.append(UInt8(ascii: "\n")) }
        return APIResponse(
            status: status, contentType: form.encoding.mediaType, body: .bytes(writer.array()))
    }

    /// Encodes an error in a format that the client accepts, or as JSON if there is none.
    static func encode(_ error: APIError, accept: String) -> APIResponse {
        var response = tree(
            error.status.tree, status: error.code == 0 ? 500 : error.code, form: ResponseFormat(accept: accept) ?? .json
        )
        if let seconds = error.details?.retryAfterSeconds, seconds > 0 {
            response.headers.append(("retry-after", "\(seconds)"))
        }
        return response
    }
}

extension EncodedObject {
    /// Returns the object for a client, with kind, apiVersion and resourceVersion.
    ///
    /// - Throws: 500 for an object that cannot be decoded.
    public func encoded(as encoding: ResponseFormat.Encoding) throws(APIError) -> [UInt8] {
        var writer = ByteWriter(capacity: bytes.count * 2 + 256)
        try write(encoding, to: &writer)
        return writer.array()
    }

    /// Returns the body of a JSON response, which ends with a line break.
    func jsonResponse() throws(APIError) -> [UInt8] {
        guard let json else { return try jsonLine() }
        return try json.line(of: self, encode: jsonLine)
    }

    private func jsonLine() throws(APIError) -> [UInt8] {
        var writer = ByteWriter(capacity: bytes.count * 2 + 256)
        try write(.json, to: &writer)
        writer.append(UInt8(ascii: "\n"))
        return writer.array()
    }

    fileprivate func write(_ encoding: ResponseFormat.Encoding, to writer: inout ByteWriter) throws(APIError) {
        guard revision != .none, encoding != .yaml else {
            return ObjectCodec.encode(try tree(), encoding.codec, into: &writer)
        }
        // The array outlives the span, which ends with this statement.
        try Self.write(unsafe bytes.span.bytes, of: type, at: revision, as: encoding, to: &writer)
    }

    /// Appends what ``encoded(as:)`` returns for a stored object, without copying it first.
    package static func write(
        _ bytes: RawSpan, of type: MessageType, at revision: Revision, as encoding: ResponseFormat.Encoding,
        to writer: inout ByteWriter
    ) throws(APIError) {
        guard encoding != .yaml else {
            let copy = unsafe bytes.withUnsafeBytes { unsafe Array($0) }
            return try EncodedObject(type: type, bytes: copy, revision: revision).write(.yaml, to: &writer)
        }
        do throws(ProtobufError) {
            if encoding == .protobuf {
                try writer.appendEnveloped(
                    bytes, apiVersion: type.apiVersion, kind: type.kind, resourceVersion: revision.number)
            } else {
                var transcoder = Transcoder()
                try transcoder.transcode(
                    protobuf: bytes, as: type, resourceVersion: revision.number, into: &writer)
            }
        } catch { throw .damaged(type, error) }
    }
}

extension Message {
    /// The objects of a list.
    fileprivate var items: [Message] {
        guard let number = type.field("items")?.number, case .list(let values)? = self[number] else { return [] }
        return values.compactMap { if case .message(let item) = $0 { item } else { nil } }
    }
}

extension ResponseFormat.Encoding {
    var codec: MediaType {
        switch self {
        case .json: .json
        case .yaml: .yaml
        case .protobuf: .protobuf
        }
    }
}
