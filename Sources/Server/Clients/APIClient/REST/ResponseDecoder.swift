import APIErrors
import Kubernetes
internal import Wire

/// Decodes the responses about a resource, in protobuf or JSON.
struct ResponseDecoder: Sendable {
    /// Maximum size of a response in bytes. Lists are requested in pages.
    static let bytesMax: Int = 256 << 20
    /// A page of an export can have 500 Secrets of the largest size.
    static let jsonPageBytesMax: Int = 1 << 30

    /// The kind of the resource. It need not be a built-in one.
    let type: MessageType?
    let mediaType: MediaType

    init(type: MessageType?, mediaType: MediaType) {
        self.type = type
        self.mediaType = mediaType
    }

    init(_ response: RESTResponse, of type: MessageType?) throws(APIError) {
        guard let mediaType = MediaType(header: response.contentType) else {
            throw .noResponse("a response of type \"\(response.contentType)\"")
        }
        self.init(type: type, mediaType: mediaType)
    }

    /// Decodes an object of the resource, or one of a built-in kind such as Status or Scale.
    func object(_ bytes: [UInt8]) throws(APIError) -> Message {
        do throws(DecodeError) { return try decoded(bytes) } catch {
            throw .noResponse("a response that is no object: \(error)")
        }
    }

    private func decoded(_ bytes: [UInt8]) throws(DecodeError) -> Message {
        var expected: MessageType? = mediaType == .json ? type : nil
        if let own = expected, let members = JSONParts.members(of: bytes[...]),
            let kind = members["kind"].map(JSONParts.text), kind != own.kind
        {
            expected = nil
        }
        return try ObjectCodec.decode(bytes, mediaType, default: expected, bytesMax: Self.bytesMax).object
    }

    /// - Parameter warn: Called for each item that is left out, because it cannot be read.
    func list(_ bytes: [UInt8], warn: (String) -> Void) throws(APIError) -> ObjectList {
        guard mediaType != .json else {
            let list = try Self.parts(ofJSONList: bytes)
            let items: [StoredObject] = list.items.compactMap { readable(Array($0), warn).map { StoredObject($0) } }
            return ObjectList(items: items, resourceVersion: list.resourceVersion, continuation: list.continuation)
        }
        let list: EncodedList?
        let metadata: MetaV1.ListMeta
        do throws(ProtobufError) {
            list = try EncodedList(bytes)
            metadata = MetaV1.ListMeta(
                unchecked: try ObjectCodec.message(
                    Array(bytes[list?.metadata ?? 0..<0]), as: MetaV1.ListMeta.messageType))
        } catch { throw .noResponse("a response that is no list: \(error)") }
        guard let list else { throw .noResponse("a response that is no list") }
        return ObjectList(
            items: list.items.compactMap {
                readable(list.enveloped($0, of: bytes), warn).map { StoredObject($0).packed }
            },
            resourceVersion: ResourceVersion(metadata.resourceVersion) ?? ResourceVersion(0),
            continuation: metadata.continue.isEmpty ? nil : metadata.continue,
            remainingItemCount: metadata.remainingItemCount)
    }

    private func readable(_ bytes: [UInt8], _ warn: (String) -> Void) -> Message? {
        do throws(DecodeError) { return try decoded(bytes) } catch {
            warn(
                "\(type?.kind ?? "object") \(name(of: bytes)) is left out, because it cannot be read: \(error.explanation)"
            )
            return nil
        }
    }

    /// `NAMESPACE/NAME` of an object that cannot be decoded.
    private func name(of bytes: [UInt8]) -> String {
        guard mediaType != .json else { return JSONParts.name(ofObject: bytes[...]) }
        guard let header = try? ObjectHeader(Array(bytes[Envelope(bytes).raw])) else { return "without a name" }
        return header.namespace.isEmpty ? header.name : "\(header.namespace)/\(header.name)"
    }

