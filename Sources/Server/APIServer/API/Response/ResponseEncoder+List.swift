import APIErrors
import Kubernetes
import Registry
import StoreCore
import Tables
import Wire

extension ResponseEncoder {
    /// Encodes a list part by part, so that neither its length nor the size of its objects affects memory use. YAML, and
    /// protobuf of metadata alone, are encoded as a whole.
    func list(_ list: ListResult) throws(APIError) -> APIResponse {
        switch (form.shape, form.encoding) {
        case (.object, .json): return try parts(of: list, .objects)
        case (.object, .protobuf): return try parts(of: list, .protobuf(itemBytes: try itemBytes(of: list)))
        case (.table, .yaml), (.table, .protobuf): return try tableOf(list)
        case (.table, .json) where TableLayout.layout(of: operation.type).isOrdered: return try tableOf(list)
        case (.table, .json):
            let table = TableWriter(
                of: operation.type, included: operation.list.tableObjects, apiVersion: form.metaVersion, now: now())
            return try parts(of: list, .table, table)
        case (.metadata, .json): return try parts(of: list, .metadata(apiVersion: form.metaVersion))
        case (.object, .yaml) where list.type.isCustom: return try customYAML(list)
        case (.object, .yaml), (.metadata, _):
            return Self.tree(try wholeList(list), status: 200, form: form)
        }
    }

    /// Returns a response of known length if the list has one part only.
    private func parts(
        of list: ListResult, _ format: ListParts.Format, _ table: TableWriter? = nil
    ) throws(APIError) -> APIResponse {
        var parts = ListParts(list, format, table)
        let first = try parts.next()
        guard !parts.isComplete else {
            return APIResponse(status: 200, contentType: contentType, body: .bytes(first))
        }
        return APIResponse(
            status: 200, contentType: contentType,
            body: .stream { [parts] body in
                var parts = parts
                try await body.write(first)
                while !parts.isComplete { try await body.write(parts.next()) }
            })
    }

    /// Protobuf has the length of a list before its content, so the list is read twice.
    private func itemBytes(of list: ListResult) throws(APIError) -> Int {
        var itemBytes = 0
        var pages = list.pages
        while try pages.next({ (bytes, revision) throws(APIError) in
            do throws(ProtobufError) {
                itemBytes += try ByteWriter.listItemSize(bytes, resourceVersion: revision.number)
            } catch { throw .damaged(list.type, error) }
        }) {}
        return itemBytes
    }

    private func tableOf(_ list: ListResult) throws(APIError) -> APIResponse {
        var objects: [EncodedObject] = []
        try list.forEachObject { object throws(APIError) in objects.append(object) }
        return try table { (writer) throws(APIError) in
            try appendTable(objects, of: list, to: &writer)
        }
    }

    /// Lists of custom kinds have no message type, so they are converted from JSON.
    private func customYAML(_ list: ListResult) throws(APIError) -> APIResponse {
        try converted(status: 200) { (writer) throws(APIError) in
            writer.beginJSONList(
                apiVersion: list.type.apiVersion, kind: list.listKind, list.metadata)
            var isFirst = true
            try list.forEachObject { object throws(APIError) in
                if !isFirst { writer.append(UInt8(ascii: ",")) }
                isFirst = false
                ObjectCodec.encode(try object.tree(), .json, into: &writer)
            }
            writer.endJSONList()
        }
    }

    /// Returns the list as one message, with whole objects or only their metadata.
    private func wholeList(_ list: ListResult) throws(APIError) -> Message {
        var items: [Value] = []
        let isMetadata = form.shape == .metadata
        try list.forEachObject { object throws(APIError) in
            items.append(.message(try isMetadata ? PartialMetadata.of(object) : object.tree()))
        }
        let type =
            isMetadata
            ? MetaV1.PartialObjectMetadataList.messageType : Schema.messageType("\(list.type.name)List")
        var whole = Message(type)
        whole["metadata"] = .message(MetaV1.ListMeta(list).tree)
        whole["items"] = .list(items)
        return whole
    }
}

/// A list that is encoded part by part.
private struct ListParts: Sendable {
    enum Format: Sendable {
        case objects
        /// Unlike in other lists, each item has its kind.
        case metadata(apiVersion: String)
        case protobuf(itemBytes: Int)
        case table
    }

    private let list: ListResult
    private let format: Format
    /// For the format ``Format/table``.
    private var table: TableWriter?
    private var pages: ListResult.Pages
    private var hasBegun = false
    private var hasItems = false
    private(set) var isComplete = false

    init(_ list: ListResult, _ format: Format, _ table: TableWriter?) {
        (self.list, self.format, self.table) = (list, format, table)
        pages = list.pages
    }

