import SeededRandomness
internal import StoreHistory

/// The kinds and rates of faults in one world. Each world has only some kinds, as all faults together would hide
/// errors that a few faults expose.
struct FaultPlan {
    /// The kinds that the seed selected.
    let kinds: [FaultKind]
    /// Nodes whose disks may lose data that they reported as written: fewer than half.
    let frail: [Int]
    let restMicroseconds: ClosedRange<Int64>
    /// The variation of message delays without faults, so that elections and replication overlap in some worlds.
    let idleJitterMicroseconds: Int64
    let tickMicroseconds: Int64
    let interruptsSnapshots: Bool
    /// Whether one node is down most of the time, so that a quorum needs all others.
    let keepsOneAway: Bool
    /// Whether leaders are isolated repeatedly.
    let deposes: Bool
    /// The probability, in permille, that a process ends just before file names become durable.
    let nameCrashPermille: Int
    /// Whether elections are triggered repeatedly while voters crash.
    let contests: Bool
    /// The share of clients, in permille, that stay connected to their node whatever it responds.
    let loyalPermille: Int
    /// The probability, in permille, that the observer compacts when it checks.
    let compactionPermille: Int
    /// The share of large values, in permille.
    let largePermille: Int
    let segmentBytes: Int
    /// Whether the disk of an isolated leader may also be slow.
    let maySlowDisks: Bool
    /// Whether members' states are changed to differ from the others'.
    let injectsDifferences: Bool
    /// Whether initial members start one after the other, with faults before all have started.
    let startsSlowly: Bool
    /// Whether the clock of an isolated leader may be slow.
    let maySkewClocks: Bool
    /// Whether a leader's entries may be lost before it is isolated, while its heartbeats arrive.
    let mayLoseLarge: Bool
    /// Whether a member is added after all others are healthy again. It receives all data.
    let addsLast: Bool
    /// Whether bits are flipped in the data that it receives.
    let flipsLastBits: Bool
    /// Whether one node stays down until a majority has made progress without it.
    let leavesOneDown: Bool

    init(
        _ settings: SimulationSettings, tolerated: Set<FaultKind>, _ random: inout SeededRandom,
        injecting memoryRandom: inout SeededRandom
    ) {
        var possible = FaultKind.allCases.filter { kind in
            settings.faults.contains(kind) && tolerated.contains(kind)
                && (settings.members > 1 || !kind.needsOthers)
        }
        // It has its own times and probabilities.
        injectsDifferences =
            possible.contains(.stateDiverged) && settings.members > 2
            && memoryRandom.chance(permille: 400)
        possible.removeAll {
            [.stateDiverged, .initialMemberLost, .rejoined, .joinerDied, .cleanStop, .lostEnd].contains($0)
        }
        let permille = random.pick([100, 250, 500, 800])
        let chosen = possible.filter { _ in random.chance(permille: permille) }
        kinds = chosen
        startsSlowly =
            settings.members > 1 && settings.fullDisk == nil && !settings.hasSlowDisks && random.chance(permille: 400)
        let crashes = chosen.contains(.crash) || chosen.contains(.powerLoss)
        keepsOneAway = settings.members > 2 && crashes && random.chance(permille: 350)
        interruptsSnapshots = chosen.contains(.snapshotInterrupted)
        let rest = random.pick(
            [
                20_000...600_000, 200_000...2_000_000, 1_000_000...5_000_000,
            ] as [ClosedRange<Int64>])
        let factor = settings.faultRestFactor
        restMicroseconds = rest.lowerBound * factor...rest.upperBound * factor
        // File renames are interrupted mostly where other faults rarely end processes.
        let nameCrash = random.pick(crashes ? [0, 150, 400] : [0, 50, 150])
        let isRare = max(1, Int(factor) / settings.restFactor)
        nameCrashPermille = possible.contains(.powerLoss) ? nameCrash / isRare : 0
        contests =
            settings.members > 2 && possible.contains(.voterCrash)
            && (chosen.contains(.voterCrash) || random.chance(permille: 100))
        // Slow votes make several candidates more likely.
        let jitter: Int64 = random.pick(contests ? [1000, 30_000, 80_000] : [1000, 1000, 30_000])
        // Where the amount of traffic is checked, messages stay in order, as they do between servers.
        idleJitterMicroseconds = settings.fullDisk == nil ? jitter : 0
        tickMicroseconds = random.pick([
            settings.tickMicroseconds, settings.tickMicroseconds / 4,
        ])
        var frail: [Int] = []
        for _ in 0..<((settings.members - 1) / 2) {
            let rest = (0..<settings.members).filter { !frail.contains($0) }
            frail.append(random.pick(rest))
        }
        self.frail = frail
        leavesOneDown = settings.members > 2 && random.chance(permille: 300)
        deposes =
            possible.contains(.leaderIsolation) && settings.members > 2
            && (chosen.contains(.leaderIsolation) || random.chance(permille: 500))
        loyalPermille = random.pick(deposes ? [0, 300, 600] : [0, 0, 300])
        compactionPermille = random.pick([80, 400])
        largePermille = random.pick(settings.fullDisk == nil ? [100, 100, 400, 800] : [400, 800])
        // A member that waits for its next segment sends no heartbeats, so slow disks get the server's size.
        segmentBytes = random.pick(settings.hasSlowDisks ? [512] : [48, 48, 24, 24]) * 1024
        maySlowDisks = possible.contains(.slowDisk)
        maySkewClocks = possible.contains(.clockSkew)
        mayLoseLarge = possible.contains(.largeLost)
        flipsLastBits = possible.contains(.bitRot) && random.chance(permille: 700)
        addsLast = possible.contains(.memberAdded) && random.chance(permille: 500)
    }
}
