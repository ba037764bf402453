import SchedulerEngine
import StrategyHost

// The words for consolidation plans and their reservations:
//
//     node NAME [opted-out], budget NAMESPACE/NAME [needs=2]
//     pod NAMESPACE/NAME [ready kind=StatefulSet daemon static local-data opted-out runs-once]
//     consolidate all [evictions=3 per-node=2 spared=UID price=NODE:2]: prints a plan, and changes nothing
//     reserve NAMESPACE/NAME from=NODE to=NODE [for=NAMESPACE/NAME with=NAMESPACE/NAME]
//     resume NAMESPACE/NAME from=NODE to=NODE owner=UID [replacement=NAME]
//     release all, moves all

extension Script {
    mutating func playMove(_ line: [String]) throws {
        let words = Words(line)
        switch line[0] {
        case "consolidate": try consolidate(words)
        case "reserve":
            let leaving = Set(([words.name] + words.list("with")).map { "uid-\($0)" })
            switch engine.reserve(try words.move(), leaving: leaving) {
            case .reserved: answers.append("reserved")
            case .workloadBusy: answers.append("workload busy")
            case .blocked(let message): answers.append("blocked: \(message)")
            case .outdated: answers.append("outdated")
            }
        case "resume":
            let isResumed: Bool = engine.resume(
                try words.move(), owner: try required(words.all("owner").last),
                replacement: words.all("replacement").last, startSeconds: 100, now: now)
            answers.append(isResumed ? "resumed" : "not resumed")
        case "release": engine.keepReservations(of: [], roomFor: [])
        default:
            for (uid, state) in engine.moveStates(now: now).sorted(by: { $0.key < $1.key }) {
                answers.append("\(uid.dropFirst("uid-".count)): \(state.text)")
            }
        }
    }

    private mutating func consolidate(_ words: Words) throws {
        var limits = ConsolidationLimits(
            evictionsMax: try words.amount("evictions").map { Int($0) },
            evictionsPerNodeMax: try words.amount("per-node").map { Int($0) })
        limits.sparedOwners = Set(words.list("spared"))
        var prices: [String: Double] = [:]
        for parts in words.all("price").map({ $0.split(separator: ":") }) {
            prices[String(parts[0])] = try required(Double(parts[1]))
        }
        var simulation = PlacementSimulation(of: engine.contents, strategy: host ?? BuiltInStrategy())
        _ = simulation.run()
        let plan: ConsolidationPlan = simulation.consolidate(limits, prices: prices).plan
        for move in plan.moves {
            answers.append("move \(move.pod) \(move.from) -> \(move.to)\(move.makesRoomFor.map { " for \($0)" } ?? "")")
        }
        answers += plan.freedNodes.map { "free \($0)" }
        answers += plan.keptNodes.map { "keep \($0.name) \($0.cause.reason.rawValue): \($0.cause.message)" }
    }
}

extension MoveState {
    fileprivate var text: String {
        switch self {
        case .awaitsReplacement: "awaits its replacement"
        case .starting(let replacement): "\(replacement) is starting"
        case .complete(let replacement, let node, let isSourceFree):
            "\(replacement) runs on \(node)\(isSourceFree ? ", and the source is free" : "")"
        case .abandoned: "abandoned"
        }
    }
}

extension Words {
    func mobility() -> PodMobility {
        let anchors: [String: PodMobility.Anchor] = [
            "daemon": .daemonSet, "static": .staticPod, "local-data": .localData, "opted-out": .optedOut,
            "runs-once": .runsOnce,
        ]
        var mobility = PodMobility()
        mobility.anchor = anchors.first { says($0.key) }?.value
        mobility.isReady = says("ready")
        mobility.ownerKind = all("kind").last ?? ""
        return mobility
    }

    fileprivate func move() throws -> PodMove {
        PodMove(
            pod: podName(name), uid: "uid-\(name)", from: try required(all("from").last),
            to: try required(all("to").last), makesRoomFor: all("for").last.map { podName($0) })
    }
}
