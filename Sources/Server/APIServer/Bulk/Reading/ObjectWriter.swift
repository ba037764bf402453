import API
import APIErrors
import GRPC
import Registry
import StoreCore
import Wire

/// Collects objects or changes for messages of a moderate size.
struct ObjectWriter {
    /// A message is sent when it is at least so large.
    static let messageBytesMin = 256 * 1024

    let view: View
    let encoding: ObjectEncoding
    private var writer = FieldWriter()

    init(_ view: View, _ encoding: ObjectEncoding) { (self.view, self.encoding) = (view, encoding) }

    var isEmpty: Bool { writer.bytes.isEmpty }
    var isFull: Bool { writer.bytes.count >= Self.messageBytesMin }

    /// For revisions and flags at the end of a message.
    private static let overheadBytes = 64 * 1024
    /// Most messages are shorter. A longer one gets its whole capacity at once.
    private static let shortBytesMax: Int = 16 * 1024

    /// Adds an object, or a change if there is a kind.
    ///
    /// - Parameter element: Any writer. It saves an allocation for each object.
    /// - Returns: The message that has to be sent first, if the object does not fit in it. An object that exceeds the
    ///   usual limit by itself gets a message of its own.
    mutating func add(
        _ object: RawSpan, of type: MessageType, at revision: Revision, selection: Int, _ kind: ChangeKind? = nil,
        using element: inout ByteWriter
    ) throws(APIError) -> FieldWriter? {
        // With the likely size of its length, a field need not be moved.
        let bytesMin = view == .object ? object.byteCount : 0
        element.removeAll()
        try element.appendField(1, bytesMin: bytesMin) { [view, encoding] (element) throws(APIError) in
            if let kind { element.appendField(1, varint: kind.rawValue) }
            let changed = kind == nil ? nil : element.beginField(2)
            try element.appendNames(of: object, type, revision, selection: selection)
            if view == .object {
                try element.appendField(6, bytesMin: bytesMin) { (field) throws(APIError) in
                    try EncodedObject.write(
                        object, of: type, at: revision, as: encoding.response(for: type), to: &field)
                }
            }
            if let changed { element.endField(changed) }
        }
        let overflows = writer.bytes.count + element.count + Self.overheadBytes > GRPCServer.messageBytesMax
        let full: FieldWriter? = overflows && !isEmpty ? take() : nil
        if writer.bytes.count > Self.shortBytesMax { writer.reserveCapacity(Self.messageBytesMin + Self.overheadBytes) }
        element.withBytes { writer.add(encoded: $0) }
        return full
    }

    /// Returns the collected objects and begins anew.
    mutating func take() -> FieldWriter { exchange(&writer, with: FieldWriter()) }
}

extension ByteWriter {
    fileprivate mutating func appendNames(
        of object: RawSpan, _ type: MessageType, _ revision: Revision, selection: Int
    ) throws(APIError) {
        let header: ObjectHeader
        do throws(ProtobufError) { header = try ObjectHeader(object) } catch {
            throw .internalError("a stored \(type.kind) cannot be read: \(error)")
        }
        if selection > 0 { appendField(1, varint: UInt64(selection)) }
        if !header.namespace.isEmpty { appendField(2, header.namespace) }
        appendField(3, header.name)
        appendField(4, header.uid)
        let start = beginField(5)
        append(decimal: revision.number)
        endField(start)
    }
}
