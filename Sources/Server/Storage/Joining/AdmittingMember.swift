/// The side of a join that admits a new member. Messages are its input, actions its output. ``JoiningMember``
/// describes the exchange.
public struct AdmittingMember: ~Copyable {
    public enum Action: Equatable, Sendable {
        case send([UInt8])
        /// The peer proved knowledge of a token, which is nil if it was not made for one member. Decide, and
        /// call ``respond(_:tokens:)``.
        case admit(JoinRequest, by: IssuedToken?)
        /// Send this, then close.
        case refuse([UInt8], because: JoinRefusal)
    }

    private enum State {
        case waiting
        case challenged(newMemberNonce: [UInt8])
        case admitting(JoinTranscript, JoinKey)
        case ended
    }

    public static let nonceByteCount = JoinMessage.nonceByteCount

    private let nonce: [UInt8]
    private let fingerprint: [UInt8]
    private var state = State.waiting

    /// - Parameters:
    ///   - nonce: ``nonceByteCount`` bytes that are never reused.
    ///   - certificateFingerprint: SHA-256 of the certificate that this side presented in TLS.
    public init(nonce: [UInt8], certificateFingerprint: [UInt8]) {
        (self.nonce, fingerprint) = (nonce, certificateFingerprint)
    }

    /// - Throws: ``JoinFailure`` for a malformed or unexpected message: close without a response.
    public mutating func receive(
        _ bytes: [UInt8], tokens: inout JoinTokens, nowSeconds: Int64
    ) throws(JoinFailure) -> Action {
        let message = try JoinMessage(bytes)
        switch (state, message) {
        case (.waiting, .hello(let newMemberNonce)):
            state = .challenged(newMemberNonce: newMemberNonce)
            return .send(JoinMessage.challenge(nonce: nonce).encoded())
        case (.challenged(let newMemberNonce), .proof(let code, let body)):
            let transcript = JoinTranscript(
                newMemberNonce: newMemberNonce, memberNonce: nonce,
                certificateFingerprint: fingerprint)
            state = .ended
            let verdict = tokens.reserve(nowSeconds: nowSeconds) { key in
                transcript.isProven(by: .newMember, code, key: key, body: body)
            }
            switch verdict {
            case .unknown: return Self.refuse(.unknownToken)
            case .expired: return Self.refuse(.expiredToken)
            case .granted(let key, let token):
                return try admit(body, by: token, transcript, key, &tokens)
            }
        default: throw .malformed("a message out of turn")
        }
    }

    private mutating func admit(
        _ body: [UInt8], by token: IssuedToken?, _ transcript: JoinTranscript, _ key: JoinKey,
        _ tokens: inout JoinTokens
    ) throws(JoinFailure) -> Action {
        do throws(JoinFailure) {
            let request = try JoinRequest(encoded: body)
            if let token, token.name != request.name {
                tokens.endReservation(key, isUsed: false)
                return Self.refuse(.never("the token is for a member named \(token.name)"))
            }
            state = .admitting(transcript, key)
            return .admit(request, by: token)
        } catch {
            tokens.endReservation(key, isUsed: false)
            throw error
        }
    }

    /// Returns the last message, after the decision. A grant uses up a single-use token; after a refusal the
    /// token can be used again.
    public mutating func respond(
        _ decision: Result<JoinGrant, JoinRefusal>, tokens: inout JoinTokens
    ) -> [UInt8] {
        guard case .admitting(let transcript, let key) = state else {
            preconditionFailure("an answer without a question")
        }
        state = .ended
        switch decision {
        case .success(let grant):
            tokens.endReservation(key, isUsed: true)
            let body = grant.encoded()
            return JoinMessage.grant(
                code: transcript.code(by: .member, key: key, body: body), body: body
            ).encoded()
        case .failure(let refusal):
            tokens.endReservation(key, isUsed: false)
            return JoinMessage.refusal(refusal).encoded()
        }
    }

    private static func refuse(_ refusal: JoinRefusal) -> Action {
        .refuse(JoinMessage.refusal(refusal).encoded(), because: refusal)
    }
}
