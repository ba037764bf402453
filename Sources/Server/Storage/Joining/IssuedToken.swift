import Encodings
internal import PKI

/// A token made for one member, in the form that members replicate. The text that admits a member can only be
/// derived with the cluster's CA key.
public struct IssuedToken: Equatable, Sendable {
    /// ``JoinTokens/randomByteCount`` random bytes.
    let number: [UInt8]
    /// The only member name that the token is valid for.
    let name: String
    let expiresSeconds: Int64

    /// Identifies the token.
    public var id: String { Hexadecimal.encode(number) }

    /// The token's text for the joining member: 42 letters and digits.
    func text(secret: [UInt8]) -> String {
        let code = SHA256.authenticationCode(Array("join \(text)".utf8), key: secret)
        return "mj" + Hexadecimal.encode(code.prefix(JoinTokens.randomByteCount))
    }

    /// Whether it expired at least an hour ago. Until then, a client that presents it learns that it has
    /// expired.
    public func isForgotten(nowSeconds: Int64) -> Bool { expiresSeconds + 3_600 <= nowSeconds }

    /// `NUMBER SECOND NAME`.
    public var text: String { "\(id) \(expiresSeconds) \(name)" }

    /// Returns nil if `text` is not a token in this format.
    public init?(text: String) {
        let words = text.split(separator: " ", omittingEmptySubsequences: false)
        guard words.count == 3, let number = Hexadecimal.decode(words[0]), number.count == JoinTokens.randomByteCount,
            let expires = Int64(words[1])
        else { return nil }
        self.init(number: number, name: String(words[2]), expiresSeconds: expires)
    }

    init(number: [UInt8], name: String, expiresSeconds: Int64) {
        (self.number, self.name, self.expiresSeconds) = (number, name, expiresSeconds)
    }
}
