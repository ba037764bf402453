import SeededRandomness
package import StoreHistory

/// A guarantee that was violated in a simulated world.
package enum SimulationViolation: Error, Hashable, Sendable {
    case history(Violation)
    case twoLeaders(term: UInt64, MemberNumber, MemberNumber)
    /// Two members have applied the same part of the log, but their states differ.
    case diverged(at: UInt64, MemberNumber, MemberNumber)
    /// A running member's applied index has decreased.
    case wentBack(MemberNumber, from: UInt64, to: UInt64)
    /// A member stopped without a fault that explains it.
    case halted(member: String, Halt)
    /// An invariant between members is violated.
    case invariant(String)
    /// Clients made no progress within ten election timeouts although a majority was healthy.
    case noProgress(clients: [Int])
    /// Members' states did not become equal although all members were healthy.
    case unsettled(String)
    /// The leader changed without need while this member's disk was full, or after it had space again.
    case leaderChanged(fullDisk: String)
    /// Slow disks have stopped the writes, or changed the leader.
    case slowDisks(String)

    package var name: String {
        switch self {
        case .history(let violation): violation.rule.rawValue
        case .twoLeaders: "one leader a term"
        case .diverged: "members that applied the same are the same"
        case .wentBack: "what is applied stays applied"
        case .halted: "no member gives up without a cause"
        case .invariant: "what holds between members at every step"
        case .noProgress: "clients get on when a majority is well"
        case .unsettled: "members become equal when all is well"
        case .leaderChanged: "a full disk causes no needless leader change"
        case .slowDisks: "writes go on if all disks are slow"
        }
    }

    package func text(_ history: History?) -> String {
        guard case .history(let violation) = self else { return "broken: \(name)\n  \(self)" }
        return history.map { violation.report(of: $0) } ?? "\(violation)"
    }
}

/// The result of one seed.
package struct SimulationReport: Sendable {
    package var simulatedMicroseconds: Int64
    package var events: Int
    package var operations: Int
    package var faults: FaultCounts
    /// Equal for two runs of the same seed.
    package var traceHash: UInt64
    package var violations: [SimulationViolation]
    /// Kept only if there is a violation.
    package var history: History?
}

/// The results of many seeds.
package struct SimulationTotals: Sendable {
    package private(set) var seeds = 0
    package private(set) var simulatedMicroseconds: Int64 = 0
    package private(set) var events = 0
    package private(set) var operations = 0
    package private(set) var faults = FaultCounts()
    package private(set) var failed: [UInt64] = []
    /// Equal for two runs of the same seeds.
    package private(set) var traceHash: UInt64 = 0

    package init() {}

    package mutating func add(_ report: SimulationReport, seed: UInt64) {
        seeds += 1
        simulatedMicroseconds += report.simulatedMicroseconds
        events += report.events
        operations += report.operations
        faults.add(report.faults)
        traceHash = mixed(traceHash ^ report.traceHash)
        if !report.violations.isEmpty { failed.append(seed) }
    }

    package var simulatedYears: Double {
        Double(simulatedMicroseconds) / 1e6 / (365.25 * 86400)
    }
}

/// Runs worlds for each planted defect, one for each seed, until one of them detects it.
package struct MutationGate<Machine: SimulatedMachine> {
    package struct Row: Sendable {
        package var defect: Machine.Defect
        /// The number of seeds that were needed; nil if none of them detected it.
        package var seeds: Int?
        package var violation: SimulationViolation?
    }

    private let settings: [SimulationSettings]
    private let seedsMax: Int

    /// - Parameter settings: Used in turn.
    package init(settings: [SimulationSettings], seedsMax: Int) {
        (self.settings, self.seedsMax) = (settings, seedsMax)
    }

    package func row(_ defect: Machine.Defect, firstSeed: UInt64 = 1) -> Row {
        for count in 0..<seedsMax {
            let world = World(
                of: Machine.self, seed: firstSeed + UInt64(count),
                settings: settings[count % settings.count], defect: defect)
            if let violation = world.run().violations.first {
                return Row(defect: defect, seeds: count + 1, violation: violation)
            }
        }
        return Row(defect: defect, seeds: nil, violation: nil)
    }
}
