import ReferenceStore
import StoreSimulation
import StoreSimulator

#if canImport(Glibc)
    import Glibc
#else
    import Musl
#endif

/// Runs whole clusters in simulated worlds. See tools/faults/simulate for the usage.
@main
struct Main {
    static func main() throws {
        let arguments = Array(CommandLine.arguments.dropFirst())
        do {
            let options = try Options(arguments)
            if options.isReference {
                try Simulate<ReferenceMachine>(options: options).run()
            } else {
                try Simulate<SimulatedReplica>(options: options).run()
            }
        } catch let error as UsageError {
            print("simulate: \(error.reason)\n\(Options.usage)")
            exit(64)
        }
    }
}

struct UsageError: Error { var reason: String }

struct Options {
    static let usage = """
        usage: simulate [--seeds N] [--seed S] [--trace] [--members 1|3|5] [--seconds N]
                        [--only FAULT]... [--without FAULT]... [--defect NAME] [--gate]
                        [--history FILE] [--current FILE] [--reference] [--busy] [--long]
                        [--dense] [--full-disk] [--slow-disks] [--grow] [--clean-stops]
                        [--every-tick] [--list]
          --seeds N       how many worlds to run (100; 1 with --seed)
          --seed S        the first seed (a fresh one)
          --trace         prints all that happens
          --members N     initial members of the cluster (3, 5 or 1, by the seed)
          --seconds N     how long things go wrong in each world at the fastest pace (30; four
                          times as long in every fourth six, where clients take their time);
                          the seed lets as much happen within up to 64 times as long
          --dense         everything at the fastest pace
          --only FAULT    a kind of fault that may happen, and no others; --list names them
          --without FAULT a kind of fault that may not
          --defect NAME   plants a defect into the store
          --gate          runs worlds until one finds the defect, three a seed, and says which;
                          with --list, names the defects
          --history FILE  where to write the history of a world in which something is wrong
          --busy          many impatient clients, which are in every fourth six worlds otherwise
          --long          worlds of two hours, as clusters mostly are: clients that call every
                          few seconds or minutes, minutes between two faults
          --full-disk     worlds in which a follower's or the leader's disk is full for a long time, and
                          nothing else fails: the leader must not change without need
          --slow-disks    worlds in which every sync takes three election timeouts, and the leader
                          crashes once: writes must go on
          --grow          worlds in which one member grows to five and shrinks again, while new
                          members die at any step
          --clean-stops   members are also stopped in good order, and may then lose the end of
                          their logs, which they must detect
          --every-tick    leaves out no ticks of members, and sees whether those that come to
                          nothing do (slow)
          --reference     a plain store made to try the simulator, instead of the real one
          --list          names faults and defects
          --current FILE  holds the seed that is running, for when the program traps
        """

    var seeds: Int?
    var firstSeed: UInt64?
    var isTraced = false
    var members: Int?
    var seconds: Int64 = 30
    var only: Set<FaultKind> = []
    var without: Set<FaultKind> = []
    var defect: String?
    var isGate = false
    var historyFile: String?
    var currentFile: String?
    var isList = false
    var isReference = false
    var isBusy = false
    var isLong = false
    var isDense = false
    var isEveryTick = false
    var isFullDisk = false
    var hasSlowDisks: Bool = false
    var grows = false
    var stopsCleanly: Bool = false

