public import Wire

extension APIError {
    /// 413 with the limit, or 504 for a request that was cancelled.
    public init(_ exceeded: Budget.Exceeded) {
        guard exceeded != .cancelled else {
            self = .timeout("the request \(exceeded)")
            return
        }
        let remedy =
            exceeded == .depth ? "nest its values less deeply" : "shorten its lists or simplify its expressions"
        self.init(code: 413, reason: .requestEntityTooLarge, message: "the request \(exceeded): \(remedy)")
    }
}

extension Budget {
    /// Spends from the current budget, and fails the request if any of its work has stopped early.
    public static func chargeRequest(steps: Int = 0, bytes: Int = 0) throws(APIError) {
        do { try charge(steps: steps, bytes: bytes) } catch { throw APIError(error) }
    }

    /// Runs a request with a new budget. An error may be a consequence of work that has stopped early, so the limit is
    /// reported in its place. `work` must check the budget before it has any effect or returns a result.
    nonisolated(nonsending) public static func request<Value>(
        _ work: nonisolated(nonsending) () async throws(APIError) -> Value
    ) async throws(APIError) -> Value {
        let budget = Budget()
        do throws(APIError) { return try await budget.run(work) } catch {
            throw budget.exceeded.map(APIError.init) ?? error
        }
    }
}
