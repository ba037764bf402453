import Encodings
import Wire

/// Signed tokens (RFC 7519 in the compact form of RFC 7515), as used by service accounts.
public enum JSONWebToken {
    /// Longest token that is parsed: as long as all headers of a request together. An ID token can have hundreds of
    /// groups.
    public static let bytesMax = 1 << 20
    /// A header is parsed before anybody is authenticated.
    private static let headerBytesMax: Int = 16 << 10

    /// Signs `claims`, a JSON object, without changing its bytes.
    ///
    /// - Returns: `header.claims.signature`; the header names the algorithm and the key.
    public static func sign(claims: [UInt8], key: PrivateKey) throws(PKIError) -> String {
        let keyID = try key.publicKey.keyID()
        let header = "{\"alg\":\"\(try key.publicKey.tokenAlgorithm().rawValue)\",\"kid\":\"\(keyID)\"}"
        let signed = Base64.encodeForURL(Array(header.utf8)) + "." + Base64.encodeForURL(claims)
        let signature = try key.signature(of: Array(signed.utf8))
        return signed + "." + Base64.encodeForURL(signature)
    }

    /// Returns the claims of a token signed by one of `keys`. The caller must validate the claims.
    ///
    /// The key determines the algorithm. A header with another algorithm is refused. Base64 must be canonical.
    public static func verify(_ token: String, keys: [TokenKey])
        throws(JSONWebTokenError) -> [UInt8]
    {
        guard token.utf8.count <= bytesMax else {
            throw .malformed("longer than \(bytesMax) bytes")
        }
        let parts = token.utf8.split(separator: UInt8(ascii: "."), maxSplits: 3, omittingEmptySubsequences: false).map(
            Substring.init)
        guard parts.count == 3 else { throw .malformed("not three parts") }
        guard let headerBytes = Base64.decodeFromURL(parts[0]),
            let claims = Base64.decodeFromURL(parts[1]),
            let signature = Base64.decodeFromURL(parts[2])
        else {
            throw .malformed("bad base64")
        }
        guard let header = Self.header(in: headerBytes) else { throw .malformed("bad header") }
        guard let algorithm = header["alg"]?.asString else { throw .malformed("header without alg") }
        // RFC 7515, 4.1.11: refuse critical extensions that are not supported.
        guard header["crit"] == nil else { throw .malformed("header with crit") }
        let signed = Array((parts[0] + "." + parts[1]).utf8)
        for key in keys where header["kid"].map({ $0.asString == key.id }) ?? true {
            guard let own = key.key.kind.algorithm, own.rawValue == algorithm else { continue }
            if key.key.verifies(signature, of: signed, by: own) { return claims }
        }
        throw .untrusted
    }

    /// Returns nil unless the bytes are a JSON object without duplicate keys and without escapes. A header needs
    /// neither, and different parsers could interpret them differently.
    private static func header(in bytes: [UInt8]) -> ValueMap? {
        guard bytes.count <= headerBytesMax, !bytes.contains(UInt8(ascii: "\\")) else { return nil }
        var repeated: [String] = []
        let header: Value? = try? bytes.withRawSpan { (span) throws(JSONError) in
            try Value(json: span, repeated: &repeated)
        }
        return repeated.isEmpty ? header?.asMap : nil
    }
}

/// A public key and its ID in tokens, computed once.
public struct TokenKey: Sendable {
    public let id: String
    public let key: PublicKey

    public init(_ key: PublicKey) throws(PKIError) {
        id = try key.keyID()
        self.key = key
    }
}

public enum JSONWebTokenError: Error, Equatable {
    /// Not a token of this format. Another authenticator may accept it.
    case malformed(String)
    /// A token that none of the known keys has signed.
    case untrusted
}
