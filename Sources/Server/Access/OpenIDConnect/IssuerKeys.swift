import Encodings
import PKI
import Wire

/// The keys that an issuer signs its tokens with, from its JSON Web Key Set (RFC 7517).
public struct IssuerKeys: Sendable {
    struct Key: Sendable {
        /// Empty if the key has none.
        let id: String
        let key: PublicKey
    }

    /// Keys that are kept, which bounds the work for a token without a key's ID.
    static let countMax = 100

    private(set) var keys: [Key] = []

    init() {}

    /// Reads the signing keys of a set. Leaves out keys of kinds or sizes that sign no tokens here.
    ///
    /// - Throws: ``IssuerError`` if a usable key is damaged, or there is none.
    init(json: [UInt8]) throws(IssuerError) {
        guard case .list(let values)? = try IssuerError.map(json)["keys"] else { throw IssuerError("it has no keys") }
        var unsupported: IssuerError?
        for case .map(let value) in values where value.text("use") != "enc" {
            do throws(PKIError) {
                if let key = try Self.key(value) { keys.append(Key(id: value.text("kid"), key: key)) }
            } catch {
                let problem = IssuerError("key \(value.text("kid").debugDescription): \(error)")
                guard case .unsupported = error else { throw problem }
                unsupported = problem
            }
        }
        guard !keys.isEmpty else {
            throw unsupported ?? IssuerError("it has no RSA key, and none on P-256, P-384 or P-521")
        }
        guard keys.count <= Self.countMax else { throw IssuerError("it has more than \(Self.countMax) keys") }
    }

    private static func key(_ value: ValueMap) throws(PKIError) -> PublicKey? {
        func number(_ name: String) throws(PKIError) -> [UInt8] {
            guard let bytes = Base64.decodeFromURL(value.text(name)), !bytes.isEmpty else {
                throw .unreadable("\(name) is no number in base64url")
            }
            return bytes
        }
        switch value.text("kty") {
        case "RSA": return try PublicKey(modulus: try number("n"), exponent: try number("e"))
        case "EC":
            guard let curve = KeyKind.Curve(rawValue: value.text("crv")) else { return nil }
            return try PublicKey(curve, x: try number("x"), y: try number("y"))
        default: return nil
        }
    }

    /// Whether one of the keys has signed `token`: that which the token names, or any if it names none.
    func verify(_ token: IDToken, by algorithm: TokenAlgorithm) -> Bool {
        keys.contains { key in
            (token.keyID ?? key.id) == key.id
                && key.key.verifies(token.signature, of: token.signed, by: algorithm)
        }
    }
}

/// The part of an issuer's discovery document (OpenID Connect Discovery 1.0) that leads to its keys.
struct DiscoveryDocument {
    let keys: HTTPSAddress

    /// - Throws: ``IssuerError`` if the document is another issuer's, or names no https:// URL of keys.
    init(json: [UInt8], of issuer: String) throws(IssuerError) {
        let map = try IssuerError.map(json)
        guard map.text("issuer") == issuer else {
            throw IssuerError(
                "issuer did not match the issuer returned by provider, expected \(issuer.debugDescription)"
                    + " got \(map.text("issuer").debugDescription)")
        }
        guard let keys = HTTPSAddress(map.text("jwks_uri")) else { throw IssuerError("jwks_uri is no https:// URL") }
        self.keys = keys
    }
}

/// Why the keys of an issuer are not known.
public struct IssuerError: Error, Equatable, CustomStringConvertible {
    public let description: String

    init(_ description: String) { self.description = description }

    static func map(_ json: [UInt8]) throws(IssuerError) -> ValueMap {
        let value: Value
        do throws(JSONError) { value = try Value(json: json) } catch { throw IssuerError("it is no JSON: \(error)") }
        guard case .map(let map) = value else { throw IssuerError("it is no JSON object") }
        return map
    }
}

extension ValueMap {
    /// A text; empty if there is none of this name.
    fileprivate func text(_ name: String) -> String {
        self[name]?.asString ?? ""
    }
}
