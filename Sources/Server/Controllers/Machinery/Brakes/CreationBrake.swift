import APIClient
import Wire

/// Slows down the work on one key while the objects that it creates do not last.
///
/// It follows a few of those objects. It engages when they and their replacements are lost soon after their creation, and is released
/// when one survives. The number of creations alone never engages it.
struct CreationBrake: Sendable {
    /// What has happened to a created object.
    enum Loss: Sendable {
        case deleted, failed, released
        /// The controller has tried to create it again.
        case unrecognized
    }

    /// A created object that stands for some others.
    struct Witness: Sendable {
        let type: MessageType
        let key: ObjectKey
        let uid: String
        /// The uid of the controller that it was meant to have.
        let owner: String?
        fileprivate var weight: Int = 1
        fileprivate var createdAt: Duration = .zero
        /// The key's creations before those of this witness's round.
        fileprivate var createdBefore: Int = 0
        /// Whether it was created after a loss. One loss, such as `kubectl delete pods --all`, is no loop however large.
        fileprivate var isReplacement: Bool = false
        /// Whether the controller has seen it in a later round. It may release or delete it then.
        fileprivate var isSeen: Bool = false

        init(type: MessageType, key: ObjectKey, uid: String, owner: String?) {
            self.type = type
            self.key = key
            self.uid = uid
            self.owner = owner
        }
    }

    /// The creations of one round while the brake is engaged.
    static let probeCount: Int = 2
    static let witnessesPerRound: Int = 4
    /// An object that lasts for this time has survived.
    static let youth: Duration = .seconds(4)
    /// Among many creations, it must last as long as kube-controller-manager would need for them.
    private static let youthPerCreation: Duration = .milliseconds(50)
    private static let youthMax: Duration = .seconds(30)
    private static let lostCountMin: Int = 20
    private static let pauseFirst: Duration = .milliseconds(500)

    private(set) var witnesses: [Witness] = []
    private var createdCount: Int = 0
    private var hasLost: Bool = false
    /// The replacements that were lost too.
    private var lostCount: Int = 0
    private var pause: Duration = .zero
    private(set) var pausedUntil: Duration = .zero
    /// Whether the last round has left creations for later.
    private var isProbing: Bool = false
    /// Nil unless it is engaged.
    private(set) var engagedAt: Duration?

    init() {}

    /// The brake that an earlier leader has engaged.
    init(engagedAt: Duration, pausedUntil: Duration) {
        self.engagedAt = engagedAt
        self.pausedUntil = pausedUntil
        pause = Retry.pauseMax
    }

    /// Returns how long the key must not be reconciled; nil if it may.
    func hold(now: Duration) -> Duration? {
        guard engagedAt != nil else { return nil }
        if pausedUntil > now { return witnesses.isEmpty ? pausedUntil - now : min(pausedUntil - now, Self.youth) }
        return isProbing && verdictAt > now ? verdictAt - now : nil
    }

    /// When the newest objects will have lasted long enough.
    var verdictAt: Duration { witnesses.last.map { $0.createdAt + Self.youth } ?? .zero }

    /// Finds out what has become of the witnesses. Returns the loss for which a pause begins.
    ///
    /// - Parameter taken: The objects that could not be created, because they exist.
    mutating func review(now: Duration, taken: [ObjectKey] = [], loss: (Witness) -> Loss?) -> (Witness, Loss)? {
        var lost: [(Witness, Loss)] = []
        var pending: [Witness] = []
        for witness in witnesses {
            let youth: Duration = Self.youthPerCreation * (createdCount - witness.createdBefore)
            let isOld: Bool = now - witness.createdAt >= min(max(youth, Self.youth), Self.youthMax)
            // While the brake is engaged, a loss may be noticed late.
            let isJudged: Bool = !isOld || engagedAt != nil
            if let found = taken.contains(witness.key) ? .unrecognized : isJudged ? loss(witness) : nil {
                lost.append((witness, found))
            } else if isOld, witness.isSeen || engagedAt == nil {
                release()
                return nil
            } else {
                pending.append(witness)
            }
        }
        witnesses = pending
        guard !lost.isEmpty, pausedUntil <= now else { return nil }
        hasLost = true
        lostCount += lost.reduce(0) { $0 + ($1.0.isReplacement ? $1.0.weight : 0) }
        guard engagedAt != nil || lostCount >= Self.lostCountMin else { return nil }
        if engagedAt == nil {
            engagedAt = now
            createdCount = 0
        }
        pause = min(max(pause * 2, Self.pauseFirst), Retry.pauseMax)
        pausedUntil = now + pause
        return lost.first
    }

    /// Records a round of work, with some of the `count` objects that it has created.
    mutating func record(_ created: [Witness], count: Int, hasPostponed: Bool, now: Duration) {
        for index in witnesses.indices { witnesses[index].isSeen = true }
        for var witness in created {
            witness.isReplacement = hasLost
            witness.weight = (count + created.count - 1) / created.count
            witness.createdAt = now
            witness.createdBefore = createdCount
            witnesses.append(witness)
        }
        // The oldest reveal a loop of many objects, and the newest one of a few among many that last.
        let kept: Int = Self.witnessesPerRound
        if witnesses.count > 2 * kept { witnesses.removeSubrange(kept..<witnesses.count - kept) }
        createdCount += count
        isProbing = hasPostponed
        // A StatefulSet deletes a failed pod in one round, and creates the next one in another.
        if engagedAt != nil, count == 0, witnesses.isEmpty, pausedUntil + Self.youth <= now { release() }
    }

    /// One slow eviction must not start the count again. Until a further object survives, any loss engages the brake.
    private mutating func release() {
        var released: CreationBrake = CreationBrake()
        if engagedAt != nil {
            released.lostCount = Self.lostCountMin
            released.pause = pause / 2
        }
        self = released
    }
}