    init(_ arguments: [String]) throws {
        var rest = arguments[...]
        while let name = rest.popFirst() {
            switch name {
            case "--seeds": seeds = try Self.number(name, &rest)
            case "--seed": firstSeed = try Self.number(name, &rest)
            case "--trace": isTraced = true
            case "--members": members = try Self.number(name, &rest)
            case "--seconds": seconds = try Self.number(name, &rest)
            case "--only": only.insert(try Self.fault(name, &rest))
            case "--without": without.insert(try Self.fault(name, &rest))
            case "--defect": defect = try Self.value(name, &rest)
            case "--gate": isGate = true
            case "--history": historyFile = try Self.value(name, &rest)
            case "--current": currentFile = try Self.value(name, &rest)
            case "--list": isList = true
            case "--reference": isReference = true
            case "--busy": isBusy = true
            case "--long": isLong = true
            case "--dense": isDense = true
            case "--full-disk": isFullDisk = true
            case "--slow-disks": hasSlowDisks = true
            case "--grow": grows = true
            case "--clean-stops": stopsCleanly = true
            case "--every-tick": isEveryTick = true
            default: throw UsageError(reason: "\(name) is not known")
            }
        }
        guard (members ?? 1) > 0, (seeds ?? 1) > 0, seconds > 0 else {
            throw UsageError(reason: "numbers have to be positive")
        }
        guard !grows || members == nil && !isReference && !isFullDisk && !isLong && !isBusy else {
            throw UsageError(reason: "--grow has its own members and clients, and needs the real store")
        }
        guard !stopsCleanly || !grows && !isFullDisk && !hasSlowDisks && !isReference else {
            throw UsageError(reason: "--clean-stops needs the ordinary or long worlds of the real store")
        }
        guard !isFullDisk || members ?? 3 >= 3 else { throw UsageError(reason: "--full-disk needs 3 members or more") }
        guard !hasSlowDisks || members ?? 3 >= 3 && !isReference && !isFullDisk && !grows && !isLong && !isBusy else {
            throw UsageError(reason: "--slow-disks has its own clients, and needs 3 or more members of the real store")
        }
    }

    private static func value(_ name: String, _ rest: inout ArraySlice<String>) throws -> String {
        guard let value = rest.popFirst() else { throw UsageError(reason: "\(name) of what?") }
        return value
    }

    private static func number<Value: FixedWidthInteger>(
        _ name: String, _ rest: inout ArraySlice<String>
    ) throws -> Value {
        let text = try value(name, &rest)
        guard let number = Value(text) else {
            throw UsageError(reason: "\(name) \(text) is no number")
        }
        return number
    }

    private static func fault(
        _ name: String, _ rest: inout ArraySlice<String>
    ) throws -> FaultKind {
        let text = try value(name, &rest)
        guard let kind = FaultKind(rawValue: text) else {
            throw UsageError(reason: "there is no fault '\(text)'; see --list")
        }
        return kind
    }

    /// The settings of a world. They depend only on the seed and the options.
    func settings(_ seed: UInt64, isDense: Bool) -> SimulationSettings {
        if grows { return growthSettings }
        if isFullDisk { return fullDiskSettings(seed) }
        if hasSlowDisks { return slowDiskSettings(seed) }
        var settings = SimulationSettings(members: members ?? [3, 5, 3, 5, 3, 1][Int(seed % 6)])
        settings.chaosSeconds = seconds
        switch seed / 6 % 4 {
        case _ where isBusy: settings.makeBusy()
        case _ where isLong: settings.makeLong(seed: seed)
        case 0: if seed / 24 % 2 == 0 { settings.makeBusy() } else { settings.makeHasty() }
        case 1 where seed / 24 % 2 == 0: settings.makePatient()
        case 2: settings.makeLeisurely()
        default: break
        }
        if !isLong, !isDense { settings.drawPace(seed: seed) }
        settings.leavesTicksOut = !isEveryTick
        settings.stopsCleanly = stopsCleanly
        settings.faults = (only.isEmpty ? settings.faults : only).subtracting(without)
        return settings
    }

    var growthSettings: SimulationSettings {
        var settings = SimulationSettings()
        settings.chaosSeconds = seconds
        settings.makeGrowing()
        settings.faults = (only.isEmpty ? settings.faults : only).subtracting(without)
        return settings
    }

    private func slowDiskSettings(_ seed: UInt64) -> SimulationSettings {
        var settings = SimulationSettings(members: members ?? [3, 3, 5][Int(seed % 3)])
        settings.chaosSeconds = seconds
        settings.makeSlowDisks()
        return settings
    }

    private func fullDiskSettings(_ seed: UInt64) -> SimulationSettings {
        var settings = SimulationSettings(members: members ?? [3, 3, 5][Int(seed % 3)])
        settings.chaosSeconds = seconds
        settings.makeFullDisk(of: seed % 2 == 0 ? .follower : .leader)
        return settings
    }
}
