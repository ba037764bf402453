public import Authorization
public import Monitoring

/// Where events are written.
public protocol AuditBackend: Sendable {
    /// Receives an event, and returns when the request may go on.
    ///
    /// - Returns: False if the request must fail, as its events could not be written.
    func write(_ event: AuditEvent) async -> Bool
    /// Receives an event after those before it, without waiting for it.
    func enqueue(_ event: AuditEvent)
    /// Returns when all events so far are written, or when that takes too long.
    func flush() async
    /// Events that are missing, by the part of the log that has lost them.
    var losses: [(plugin: String, events: Int64)] { get }
}

/// What is logged, and where.
public final class AuditLog: Sendable {
    private let policy: AuditPolicy
    private let backends: [any AuditBackend]
    private let events = Counter()
    private let refusals = Counter()
    private let requests = AuditPolicy.Level.allCases.map { (level: $0, count: Counter()) }

    public init(policy: AuditPolicy, backends: [any AuditBackend]) {
        (self.policy, self.backends) = (policy, backends)
    }

    /// Returns what the policy says about a request, which is counted.
    public func decision(on asked: Attributes) -> AuditPolicy.Decision {
        let decision = policy.decision(on: asked)
        requests[decision.level.rank].count.increment()
        return decision
    }

    /// Writes an event, and returns when the request may go on.
    ///
    /// - Returns: False if a request that begins with this event must fail.
    public func write(_ event: AuditEvent) async -> Bool {
        events.increment()
        var isWritten = true
        for backend in backends { isWritten = await backend.write(event) && isWritten }
        if !isWritten, event.stage == .requestReceived { refusals.increment() }
        return isWritten
    }

    /// Writes an event without waiting for it.
    public func enqueue(_ event: AuditEvent) {
        events.increment()
        for backend in backends { backend.enqueue(event) }
    }

    /// Returns when all events so far are written, or when that takes too long.
    public func flush() async { for backend in backends { await backend.flush() } }

    /// Metrics with kube-apiserver's names.
    public var families: [MetricFamily] {
        [
            MetricFamily(
                "apiserver_audit_event_total", .counter, "Audit events sent to the log.", events.current),
            MetricFamily(
                "apiserver_audit_level_total", .counter, "Requests by the level that the audit policy gives them.",
                requests.map { .init([(name: "level", value: $0.level.rawValue)], .integer($0.count.current)) }),
            MetricFamily(
                "apiserver_audit_requests_rejected_total", .counter,
                "Requests that failed because their events could not be written.", refusals.current),
            MetricFamily(
                "apiserver_audit_error_total", .counter, "Audit events that could not be written.",
                backends.flatMap { $0.losses }.map {
                    .init([(name: "plugin", value: $0.plugin)], .integer($0.events))
                }),
        ]
    }
}
