import APIErrors
import Kubernetes
import Registry
import StoreCore
import Wire

extension ResponseEncoder {
    /// A watch, which sends events until the client, the time limit or the server ends it.
    func watch(_ session: WatchSession) -> APIResponse {
        var response = APIResponse(
            status: 200,
            contentType: form.encoding == .protobuf
                ? "application/vnd.kubernetes.protobuf;stream=watch" : contentType,
            body: .watch(WatchFeed(session, self)))
        response.isCompressible = false
        return response
    }

    /// Encodes one item.
    ///
    /// - Parameter isFirst: Whether to include the columns of a table.
    func rendered(
        _ item: WatchSession.Item, isFirst: Bool
    ) throws(APIError) -> [UInt8] {
        switch item {
        case .initial(let object):
            return try frame(.added, storedBytes: object.bytes.count) { writer throws(APIError) in
                try append(object, isFirst: isFirst, to: &writer)
            }
        case .event(let type, let event):
            if form.shape == .table {
                return try frame(type) { writer throws(APIError) in
                    try append(event.shown(as: type), isFirst: isFirst, to: &writer)
                }
            }
            let key = ObjectEvent.Form(event: type, answer: form)
            return try event.rendered(key) { () throws(APIError) in
                let object: EncodedObject = event.shown(as: type)
                if form == .json, object.json != nil { return Self.frame(type, line: try object.jsonResponse()) }
                return try frame(type, storedBytes: object.bytes.count) { writer throws(APIError) in
                    try append(object, to: &writer)
                }
            }
        case .bookmark(let revision, let endsInitialEvents):
            return try frame(.bookmark) { writer throws(APIError) in
                try append(Self.bookmark(objectType, revision, endsInitialEvents), to: &writer)
            }
        case .error(let error):
            return try frame(.error) { writer throws(APIError) in
                ObjectCodec.encode(error.status.tree, eventEncoding, into: &writer)
            }
        }
    }

    private func append(
        _ object: EncodedObject, isFirst: Bool, to writer: inout ByteWriter
    ) throws(APIError) {
        if form.shape == .table {
            try appendTable([object], of: nil, showsColumns: isFirst, to: &writer)
        } else {
            try append(object, to: &writer)
        }
    }

    /// Watches are never indented, and never YAML.
    private var eventEncoding: MediaType { form.encoding == .protobuf ? .protobuf : .json }

    private func frame(
        _ type: EventType, storedBytes: Int = 0, _ body: (inout ByteWriter) throws(APIError) -> Void
    ) throws(APIError) -> [UInt8] {
        var writer = ByteWriter(capacity: max(2048, 2 * storedBytes))
        if form.encoding == .protobuf {
            let bytesMin = form.shape == .object ? storedBytes : 0
            try WatchFrames.appendProtobuf(type, bytesMin: bytesMin, into: &writer, object: body)
        } else {
            try WatchFrames.appendJSON(type, into: &writer, object: body)
        }
        return writer.array()
    }

    /// Returns the event for a line of JSON, which is copied only once.
    private static func frame(_ type: EventType, line: [UInt8]) -> [UInt8] {
        var envelope = ByteWriter(capacity: 64)
        var objectOffset: Int = 0
        WatchFrames.appendJSON(type, into: &envelope) { objectOffset = $0.count }
        let around: [UInt8] = envelope.array()
        var frame: [UInt8] = []
        frame.reserveCapacity(around.count + line.count)
        frame += around[..<objectOffset]
        frame += line[..<(line.count - 1)]
        frame += around[objectOffset...]
        return frame
    }

    /// Returns an object of the type with only a resourceVersion.
    private static func bookmark(
        _ type: MessageType, _ revision: Revision, _ endsInitialEvents: Bool
    ) -> EncodedObject {
        var tree = Message(type)
        if endsInitialEvents {
            tree.metadata.annotations = ["k8s.io/initial-events-end": "true"]
        }
        return EncodedObject(type: type, bytes: ObjectCodec.bytes(tree), revision: revision)
    }
}
