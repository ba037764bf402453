/// Why the old pod of a surge stays although its replacement has passed the probation.
struct SurgeObstacle: Equatable, Sendable {
    static let durationMax: Duration = .seconds(120)

    let message: String
    /// What follows after ``durationMax``; nil for a 429 that is awaited without a limit.
    let moveFailure: MoveFailure?

    init(_ message: String, then moveFailure: MoveFailure?) {
        self.message = message
        self.moveFailure = moveFailure
    }
}
