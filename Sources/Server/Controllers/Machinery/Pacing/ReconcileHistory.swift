import APIClient
import APIErrors
import Kubernetes
import PKI
import Wire

/// When a key is reconciled again if nothing changes before.
struct NextReconcile: Sendable {
    enum Reason: Sendable { case requested, changed, postponed, rateLimit, review, noEffect, polling, quota, budget }

    var due: (delay: Duration, reason: Reason)?
    /// Whether the queue's backoff applies too.
    var backsOff: Bool = false
    /// The cause for the event `NoProgress`.
    var warning: String?

    /// The shortest delay counts.
    fileprivate mutating func request(_ delay: Duration?, _ reason: Reason) {
        if let delay, due.map({ delay < $0.delay }) ?? true { due = (delay, reason) }
    }
}

/// What is remembered of one key's recent reconciles. Decides its next one, and has no lock, clock or queue.
///
/// The keys that loop share about the rate that Kubernetes gives a whole controller, so a wrong guess does no harm.
struct ReconcileHistory: Sendable {
    /// A key that has written nothing for this time starts afresh.
    static let memory: Duration = .seconds(30)
    /// A key that has polled for the same thing for this time is slowed down.
    static let pollingMax: Duration = .seconds(60)
    /// The pause of a key that has exceeded its budget.
    private static let longPause: Duration = .seconds(300)

    /// What the key polls for, as a digest, and since when.
    var polls: TimerTable.Starts = [:]
    private(set) var writtenAt: Duration?
    private(set) var creations: CreationLoopDetector = CreationLoopDetector()
    private(set) var updates: UpdateLoopDetector = UpdateLoopDetector()
    private var pausedUntil: Duration = .zero
    /// The nodes or names whose pods wait for the end of the pause. If there are none, the whole key waits.
    private var pausedIdentities: Set<String> = []

    /// The time of `count` writes at kube-controller-manager's 20 requests per second, with the status updates and
    /// deletions that accompany a round.
    static func time(ofRound count: Int) -> Duration { .milliseconds(50) * (count + 4) }

    /// Returns how long the key must not be reconciled; nil if it may.
    func pause(now: Duration) -> Duration? { pausedUntil > now && pausedIdentities.isEmpty ? pausedUntil - now : nil }

    /// What a reconcile that begins now may create.
    func allowance(now: Duration) -> CreationAllowance {
        guard creations.since != nil else { return CreationAllowance() }
        if pausedIdentities.isEmpty { return CreationAllowance(count: CreationAllowance.loopCountMax) }
        return CreationAllowance(pausedIdentities: pausedUntil > now ? pausedIdentities : [])
    }

    /// Whether the key has neither written nor been paused lately.
    func isOutdated(now: Duration) -> Bool { writtenAt.map { now - max($0, pausedUntil) >= Self.memory } ?? false }

    /// - Parameters:
    ///   - extendSharedPause: Adds to the pause of all looping keys of the controller, and returns its end.
    ///   - progress: Returns a number that changes with the key's spec or other real progress. It can be costly.
    mutating func next(
        after results: Attempt.Results, _ result: Result<Duration?, APIError>, now: Duration,
        extendSharedPause: (Duration) -> Duration, progress: () -> Int
    ) -> NextReconcile {
        if isOutdated(now: now) { creations = CreationLoopDetector() }
        var next: NextReconcile = NextReconcile()
        next.warning = limitLoops(results, now: now, extendSharedPause, progress: progress)
        next.request(results.changeDelay, .changed)
        next.request(results.quotaDelay, .quota)
        if creations.since != nil { next.request(CreationLoopDetector.survivalMin, .review) }
        switch result {
        case _ where results.exceeded != nil: next.request(Self.longPause, .budget)
        case .success(let delay):
            let stall: String? = trackPolling(results, now: now)
            next.warning = next.warning ?? stall
            let isSlow: Bool = stall != nil && results.awaited != nil
            next.request(isSlow ? Retry.pauseMax : delay, isSlow ? .polling : .requested)
            if results.unchanged != nil { next.request(Retry.pauseMax, .noEffect) }
            if results.allowance.hasPostponed { next.request(max(.zero, pausedUntil - now), .postponed) }
        case .failure(let error):
            // The backoff of one failed write must not delay the others that become due.
            next.request(results.expiry.flatMap { $0 > .zero ? $0 : nil }, .requested)
            next.backsOff = error.trigger != .quota || results.quotaDelay == nil || results.hasOtherFailure
        }
        if let pause = pause(now: now), let due = next.due, due.delay < pause { next.due = (pause, .rateLimit) }
        return next
    }

    /// Starts or extends a pause for the writes that belong to a loop. Returns the cause of a loop.
    private mutating func limitLoops(
        _ results: Attempt.Results, now: Duration, _ extendSharedPause: (Duration) -> Duration, progress: () -> Int
    ) -> String? {
        var cause: String?
        if let sample = creations.sample, creations.review(results.fate, now: now, progress: progress) {
            cause = "each \(sample.type.kind) that it creates \(Self.text(of: results.fate))"
        }
        if let sample = results.sample { creations.record(sample, count: results.created.count, now: now) }
        let created: [Message] = creations.since == nil ? [] : results.created
        var count: Int = created.count
        for (sent, path, _) in results.updates where updates.record(sent, at: path, now: now, progress: progress) {
            count += 1
            cause =
                "each update of \(sent.type.kind) \(ObjectKey(of: sent)) is undone at once: "
                + "check mutating admission, and other writers of that object"
        }
        if !results.created.isEmpty || !results.updates.isEmpty { writtenAt = now }
        guard count > 0 else { return cause }
        if pausedUntil <= results.start {
            pausedUntil = results.start + Self.time(ofRound: 0)
            pausedIdentities = []
        }
        let writeTime = Self.time(ofRound: count) - Self.time(ofRound: 0)
        pausedUntil = max(pausedUntil + writeTime, extendSharedPause(writeTime))
        let identities: [String] = created.compactMap(CreationAllowance.identity)
        pausedIdentities = identities.isEmpty ? [] : pausedIdentities.union(identities)
        return cause
    }

    /// Returns a cause if the key has polled for the same thing for too long.
    private mutating func trackPolling(_ results: Attempt.Results, now: Duration) -> String? {
        let ignored: String? = results.unchanged.map {
            "Its update of \($0.type.kind) \(ObjectKey(of: $0)) has no effect: check mutating admission"
        }
        let awaited: String? = results.awaited ?? ignored
        polls = awaited.map { SHA256.hexDigest(Array($0.utf8)) }.map { [$0: polls[$0] ?? now] } ?? [:]
        guard let awaited, let start = polls.values.first, now - start >= Self.pollingMax else { return nil }
        return "nothing changes. \(awaited)"
    }

    private static func text(of fate: CreationLoopDetector.Fate) -> String {
        switch fate {
        case .ended: "ends at once: check the status of those that have failed"
        case .released: "loses its owner or the selected labels: check mutating admission"
        case .unrecognized: "is stored with another template: check mutating admission"
        default: "is deleted at once: check the namespace's events for failures and evictions, and the audit log"
        }
    }
}