    static func parts(
        ofJSONList bytes: [UInt8]
    ) throws(APIError) -> (items: [ArraySlice<UInt8>], resourceVersion: ResourceVersion, continuation: String?) {
        guard let members = JSONParts.members(of: bytes[...]), members["kind"].map(JSONParts.text) != "Status",
            let parts = members["items"].map({ $0.starts(with: "null".utf8) ? [] : JSONParts.children(of: $0) }) ?? []
        else { throw .noResponse("a response that is no list") }
        let metadata: Value
        do { metadata = try Value(json: Array(members["metadata"] ?? ArraySlice("{}".utf8))) } catch {
            throw .noResponse("a list with invalid metadata: \(error)")
        }
        let version = ResourceVersion(metadata.text("resourceVersion") ?? "") ?? ResourceVersion(0)
        return (parts, version, metadata.text("continue"))
    }

    /// Decodes one frame of a watch. Returns nil, after a warning, for a change of an object that cannot be read.
    func event(_ frame: ArraySlice<UInt8>, warn: (String) -> Void) throws(APIError) -> WatchEvent? {
        let (name, content) = try parts(ofEvent: frame)
        let isChange: Bool = ["ADDED", "MODIFIED", "DELETED"].contains(name)
        guard let object = isChange ? readable(content, warn) : try object(content) else { return nil }
        switch name {
        case "ADDED": return .added(StoredObject(object))
        case "MODIFIED": return .modified(StoredObject(object))
        case "DELETED": return .deleted(StoredObject(object))
        case "BOOKMARK":
            let isEnd: Bool = object.objectMeta.annotations["k8s.io/initial-events-end"] == "true"
            return .bookmark(StoredObject(object).resourceVersion, endsInitialEvents: isEnd)
        case "ERROR":
            guard let status = MetaV1.Status(object) else { throw .noResponse("an error of type \(object.type.kind)") }
            return .error(APIError(status))
        default: throw .noResponse("a watch event of type \(name)")
        }
    }

    private func parts(ofEvent frame: ArraySlice<UInt8>) throws(APIError) -> (name: String, object: [UInt8]) {
        guard mediaType != .json else {
            guard let members = JSONParts.members(of: frame), let name = members["type"], let object = members["object"]
            else { throw .noResponse("a watch event without a type or an object") }
            return (JSONParts.text(name), Array(object))
        }
        do {
            let event = MetaV1.WatchEvent(
                unchecked: try ObjectCodec.message(Array(frame), as: MetaV1.WatchEvent.messageType))
            return (event.type, event.object?.bytes ?? [])
        } catch { throw .noResponse("a watch event that can't be read: \(error)") }
    }
}

extension RESTResponse {
    /// Throws the error of a response that is no success.
    public func check() async throws(APIError) {
        guard !(200..<300).contains(status) else { return }
        let bytes: [UInt8] = try await bytes(upTo: 1 << 20)
        var found: MetaV1.Status?
        // Proxies and the aggregation layer respond with plain text.
        do throws(APIError) { found = MetaV1.Status(try ResponseDecoder(self, of: nil).object(bytes)) } catch {}
        if let found { throw APIError(found) }
        let text = String(decoding: bytes.prefix(200).prefix { $0 >= UInt8(ascii: " ") }, as: UTF8.self)
        throw APIError(code: status, reason: .unknown, message: "HTTP \(status)\(text.isEmpty ? "" : ": \(text)")")
    }
}

extension APIError {
    package init(_ status: MetaV1.Status) {
        let details = status.details.map { details in
            Details(
                name: details.name, group: details.group, kind: details.kind, uid: details.uid,
                causes: details.causes.map { cause in
                    Cause(reason: cause.reason, message: cause.message, field: cause.field)
                },
                retryAfterSeconds: details.retryAfterSeconds)
        }
        self.init(
            code: status.code, reason: StatusReason(rawValue: status.reason) ?? .unknown,
            message: status.message, details: details)
        trigger = Trigger(code: code, message: message)
    }
}
