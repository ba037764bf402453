import Caching
import Synchronization

/// A parsed Accept header.
package struct AcceptHeader: Sendable {
    /// The supported formats in descending preference, for any resource.
    let forms: [ResponseFormat]
    /// Whether a clause requests indented JSON.
    package let wantsIndentation: Bool
    /// Whether a clause has a supported media type or `*/*`, in any representation. The built-in kinds need one.
    package let namesServedType: Bool

    private init(_ text: String) {
        forms = ResponseFormat.clauses(text).compactMap(ResponseFormat.parse)
        wantsIndentation = text.contains("pretty=1")
        namesServedType = ResponseFormat.names(servedType: text)
    }

    /// A cache of parsed headers. Each request has one, and clients send few different ones.
    private static let known: Mutex<BoundedCache<String, AcceptHeader>> = Mutex(BoundedCache(bytesMax: 256 << 10))

    package static func read(_ text: String) -> AcceptHeader {
        if let header = known.withLock({ $0.value(for: text) }) { return header }
        let header = AcceptHeader(text)
        let bytes = text.heapBytes + header.forms.capacity * MemoryLayout<ResponseFormat>.stride
        known.withLock { $0.insert(header, for: text, bytes: bytes) }
        return header
    }
}
