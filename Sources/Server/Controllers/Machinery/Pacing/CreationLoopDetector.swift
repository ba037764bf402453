import APIClient
import Wire

/// Finds out whether the objects that one key creates are lost as fast as they are replaced. It follows one at a time.
struct CreationLoopDetector: Sendable {
    struct Sample: Sendable {
        let type: MessageType
        let key: ObjectKey
        let uid: String
        /// The uid of the controller that it was meant to have.
        let owner: String?
    }

    /// What has become of a sample. It is `unrecognized` if its controller has tried to create it again.
    enum Fate: String, Sendable { case exists, ready, deleted, ended, released, unrecognized }

    /// An object that never becomes ready has survived after this time.
    static let survivalMin: Duration = .seconds(4)
    /// One loss, such as `kubectl delete pods --all`, is no loop however large. This many replacements must follow.
    private static let replacementsMin: Int = 20

    private(set) var sample: Sample?
    /// Nil unless the key loops.
    private(set) var since: Duration?
    private var sampledAt: Duration = .zero
    private var wasReady: Bool = false
    private var countSinceSample: Int = 0
    private var replacementCount: Int = 0
    /// The key's progress at the first loss.
    private var progress: Int?

    /// Returns whether the sample was lost in a loop.
    mutating func review(_ fate: Fate, now: Duration, progress current: () -> Int) -> Bool {
        wasReady = wasReady || fate == .ready
        // Objects that last longer than this are replaced more slowly than the rate limit allows.
        let lifeMin: Duration = max(
            ReconcileHistory.time(ofRound: countSinceSample), wasReady ? .zero : Self.survivalMin)
        let isOld: Bool = now - sampledAt >= min(lifeMin, Retry.pauseMax)
        let isLost: Bool = fate != .exists && fate != .ready
        // A pause of the rate limit can delay the news of a loss.
        guard isLost, !isOld || since != nil || fate == .unrecognized else {
            if isOld { self = CreationLoopDetector() }
            return false
        }
        if case let current = current(), current != progress {
            self = CreationLoopDetector()
            progress = current
        }
        sample = nil
        if replacementCount >= Self.replacementsMin { since = since ?? now }
        return since != nil
    }

    /// Records the creation of `count` objects, of which `newest` is one.
    mutating func record(_ newest: Sample, count: Int, now: Duration) {
        if sample == nil {
            sample = newest
            sampledAt = now
            wasReady = false
            countSinceSample = 0
        }
        countSinceSample += count
        replacementCount += count
    }
}
