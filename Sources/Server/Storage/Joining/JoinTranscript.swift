internal import PKI

/// The data that a proof covers. It binds the proof to one exchange over a TLS connection with one certificate.
///
/// An attacker between the two sides has a different certificate, because a member's key never leaves the
/// member. A proof sent to the attacker is therefore invalid for the other side. The nonces of both sides
/// prevent replays.
struct JoinTranscript: Equatable {
    enum Side: String {
        case newMember = "martlet join 1: new member"
        case member = "martlet join 1: member"
    }

    let newMemberNonce: [UInt8]
    let memberNonce: [UInt8]
    /// SHA-256 of the certificate (DER) of the admitting member, as each side sees it.
    let certificateFingerprint: [UInt8]

    /// Returns the proof that `side` knows the token and sent `body`.
    func code(by side: Side, key: JoinKey, body: [UInt8]) -> [UInt8] {
        // All fields before the body have fixed lengths, so different inputs cannot have the same encoding.
        precondition(
            newMemberNonce.count == JoinMessage.nonceByteCount
                && memberNonce.count == JoinMessage.nonceByteCount
                && certificateFingerprint.count == SHA256.byteCount)
        return SHA256.authenticationCode(
            Array(side.rawValue.utf8) + [0] + newMemberNonce + memberNonce
                + certificateFingerprint + body,
            key: key.bytes)
    }

    /// Whether `code` is the proof that ``code(by:key:body:)`` returns.
    func isProven(by side: Side, _ code: [UInt8], key: JoinKey, body: [UInt8]) -> Bool {
        equalsInConstantTime(code, self.code(by: side, key: key, body: body))
    }
}
