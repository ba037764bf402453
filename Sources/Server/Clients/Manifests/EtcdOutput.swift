import GRPC
import Wire

/// What `etcdctl get` prints: values, each followed by a line feed, and optionally preceded by a line with its key.
///
/// Nothing gives a value's length. An envelope ends with its fields, JSON with its line, and an encrypted value where
/// the next entry begins.
enum EtcdOutput {
    private static let lineFeed: UInt8 = 0x0a
    private static let keyStart: UInt8 = UInt8(ascii: "/")
    private static let jsonStart: UInt8 = UInt8(ascii: "{")

    /// Output that has nothing but JSON is text.
    static func recognizes(_ bytes: [UInt8]) -> Bool {
        switch bytes.first {
        case keyStart:
            let value: ArraySlice<UInt8> = bytes.prefix(4096).drop { $0 != lineFeed }.dropFirst()
            return isBinary(value) || value.starts(with: "{\"".utf8)
        case jsonStart: return bytes.has("\nk8s\u{0}", in: bytes.indices) || bytes.has("\nk8s:enc:", in: bytes.indices)
        default: return isBinary(bytes[...])
        }
    }

    static func parts(of bytes: [UInt8]) -> [Frames.Part] {
        var parts: [Frames.Part] = []
        var key: String?
        var start: Int = 0
        while start < bytes.count {
            var end: Int = bytes.offset(of: lineFeed, in: start..<bytes.count) ?? bytes.count
            switch bytes[start] {
            case lineFeed: break
            case keyStart: key = String(decoding: bytes[start..<end], as: UTF8.self)
            case jsonStart: parts.append(Frames.Part(range: start..<end, content: .json, label: key.take()))
            default:
                let encryption: String? = encryption(of: bytes, from: start)
                end = encryption == nil ? endOfEnvelope(in: bytes, from: start) : nextEntry(in: bytes, after: start)
                parts.append(
                    Frames.Part(
                        range: start..<end, content: encryption.map { .encrypted($0) } ?? .envelope, label: key.take()))
            }
            start = end + 1
        }
        return parts
    }

    private static func isBinary(_ value: ArraySlice<UInt8>) -> Bool {
        value.starts(with: Frames.magic) || value.starts(with: EncryptedValue.prefix)
    }

    /// A line feed is the tag of an envelope's first field, which occurs only once. A damaged envelope has the rest.
    private static func endOfEnvelope(in bytes: [UInt8], from start: Int) -> Int {
        guard bytes[start...].starts(with: Frames.magic) else { return bytes.count }
        var reader = FieldReader(bytes, in: start + Frames.magic.count..<bytes.count)
        var hasType = false
        while let field = try? reader.next() {
            if field.number == 1 { hasType = true }
            guard hasType, case .bytes(let content) = field.value else { continue }
            if bytes[content.upperBound...].first == lineFeed { return content.upperBound }
        }
        return bytes.count
    }

    private static func nextEntry(in bytes: [UInt8], after start: Int) -> Int {
        var position: Int = start
        while let end = bytes.offset(of: lineFeed, in: position..<bytes.count) {
            let next: ArraySlice<UInt8> = bytes[(end + 1)...]
            if isBinary(next)
                || ["/registry/", "{\"apiVersion\"", "{\"kind\""].contains(where: { next.starts(with: $0.utf8) })
            {
                return end
            }
            position = end + 1
        }
        return bytes.count
    }

    /// Returns nil for a value that is not encrypted.
    private static func encryption(of bytes: [UInt8], from start: Int) -> String? {
        guard let value = bytes.withRawSpan({ EncryptedValue($0.extracting(droppingFirst: start)) }) else { return nil }
        let header: [UInt8] = EncryptedValue.prefix + Array("kms:v2:\(value.keyName):".utf8)
        guard value.provider == "kms" else { return value.description }
        // KMS v2 writes the ID of the service's key as the second field of a message.
        let id: Range<Int>? =
            bytes[start...].starts(with: header) ? Frames.field(2, of: bytes, start + header.count..<bytes.count) : nil
        let key: String = id.map { "key \"\(String(decoding: bytes[$0].prefix(1024), as: UTF8.self))\"" } ?? "a key"
        return "encrypted with \(key) of the kms provider \"\(value.keyName)\""
    }
}
