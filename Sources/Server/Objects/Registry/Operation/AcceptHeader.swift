import ByteText
import Synchronization

/// A parsed Accept header.
package struct AcceptHeader: Sendable {
    /// The supported formats in descending preference, for any resource.
    let forms: [ResponseFormat]
    /// Whether a clause requests indented JSON.
    package let wantsIndentation: Bool

    private init(_ text: String) {
        forms = ResponseFormat.clauses(text).compactMap(ResponseFormat.parse)
        wantsIndentation = text.contains("pretty=1")
    }

    /// A cache of parsed headers. Each request has one, and clients send few different ones.
    private static let known = Mutex<[String: AcceptHeader]>([:])
    private static let knownMax = 256
    private static let knownBytesMax = 1024

    package static func read(_ text: String) -> AcceptHeader {
        if let header = known.withLock({ $0[text] }) { return header }
        let header = AcceptHeader(text)
        if text.utf8.count <= knownBytesMax {
            known.withLock { known in
                if known.count >= knownMax { known.removeAll() }
                known[text] = header
            }
        }
        return header
    }
}
