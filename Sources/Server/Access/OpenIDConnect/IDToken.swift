import Encodings
import PKI
import Wire

/// A token (RFC 7519 in the compact form of RFC 7515), taken apart. Nothing in it is verified.
struct IDToken {
    /// `alg` of the header, which may be any text.
    let algorithm: String
    /// `kid` of the header; nil if it names no key.
    let keyID: String?
    let claims: ValueMap
    let signature: [UInt8]
    /// The bytes that are signed.
    let signed: [UInt8]

    /// Nil for any other text, and for a token with critical extensions, none of which is supported.
    init?(_ text: String) {
        guard text.utf8.count <= JSONWebToken.bytesMax else { return nil }
        let parts = text.utf8.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false).map(Substring.init)
        guard parts.count == 3, let header = Self.map(parts[0]), let claims = Self.map(parts[1]),
            let signature = Base64.decodeFromURL(parts[2]), case .string(let algorithm)? = header["alg"],
            header["crit"] == nil
        else { return nil }
        self.algorithm = algorithm
        keyID = if case .string(let id)? = header["kid"], !id.isEmpty { id } else { nil }
        self.claims = claims
        self.signature = signature
        signed = Array((parts[0] + "." + parts[1]).utf8)
    }

    private static func map(_ part: Substring) -> ValueMap? {
        guard let bytes = Base64.decodeFromURL(part) else { return nil }
        do throws(JSONError) {
            guard case .map(let map) = try Value(json: bytes) else { return nil }
            return map
        } catch { return nil }
    }
}
