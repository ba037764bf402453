internal import COpenSSL
import Encodings

/// SHA-256 digests and HMACs.
public enum SHA256 {
    public static let byteCount = 32

    /// The digest, 32 bytes.
    public static func digest(_ bytes: [UInt8]) -> [UInt8] {
        var digest = [UInt8](repeating: 0, count: byteCount)
        let isDone = unsafe EVP_Digest(bytes, bytes.count, &digest, nil, EVP_sha256(), nil)
        precondition(isDone == 1, "SHA-256 is not there")
        return digest
    }

    /// The digest of bytes that need not be copied for it, such as those of a mapped file.
    public static func digest(_ bytes: RawSpan) -> [UInt8] {
        var digest = [UInt8](repeating: 0, count: byteCount)
        let isDone = unsafe bytes.withUnsafeBytes { bytes in
            unsafe EVP_Digest(bytes.baseAddress, bytes.count, &digest, nil, EVP_sha256(), nil)
        }
        precondition(isDone == 1, "SHA-256 is not there")
        return digest
    }

    /// HMAC (RFC 2104), 32 bytes.
    public static func authenticationCode(_ bytes: [UInt8], key: [UInt8]) -> [UInt8] {
        var code = [UInt8](repeating: 0, count: byteCount)
        let start = unsafe HMAC(EVP_sha256(), key, Int32(key.count), bytes, bytes.count, &code, nil)
        precondition(unsafe start != nil, "HMAC-SHA-256 is not there")
        return code
    }

    /// The digest as 64 hexadecimal digits.
    public static func hexDigest(_ bytes: [UInt8]) -> String {
        Hexadecimal.encode(digest(bytes))
    }
}

/// SHA-1, which the opening of a WebSocket asks for. It secures nothing.
public enum SHA1 {
    public static func digest(_ bytes: [UInt8]) -> [UInt8] {
        var digest = [UInt8](repeating: 0, count: 20)
        let isDone = unsafe EVP_Digest(bytes, bytes.count, &digest, nil, EVP_sha1(), nil)
        precondition(isDone == 1, "SHA-1 is not there")
        return digest
    }
}
