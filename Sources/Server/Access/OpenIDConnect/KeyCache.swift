/// The known keys of an issuer, and when to fetch them. Has no clock and no socket.
struct KeyCache {
    typealias Instant = ContinuousClock.Instant

    /// The shortest time from one fetch to the next, however many tokens name unknown keys.
    static let pauseMin = Duration.seconds(10)
    /// Keys of this age are fetched again, so that one that the issuer has withdrawn does not stay trusted.
    static let ageMax = Duration.seconds(3_600)

    private(set) var keys = IssuerKeys()
    /// Why the last fetch failed; nil if it did not.
    private(set) var problem: IssuerError?
    private var fetchedAt: Instant?
    private var triedAt: Instant?

    /// Whether to fetch the keys for a token.
    ///
    /// - Parameter isVerified: Whether a known key has signed the token.
    func isFetchDue(isVerified: Bool, now: Instant) -> Bool {
        if let triedAt, now - triedAt < Self.pauseMin { return false }
        guard isVerified, let fetchedAt else { return true }
        return now - fetchedAt >= Self.ageMax
    }

    /// Records the end of a fetch. A failed one leaves the keys as they are.
    mutating func receive(_ result: Result<IssuerKeys, IssuerError>, now: Instant) {
        triedAt = now
        switch result {
        case .success(let keys): (self.keys, fetchedAt, problem) = (keys, now, nil)
        case .failure(let error): problem = error
        }
    }
}
