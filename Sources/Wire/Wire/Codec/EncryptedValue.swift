/// The encryption of a stored value, which is `k8s:enc:PROVIDER:v1:KEYNAME:` and encrypted bytes, as in Kubernetes.
public struct EncryptedValue: Sendable, Hashable, CustomStringConvertible {
    public let provider: String
    public let keyName: String

    package static let prefix = Array("k8s:enc:".utf8)
    /// Readers get this in place of a value that is not encrypted, where the configuration demands encryption.
    package static let plain = prefix + Array("\(plainProvider):".utf8)
    package static let plainProvider = "identity"
    /// The maximum length of the text before the encrypted bytes that is looked at.
    private static let headerBytesMax = 1024

    /// Whether the bytes are encrypted. No object begins like this.
    package static func isEncrypted(_ bytes: RawSpan) -> Bool {
        guard bytes.byteCount >= prefix.count else { return false }
        for index in prefix.indices {
            guard unsafe bytes.unsafeLoad(fromByteOffset: index, as: UInt8.self) == prefix[index] else { return false }
        }
        return true
    }

    /// Returns nil for a value that is not encrypted.
    public init?(_ bytes: RawSpan) {
        guard Self.isEncrypted(bytes) else { return nil }
        let header = bytes.withCursor { $0.array(Self.prefix.count..<min($0.end, Self.headerBytesMax)) }
        let parts = header.split(separator: UInt8(ascii: ":"), maxSplits: 3, omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
        provider = parts[0]
        keyName = parts.count == 4 ? parts[2] : ""
    }

    /// `PROVIDER/NAME`.
    package var qualifiedKeyName: String { "\(provider)/\(keyName)" }

    public var description: String {
        provider == Self.plainProvider ? "not encrypted" : "encrypted with key \(goQuoted(keyName.utf8)) of \(provider)"
    }
}
