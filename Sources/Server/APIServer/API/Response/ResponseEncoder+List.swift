import APIErrors
import Kubernetes
import Registry
import StoreCore
import Tables
import Wire

extension ResponseEncoder {
    /// Encodes a list part by part, so that neither its length nor the size of its objects affects memory use. Only a
    /// sorted table is encoded as a whole.
    func list(_ list: ListResult) throws(APIError) -> APIResponse {
        var list = list
        list.needsContent = form.shape == .object || form.shape == .table && tableObjects == .object
        let json: JSONListParts
        switch (form.shape, form.encoding) {
        case (.object, .protobuf): return try response(ProtobufListParts(list, metaVersion: nil))
        case (.metadata, .protobuf): return try response(ProtobufListParts(list, metaVersion: form.metaVersion))
        case (.object, _): json = JSONListParts(list, .objects)
        case (.metadata, _): json = JSONListParts(list, .metadata(apiVersion: form.metaVersion))
        case (.table, _):
            if TableLayout.layout(of: objectType).isOrdered { return try tableOf(list) }
            let table = TableWriter(of: objectType, included: tableObjects, apiVersion: form.metaVersion, now: now())
            json = JSONListParts(list, .table, table)
        }
        return try form.encoding == .yaml ? response(YAMLListParts(json)) : response(json)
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