    /// Returns the next part: ``ResponseEncoder/chunkBytes`` and up to a page more, or the rest.
    mutating func next() throws(APIError) -> [UInt8] {
        if case .protobuf(let itemBytes) = format { return try nextInProtobuf(itemBytes: itemBytes) }
        // Most lists are short. A writer that grows copies what it has.
        var writer = ByteWriter(capacity: hasBegun ? 4 * ResponseEncoder.chunkBytes : 16 * 1024)
        var transcoder = Transcoder()
        if !hasBegun { begin(&writer) }
        hasBegun = true
        var pages = pages
        while writer.count < ResponseEncoder.chunkBytes, !isComplete {
            let isPage = try pages.next { (bytes, revision) throws(APIError) in
                try add(bytes, revision, &transcoder, &writer)
            }
            guard !isPage else { continue }
            end(&writer)
            isComplete = true
        }
        self.pages = pages
        return writer.array()
    }

    /// Copies the objects from the store into the part itself, since they need no conversion.
    private mutating func nextInProtobuf(itemBytes: Int) throws(APIError) -> [UInt8] {
        var part: [UInt8] = []
        part.reserveCapacity(min(itemBytes, ResponseEncoder.chunkBytes + ListResult.pageBytes) + 1024)
        var writer: ByteWriter = ByteWriter(capacity: 256)
        func append(_ bytes: RawSpan) { unsafe bytes.withUnsafeBytes { unsafe part.append(contentsOf: $0) } }
        if !hasBegun { begin(&writer) }
        hasBegun = true
        let type: MessageType = list.type
        while part.count < ResponseEncoder.chunkBytes, !isComplete {
            isComplete = try !pages.next { (bytes, revision) throws(APIError) in
                let rest: Int
                do throws(ProtobufError) {
                    rest = try writer.appendHead(ofListItem: bytes, resourceVersion: revision.number)
                } catch { throw .damaged(type, error) }
                writer.withBytes(append)
                writer.removeAll()
                append(bytes.extracting(droppingFirst: rest))
            }
        }
        if isComplete { end(&writer) }
        writer.withBytes(append)
        return part
    }

    private func begin(_ writer: inout ByteWriter) {
        switch format {
        case .objects:
            writer.beginJSONList(apiVersion: list.type.apiVersion, kind: list.listKind, list.metadata)
        case .metadata(let apiVersion):
            var metadata = list.metadata
            metadata.showsEnd = false
            writer.beginJSONList(apiVersion: apiVersion, kind: "PartialObjectMetadataList", metadata)
        case .protobuf(let itemBytes):
            writer.beginProtobufList(
                apiVersion: list.type.apiVersion, kind: list.listKind, list.metadata, itemBytes: itemBytes)
        case .table: table?.begin(list: MetaV1.ListMeta(list), into: &writer)
        }
    }

    private mutating func add(
        _ bytes: RawSpan, _ revision: Revision, _ transcoder: inout Transcoder, _ writer: inout ByteWriter
    ) throws(APIError) {
        switch format {
        case .objects, .metadata:
            if hasItems { writer.append(UInt8(ascii: ",")) }
            hasItems = true
        case .protobuf, .table: break
        }
        do throws(ProtobufError) {
            switch format {
            case .objects:
                return try transcoder.transcode(
                    protobuf: bytes, as: list.type, resourceVersion: revision.number, withKind: false, into: &writer)
            case .protobuf, .metadata, .table: break
            }
        } catch { throw .damaged(list.type, error) }
        let object = list.object(bytes, revision)
        if case .metadata(let apiVersion) = format {
            ObjectCodec.encode(try PartialMetadata.of(object), .json, apiVersion: apiVersion, into: &writer)
        } else {
            table?.write(try object.tree(), into: &writer)
        }
    }

    private func end(_ writer: inout ByteWriter) {
        switch format {
        case .protobuf: return writer.endProtobufList()
        case .objects, .metadata: writer.endJSONList()
        case .table: table?.end(into: &writer)
        }
        writer.append(UInt8(ascii: "\n"))
    }
}

extension ListResult {
    var metadata: ListMetadata {
        var metadata = ListMetadata(
            resourceVersion: revision.number, continue: continueToken ?? "",
            remainingItemCount: remainingCount.map(Int64.init))
        metadata.showsEnd = type.isCustom
        return metadata
    }
}

extension MetaV1.ListMeta {
    init(_ list: ListResult) {
        self.init()
        resourceVersion = "\(list.revision)"
        `continue` = list.continueToken ?? ""
        remainingItemCount = list.remainingCount
    }
}

/// Objects with only their metadata.
enum PartialMetadata {
    /// Decodes only the metadata, since clients usually request it for many objects.
    static func of(_ object: EncodedObject) throws(APIError) -> Message {
        var metadata = MetaV1.ObjectMeta()
        do throws(ProtobufError) {
            // Protobuf decodes concatenated parts as one message.
            let bytes = try ObjectCodec.parts(at: [1], of: object.bytes).flatMap { object.bytes[$0] }
            metadata = MetaV1.ObjectMeta(
                unchecked: try ObjectCodec.message(bytes, as: MetaV1.ObjectMeta.messageType))
        } catch { throw .damaged(object.type, error) }
        if object.revision != .none { metadata.resourceVersion = "\(object.revision)" }
        return MetaV1.PartialObjectMetadata { $0.metadata = metadata }.tree
    }
}
