import APIErrors
import ByteText

/// The encryption of a stored value, which is `k8s:enc:PROVIDER:v1:KEYNAME:` and encrypted bytes, as in Kubernetes.
public struct EncryptedValue: Sendable, Hashable, CustomStringConvertible {
    public let provider: String
    public let keyName: String

    static let prefix = Array("k8s:enc:".utf8)
    /// Readers get this in place of a value that is not encrypted, where the configuration demands encryption.
    static let plain = prefix + Array("\(plainProvider):".utf8)
    private static let plainProvider = "identity"
    /// The maximum length of the text before the encrypted bytes that is looked at.
    private static let headerBytesMax = 1024

    /// Whether the bytes are encrypted. No object begins like this.
    static func isEncrypted(_ bytes: RawSpan) -> Bool {
        guard bytes.byteCount >= prefix.count else { return false }
        for index in prefix.indices {
            guard unsafe bytes.unsafeLoad(fromByteOffset: index, as: UInt8.self) == prefix[index] else { return false }
        }
        return true
    }

    /// Returns nil for a value that is not encrypted.
    public init?(_ bytes: RawSpan) {
        guard Self.isEncrypted(bytes) else { return nil }
        let header = bytes.extracting(first: Self.headerBytesMax).array.dropFirst(Self.prefix.count)
        let parts = header.split(separator: UInt8(ascii: ":"), maxSplits: 3, omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
        provider = parts[0]
        keyName = parts.count == 4 ? parts[2] : ""
    }

    /// `PROVIDER/NAME`.
    package var qualifiedKeyName: String { "\(provider)/\(keyName)" }

    public var description: String {
        provider == Self.plainProvider ? "not encrypted" : "encrypted with key \(keyName.quoted) of \(provider)"
    }

    /// Why the value cannot be read.
    var problem: String {
        if provider == "kms" {
            return
                "it is \(self), and this member's --encryption-provider-config lacks that service, or it does not "
                + "decrypt the object's key: see /readyz/kms-providers"
        }
        let missing = provider == Self.plainProvider ? "no provider identity" : "no key that fits"
        return "it is \(self), and the --encryption-provider-config of this member has \(missing)"
    }
}
