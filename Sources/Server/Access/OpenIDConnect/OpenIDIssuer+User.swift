import APIErrors
import Authentication
import CEL
import Wire

/// Checks of the claims of a token whose signature is verified. Their order and texts are kube-apiserver's.
extension OpenIDIssuer {
    typealias Refusal = Authenticator.Refusal

    /// How far the issuer's clock may be ahead. Only `nbf` has this leeway.
    private static let clockLeewaySeconds: Int64 = 60

    /// Returns the issuer that the claims name; nil if there is none. Google leaves out the scheme in some tokens.
    static func url(in claims: ValueMap) -> String? {
        guard case .string(let issuer)? = claims["iss"] else { return nil }
        return issuer == "accounts.google.com" ? "https://accounts.google.com" : issuer
    }

    /// Returns the user whom the claims name.
    func user(of claims: ValueMap, now: Timestamp) throws(Refusal) -> UserInfo {
        guard Self.url(in: claims) == url else { throw Refusal("id token issued by a different provider") }
        let given = claims["aud"]?.texts ?? []
        guard audiences.contains(where: given.contains) else {
            let expected = audiences.count == 1 ? audiences[0].quoted : "in \(audiences.sorted().quotedList)"
            throw Refusal("expected audience \(expected) got \(given.quotedList)")
        }
        try checkTimes(of: claims, now: now)
        let input = expressions.isEmpty ? nil : AuthenticationInput(claims: claims)
        var user = UserInfo(name: try username(claims, input), groups: try groups(claims, input))
        user.uid = try uid(claims, input)
        if case .string(let id)? = claims["jti"], !id.isEmpty {
            user.extra[UserInfo.ExtraKey.credentialID] = ["JTI=\(id)"]
        }
        if let input { try expressions.addExtra(to: &user, input) }
        for (claim, wanted) in requiredClaims.sorted(by: { $0.key < $1.key }) {
            guard let value = claims[claim] else { throw Refusal("required claim \(claim) not present in ID token") }
            guard case .string(let text) = value else { throw Refusal("parse claim \(claim): it is no text") }
            guard text == wanted else {
                throw Refusal("required claim \(claim) value does not match. Got = \(text), want = \(wanted)")
            }
        }
        if let input { try expressions.check(input, user) }
        return user
    }

    private func checkTimes(of claims: ValueMap, now: Timestamp) throws(Refusal) {
        // A token without an expiration has expired.
        let expiry = claims["exp"]?.seconds ?? 0
        guard now.seconds <= expiry else {
            throw Refusal("token is expired (Token Expiry: \(Timestamp(seconds: expiry).rfc3339))")
        }
        guard let value = claims["nbf"], value != .null else { return }
        guard let notBefore = value.seconds else { throw Refusal("parse claim nbf: it is no time") }
        guard now.seconds + Self.clockLeewaySeconds >= notBefore else {
            throw Refusal("current time before the nbf (not before) time: \(Timestamp(seconds: notBefore).rfc3339)")
        }
    }

    private func username(_ claims: ValueMap, _ input: AuthenticationInput?) throws(Refusal) -> String {
        if let input, let expression = expressions.username {
            guard
                let name = try expression.evaluate(
                    "username claim expression", input, AuthenticationExpression.text)
            else {
                throw Refusal(
                    "error evaluating username claim expression: username claim expression must return a string")
            }
            guard !name.isEmpty else { throw Refusal("empty username via CEL expression is not allowed") }
            return name
        }
        guard let value = claims[usernameClaim] else {
            throw Refusal("parse username claims \(usernameClaim.quoted): claim not present")
        }
        guard case .string(let name) = value, !name.isEmpty else {
            throw Refusal("parse username claims \(usernameClaim.quoted): it is no text, or empty")
        }
        if usernameClaim == "email", let isVerified = claims["email_verified"] {
            guard case .bool(let isVerified) = isVerified else {
                throw Refusal("parse 'email_verified' claim: it is neither true nor false")
            }
            guard isVerified else { throw Refusal("email not verified") }
        }
        return usernamePrefix + name
    }

    private func uid(_ claims: ValueMap, _ input: AuthenticationInput?) throws(Refusal) -> String {
        if let input, let expression = expressions.uid {
            guard let uid = try expression.evaluate("uid claim expression", input, AuthenticationExpression.text)
            else {
                throw Refusal("error evaluating uid claim expression: uid claim expression must return a string")
            }
            return uid
        }
        guard let uidClaim else { return "" }
        guard let value = claims[uidClaim] else {
            throw Refusal("parse uid claim \(uidClaim.quoted): claim not present")
        }
        guard case .string(let uid) = value else { throw Refusal("parse uid claim \(uidClaim.quoted): it is no text") }
        return uid
    }

    private func groups(_ claims: ValueMap, _ input: AuthenticationInput?) throws(Refusal) -> [String] {
        if let input, let expression = expressions.groups {
            return try expression.evaluate("group claim expression", input, AuthenticationExpression.texts)
        }
        guard let groupsClaim else { return [] }
        guard let value = claims[groupsClaim] else {
            // OpenID Connect Core 1.0, 5.6.2: the issuer leaves out a long list, and says where it is.
            if case .map(let elsewhere)? = claims["_claim_names"], elsewhere[groupsClaim] != nil {
                throw Refusal("could not expand distributed claims: \(groupsClaim.quoted) must be in the token itself")
            }
            return []
        }
        if value == .null { return [] }
        guard let groups = value.texts else {
            throw Refusal("parse groups claim \(groupsClaim.quoted): it is neither a text nor a list of texts")
        }
        return groups.map { groupsPrefix + $0 }
    }
}

extension Authenticator.Refusal {
    /// - Parameter problem: Follows `oidc: `, as in kube-apiserver.
    init(_ problem: String) { self.init(message: "oidc: \(problem)") }
}

extension Value {
    /// The texts of a list, or the only one; nil for anything else. As in Go, a null in a list is an empty text.
    fileprivate var texts: [String]? {
        switch self {
        case .string(let text): return [text]
        case .list(let values):
            let texts = values.compactMap { if case .string(let text) = $0 { text } else { $0 == .null ? "" : nil } }
            return texts.count == values.count ? texts : nil
        default: return nil
        }
    }

    /// Seconds since 1970, without the fraction; nil if it is no number. As in go-oidc, the number may be in quotes.
    fileprivate var seconds: Int64? {
        let seconds: Int64? =
            switch self {
            case .int(let int): int
            case .double(let double): Int64(exactly: double.rounded(.towardZero))
            case .string(let text): Double(text).flatMap { Int64(exactly: $0.rounded(.towardZero)) }
            default: nil
            }
        return seconds.map { min(max($0, Self.secondsRange.lowerBound), Self.secondsRange.upperBound) }
    }

    /// The years 1 to 9999.
    private static let secondsRange: ClosedRange<Int64> = -62_135_596_800...253_402_300_799
}
