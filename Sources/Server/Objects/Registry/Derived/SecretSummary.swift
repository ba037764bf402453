import Kubernetes
import StoreCore
import Wire

/// A Secret without the values of its data. It is enough for selectors, lists of metadata and tables.
struct SecretSummary: Sendable {
    /// A longer annotation may be a copy of the data, as that of `kubectl apply` is.
    private static let annotationBytesMax: Int = 256

    /// The encoded Secret, whose metadata has the stored bytes; nil if it may not be kept.
    let bytes: [UInt8]?
    /// The size of the whole Secret in a protobuf list; nil if it cannot be encoded, which that list reports.
    let itemBytes: Int?

    init(of stored: RawSpan, _ revision: Revision) {
        bytes = try? Self.bytes(of: stored)
        itemBytes = try? ByteWriter.listItemSize(stored, resourceVersion: revision.number)
    }

    private static func bytes(of stored: RawSpan) throws(ProtobufError) -> [UInt8]? {
        var secret = CoreV1.Secret(unchecked: try ObjectCodec.message(stored, as: CoreV1.Secret.messageType))
        guard secret.metadata.annotations.values.allSatisfy({ $0.utf8.count <= annotationBytesMax }),
            secret.stringData.isEmpty
        else { return nil }
        secret.data = secret.data.mapValues { _ in [] }
        let bytes = ObjectCodec.bytes(secret.tree)
        // A protobuf list counts its length first, perhaps before there is a summary.
        let metadata = stored.extracting(first: try ByteWriter.endOfMetadata(in: stored)).array
        return !metadata.isEmpty && bytes.starts(with: metadata) ? bytes : nil
    }
}
