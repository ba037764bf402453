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

    /// Whether another object of this size would make the message too large for clients.
    private func overflows(with bytes: [UInt8]) -> Bool {
        writer.bytes.count + bytes.count + Self.overheadBytes > GRPCServer.messageBytesMax
    }

    /// For revisions and flags at the end of a message.
    private static let overheadBytes = 64 * 1024

    /// Adds an object, or a change if there is a kind.
    ///
    /// - Returns: The message that has to be sent first, if the object does not fit in it. An object that exceeds the
    ///   usual limit by itself gets a message of its own.
    mutating func add(
        _ object: EncodedObject, of selection: Int, _ kind: ChangeKind? = nil
    ) throws(GRPCStatus) -> FieldWriter? {
        var element = try message(object, selection)
        if let kind {
            var change = FieldWriter()
            change.add(1, kind.rawValue)
            change.addElement(2, element)
            element = change.bytes
        }
        let full: FieldWriter? = overflows(with: element) ? take() : nil
        writer.addElement(1, element)
        return full.flatMap { $0.bytes.isEmpty ? nil : $0 }
    }

    /// Returns the collected objects and begins anew.
    mutating func take() -> FieldWriter {
        defer { writer = FieldWriter() }
        return writer
    }

    private func message(_ object: EncodedObject, _ selection: Int) throws(GRPCStatus) -> [UInt8] {
        var message = FieldWriter()
        do throws(APIError) {
            let header: ObjectHeader
            do throws(ProtobufError) { header = try ObjectHeader(object.bytes) } catch {
                throw .internalError("a stored \(object.type.kind) cannot be read: \(error)")
            }
            message.add(1, UInt64(selection))
            message.add(2, header.namespace)
            message.add(3, header.name)
            message.add(4, header.uid)
            message.add(5, "\(object.revision)")
            if view == .object { message.add(6, try object.encoded(as: encoding.response(for: object.type))) }
        } catch { throw GRPCStatus(error) }
        return message.bytes
    }
}
