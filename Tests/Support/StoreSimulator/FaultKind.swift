/// All faults in a simulated world.
package enum FaultKind: String, Hashable, Sendable, CaseIterable {
    // Network
    case loss, duplication, reordering, delay
    case cloggedLink = "clogged link"
    case partition
    case asymmetricPartition = "asymmetric partition"
    /// A leader is isolated and another one is elected.
    case leaderIsolation = "busy leader cut off"
    /// Messages above a size limit are lost, smaller ones arrive.
    case largeLost = "large messages lost"
    // Process
    case crash
    case pause
    case clockJump = "clock jump"
    case clockSkew = "clock skew"
    /// A member crashes that has just voted or become a candidate.
    case voterCrash = "crash of a voter"
    case rollingUpgrade = "rolling upgrade"
    case cleanStop = "clean stop"
    case snapshotInterrupted = "snapshot install interrupted"
    // Disk
    case powerLoss = "crash that loses what was not synced"
    case tornWrite = "torn write"
    case bitRot = "bit rot"
    case lostWrite = "lost write"
    case misdirectedWrite = "misdirected write"
    /// The end of a log is cut, overwritten or deleted after a clean stop.
    case lostEnd = "lost end of a log"
    case writeFails = "EIO on write"
    case syncFails = "EIO on sync"
    case diskFull = "disk full"
    case slowDisk = "slow disk"
    case diskLoss = "loss of a whole disk and rejoin"
    /// It is restarted with its original settings and an empty disk.
    case initialMemberLost = "initial member that lost its disk"
    // Memory
    /// A member's state differs from the others'.
    case stateDiverged = "state diverged"
    // Members
    /// A member requests a new ID itself.
    case rejoined = "member rejoined"
    case memberAdded = "member added"
    /// A new member ends before, during or soon after its first start.
    case joinerDied = "joiner died"
    case memberPromoted = "member promoted"
    case memberRemoved = "member removed"
    case leadershipTransferred = "leadership transferred"

    /// Whether a member's disk loses data that it reported as written. Limited to fewer than half of the members at a
    /// time, as no store survives more.
    var isDamage: Bool {
        switch self {
        case .bitRot, .lostWrite, .misdirectedWrite, .diskLoss: true
        default: false
        }
    }

    /// Whether it needs other members, to recover from it or to transfer leadership to.
    var needsOthers: Bool {
        switch self {
        case .memberAdded, .memberPromoted, .memberRemoved, .leadershipTransferred,
            .snapshotInterrupted, .partition, .asymmetricPartition, .cloggedLink,
            .leaderIsolation, .stateDiverged, .largeLost, .voterCrash, .initialMemberLost, .rejoined:
            true
        default: isDamage
        }
    }
}

/// The number of times that each kind of fault had an effect. A planned fault counts only if it lost, refused,
/// changed or disconnected something.
package struct FaultCounts: Sendable, Equatable {
    private var counts: [FaultKind: Int] = [:]

    package init() {}

    package subscript(kind: FaultKind) -> Int { counts[kind] ?? 0 }
    mutating func add(_ kind: FaultKind) { counts[kind, default: 0] += 1 }

    package mutating func add(_ other: FaultCounts) {
        counts.merge(other.counts) { $0 + $1 }
    }
}
