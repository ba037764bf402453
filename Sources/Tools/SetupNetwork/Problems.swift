import APIErrors

/// The failures of steps that do not depend on each other.
struct Problems: Sendable {
    private(set) var lines: [String] = []

    mutating func add(_ found: [String]) { lines += found }

    /// Returns nil if the step fails.
    @discardableResult
    mutating func attempt<Answer>(_ context: String = "", _ step: () async throws -> Answer) async -> Answer? {
        do { return try await step() } catch {
            let cause: String = (error as? APIError)?.message ?? "\(error)"
            lines.append(context.isEmpty ? cause : "\(context): \(cause)")
            return nil
        }
    }
}
