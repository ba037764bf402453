import StrategyHost

/// Why a strategy or a shadow does not do what the policy says.
struct StrategyProblem: Equatable, Sendable {
    /// A failed call of the strategy is a problem for so long. Pending pods are retried more often.
    static let failureLifetime: Duration = .seconds(60)

    /// Why it was rejected; nil if only its calls fail.
    let refusal: PluginRefusal?
    var message: String

    /// The reason of the condition.
    var reason: String { refusal == nil ? "CallsFailed" : "Refused" }

    /// Returns nil if the active strategy is the requested one, and none of its recent calls has failed.
    init?(ofStrategyIn host: PluginHost, refusal: PluginRefusal?, now: Duration) {
        var sentences: [String] = refusal.map { [$0.reason] } ?? []
        if let failed = host.failedCalls, now < failed.lastAt + Self.failureLifetime {
            sentences.append("\(failed.cause.reason); \(failed.effect)")
        }
        if host.isOutOfService, host.active.hasFilter {
            sentences.append("new pods stay pending until the filter works or you select another strategy")
        }
        guard !sentences.isEmpty else { return nil }
        self.refusal = refusal
        message = sentences.joined(separator: "; ")
    }

    /// Returns nil if the shadow is the requested one, and none of its calls has failed.
    init?(ofShadowIn host: PluginHost, refusal: PluginRefusal?) {
        self.refusal = refusal
        if let refusal {
            message = refusal.reason
            return
        }
        guard let shadow = host.shadow, shadow.failedCalls > 0 else { return nil }
        let cause: String = host.shadowFailure?.reason ?? "strategy \(shadow.id) has failed under an earlier leader"
        message = "\(cause); it is not promoted, so correct it and select it again"
    }
}
