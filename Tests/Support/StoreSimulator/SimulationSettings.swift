import SeededRandomness

/// Parameters of a simulated world. Together with the seed, they determine all events.
package struct SimulationSettings: Sendable {
    /// The number of initial members.
    package var members = 3
    /// The number of additional nodes, for members that are added.
    package var sparesMax = 2
    package var clients = 4
    /// The longest interval between ticks; some seeds use a quarter of it.
    package var tickMicroseconds: Int64 = 100_000
    package var electionTicks = 10
    /// The duration of the phase with faults.
    package var chaosSeconds: Int64 = 30
    /// The possible faults; a seed selects some of them.
    package var faults = Set(FaultKind.allCases)
    /// Multiplies a seed's intervals between faults.
    package var faultRestFactor: Int64 = 1
    /// Multiplies the intervals of members' periodic work.
    package var restFactor = 1
    /// Whether ticks without an effect are skipped.
    package var leavesTicksOut = true
    /// A client's longest pause between two calls.
    package var restMicrosecondsMax: Int64 = 200_000
    /// Whether clients call during faults, however rarely they call otherwise.
    package var clientsComeAtFaults = false
    /// The timeout of a client's call.
    package var callMicrosecondsMax: Int64 = 2_000_000

    /// The member whose disk is full for most of the time.
    package private(set) var fullDisk: FullDiskRole?

    /// Whether every sync takes three election timeouts.
    package private(set) var hasSlowDisks: Bool = false

    /// Whether members are also stopped in good order, after which their logs may lose their ends.
    package var stopsCleanly: Bool = false

    /// Whether the operator grows the cluster to all nodes and shrinks it to one, again and again.
    package private(set) var grows = false

    /// One member grows to five and shrinks again, while new members die. Clients write little, as after an
    /// installation, so that an empty log lacks only a few entries.
    package mutating func makeGrowing() {
        grows = true
        members = 1
        sparesMax = 4
        restMicrosecondsMax = 2_000_000
        chaosSeconds *= 4
        faultRestFactor = 8
    }

    /// A steady load on busy machines, with one full disk and no other fault.
    package mutating func makeFullDisk(of role: FullDiskRole) {
        fullDisk = role
        faults = []
        restMicrosecondsMax = 50_000
    }

    /// All disks are equally slow, and the leader crashes once. Clients wait for their responses.
    package mutating func makeSlowDisks() {
        hasSlowDisks = true
        faults = []
        chaosSeconds *= 10
        callMicrosecondsMax = 20 * electionMicroseconds
    }

    /// Many clients with frequent calls and short timeouts, so that isolated or new leaders have many pending
    /// operations.
    package mutating func makeBusy() {
        (clients, restMicrosecondsMax, callMicrosecondsMax) = (10, 20_000, 300_000)
    }

    /// Clients whose calls time out before a stalled disk or an isolated leader can respond.
    package mutating func makeHasty() {
        makeBusy()
        callMicrosecondsMax = 100_000
    }

    /// Many clients with timeouts so long that they wait until a failed member is detected.
    package mutating func makePatient() {
        makeBusy()
        callMicrosecondsMax = 4_000_000
    }

    /// Clients with rare calls, for a long time.
    package mutating func makeLeisurely() {
        restMicrosecondsMax = 2_000_000
        chaosSeconds *= 4
    }

    /// A typical cluster for two hours: clients call every few seconds or minutes, and faults are minutes apart.
    /// Finds errors that depend on elapsed time, and rare ones.
    ///
    /// Each seed has its own intervals between calls and faults, and its own heartbeat interval, as for members at
    /// different distances.
    package mutating func makeLong(seed: UInt64) {
        var random = SeededRandom(seed: mixed(seed))
        chaosSeconds *= 240
        restMicrosecondsMax = random.spread(10_000_000...600_000_000)
        faultRestFactor = random.spread(30...600)
        restFactor = Int(min(restMicrosecondsMax / 200_000, 600))
        clientsComeAtFaults = random.chance(permille: 700)
        tickMicroseconds = random.spread(100_000...1_000_000)
        electionTicks = random.pick([10, 10, 20])
        callMicrosecondsMax = random.spread(500_000...10_000_000)
        silenceMicrosecondsMax = 300_000_000
    }

    /// Spreads the same number of events over up to 64 times the duration. Each seed has its own factor, as frequent
    /// and rare faults find different errors. ``makeLong(seed:)`` continues where this range ends.
    package mutating func drawPace(seed: UInt64) {
        var random = SeededRandom(seed: mixed(seed))
        let factor = random.spread(1...64)
        chaosSeconds *= factor
        faultRestFactor *= factor
        restMicrosecondsMax *= factor
        restFactor *= Int(factor)
        tickMicroseconds = random.spread(tickMicroseconds...4 * tickMicroseconds)
        if clients > 4 { clients = Int(random.spread(4...Int64(clients))) }
    }

    package init(members: Int = 3) {
        self.members = members
        if members == 1 { sparesMax = 0 }
    }

    /// The minimum election timeout of a follower.
    var electionMicroseconds: Int64 { tickMicroseconds * Int64(electionTicks) }
    /// The time within which every client must make progress once a majority is healthy.
    var progressMicrosecondsMax: Int64 { 10 * electionMicroseconds }
    /// The number of ticks after their start for which initial members may wait for each other.
    static let bootstrapTicks: Int64 = 110
    /// The time within which all members must become equal once all are healthy. It allows for replacing members one
    /// after the other.
    var settlingMicrosecondsMax: Int64 { 40 * electionMicroseconds }
    /// The time after which the operator repeats a request.
    var stepMicrosecondsMax: Int64 { 20 * tickMicroseconds }
    /// The interval at which the observer decides whether to compact.
    var observerMicroseconds: Int64 { max(500_000, 5 * restMicrosecondsMax / 2) }
    /// A client connects to another member if a watch has been silent for this long.
    package var silenceMicrosecondsMax: Int64 = 3_000_000

    /// The interval of progress notifications for watches.
    func progressTicks(_ tickMicroseconds: Int64) -> Int {
        max(10, Int(silenceMicrosecondsMax / (3 * tickMicroseconds)))
    }
}
