internal import PKI

/// What a member stores of a token: enough to check a proof, but not the token itself.
public struct JoinKey: Equatable, Sendable {
    let bytes: [UInt8]

    public init(token: String) {
        bytes = SHA256.authenticationCode(
            Array(token.utf8), key: Array("martlet join token 1".utf8))
    }

    public static func == (left: JoinKey, right: JoinKey) -> Bool {
        equalsInConstantTime(left.bytes, right.bytes)
    }
}

/// The tokens that admit new members to a cluster. Has no clock: times are seconds since 1970.
///
/// A token made for one member works once, at any member that has received it. The token for a cluster's first
/// members works for all of them, any number of times.
public struct JoinTokens: Sendable {
    private struct Entry: Sendable {
        let key: JoinKey
        let expiresSeconds: Int64
        /// Nil for a token that works for all initial members.
        let issued: IssuedToken?
        /// A client proved knowledge of the token, and its admission is in progress.
        var isReserved = false
    }

    public enum Verdict: Equatable, Sendable {
        /// Must be completed with ``endReservation(_:isUsed:)``.
        case granted(JoinKey, for: IssuedToken?)
        case expired
        /// Unknown, already used, or in use.
        case unknown
    }

    /// Valid tokens at a time.
    public static let countMax = 64
    public static let validSecondsDefault: Int64 = 3_600
    public static let validSecondsMax: Int64 = 30 * 86_400
    /// Shorter tokens could be guessed.
    public static let tokenBytesMin = 16
    public static let tokenBytesMax = 256
    /// Random bytes in a generated token.
    public static let randomByteCount = 20

    private var entries: [Entry] = []
    private let secret: [UInt8]

    /// - Parameter secret: Known to the members of the cluster only.
    public init(secret: [UInt8]) { self.secret = secret }

    /// Whether an operator may use `token`: one word of printable ASCII, long enough.
    public static func isToken(_ token: String) -> Bool {
        (tokenBytesMin...tokenBytesMax).contains(token.utf8.count)
            && token.utf8.allSatisfy { (33...126).contains($0) }
    }

    /// Creates a single-use token. Returns nil if the number of valid tokens is at its limit.
    ///
    /// - Parameters:
    ///   - name: The member that the token is for.
    ///   - random: ``randomByteCount`` random bytes that are not used elsewhere.
    public func issue(
        for name: String, random: [UInt8], nowSeconds: Int64, validSeconds: Int64 = validSecondsDefault
    ) -> IssuedToken? {
        precondition(random.count == Self.randomByteCount && validSeconds > 0)
        guard entries.count(where: { $0.expiresSeconds > nowSeconds }) < Self.countMax else { return nil }
        return IssuedToken(
            number: random, name: name,
            expiresSeconds: nowSeconds + min(validSeconds, Self.validSecondsMax))
    }

    /// The token's text for the joining member: 42 letters and digits.
    public func text(of token: IssuedToken) -> String { token.text(secret: secret) }

    /// Replaces the unused tokens of the cluster by `issued`.
    public mutating func setIssued(_ issued: [IssuedToken]) {
        let old = entries.filter { $0.issued != nil }
        entries.removeAll { $0.issued != nil }
        for token in issued {
            entries.append(
                old.first { $0.issued == token }
                    ?? Entry(
                        key: JoinKey(token: text(of: token)), expiresSeconds: token.expiresSeconds,
                        issued: token))
        }
    }

    /// Admits every client that knows `token`, any number of times.
    public mutating func acceptBootstrapToken(_ token: String) {
        let key = JoinKey(token: token)
        entries.removeAll { $0.key == key }
        entries.append(Entry(key: key, expiresSeconds: .max, issued: nil))
    }

    /// Finds the token that a client proved to know, and reserves it.
    ///
    /// - Parameter isProven: Whether the proof was made with that key.
    mutating func reserve(nowSeconds: Int64, isProven: (JoinKey) -> Bool) -> Verdict {
        guard let index = entries.firstIndex(where: { isProven($0.key) && !$0.isReserved }) else {
            return .unknown
        }
        guard entries[index].expiresSeconds > nowSeconds else { return .expired }
        entries[index].isReserved = entries[index].issued != nil
        return .granted(entries[index].key, for: entries[index].issued)
    }

    /// Ends a reservation of ``reserve(nowSeconds:isProven:)``. A used token is removed.
    mutating func endReservation(_ key: JoinKey, isUsed: Bool) {
        guard let index = entries.firstIndex(where: { $0.key == key && $0.isReserved }) else { return }
        if isUsed { entries.remove(at: index) } else { entries[index].isReserved = false }
    }
}
