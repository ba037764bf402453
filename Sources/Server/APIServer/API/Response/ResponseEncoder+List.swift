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
        case (.object, .json): return try response(JSONListParts(list, .objects))
        case (.object, .protobuf): return try response(ProtobufListParts(list))
        case (.table, .yaml), (.table, .protobuf): return try tableOf(list)
        case (.table, .json) where TableLayout.layout(of: objectType).isOrdered: return try tableOf(list)
        case (.table, .json):
            let table = TableWriter(
                of: objectType, included: tableObjects, apiVersion: form.metaVersion, now: now())
            return try response(JSONListParts(list, .table, table))
        case (.metadata, .json): return try response(JSONListParts(list, .metadata(apiVersion: form.metaVersion)))
        case (.object, .yaml) where list.type.isCustom: return try customYAML(list)
        case (.object, .yaml), (.metadata, _):
            return Self.tree(try wholeList(list), status: 200, form: form)
        }
    }

    /// Returns a response of known length if the list has one part only.
    private func response(_ parts: some ListParts) throws(APIError) -> APIResponse {
        var parts = parts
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
