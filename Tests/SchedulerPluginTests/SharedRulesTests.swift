import SchedulerScript
import SeededRandomness
import StrategyHost
import Testing

@Suite struct TheRulesOfSchedulerAndPlanner {
    private let directory: PluginDirectory
    private let nodes: [String] = (0..<9).map {
        "node n\($0) cpu=8 zone=z\($0 % 3) label=disk:\($0 < 7 ? "hdd" : "ssd")"
    }

    init() throws { directory = try PluginDirectory("bin-packing") }

    private func play(_ lines: [String]) throws -> [[String]] {
        try Script.play(lines, host: host(try directory.load("bin-packing"))).map {
            $0.split(separator: " ").map(String.init)
        }
    }

    private enum Rule: CaseIterable {
        case replicaSet, customController, service, budget, nodesApart, zonesApart, nodeSpread, zoneSpread, disk

        func lines(_ app: String, count: Int, milliCPU: Int) -> [String] {
            let words: String =
                switch self {
                case .replicaSet, .service, .budget: "replica"
                case .customController: "long-running kind=BrokerSet"
                case .nodesApart: "replica prefers-pods=-100*host/app:In:\(app)"
                case .zonesApart: "replica prefers-pods=-100*zone/app:In:\(app)"
                case .nodeSpread: "replica prefers-spread=1/host/app:In:\(app)"
                case .zoneSpread: "replica prefers-spread=1/zone/app:In:\(app)"
                case .disk: "replica prefers=10*disk:In:ssd"
                }
            var groups: [String] = []
            if self == .service { groups = ["service default/\(app) label=app:\(app)"] }
            if self == .budget { groups = ["budget default/\(app) allows=1 selects=app:In:\(app)"] }
            let pods: [String] = (0..<count).map { number in
                let owner: String = groups.isEmpty ? app : "\(app)-\(number)"
                return "pod default/\(app)-\(number) cpu=\(milliCPU)m label=app:\(app) owner=\(owner) ready \(words)"
            }
            return groups + pods + ["run"]
        }

        /// How badly pods on the nodes with these numbers satisfy the soft rule.
        func penalty(_ nodes: [Int]) -> Int {
            func pairs(_ places: [Int]) -> Int { places.reduce(0) { sum, place in sum + places.count { $0 == place } } }
            switch self {
            case .replicaSet, .customController, .service, .budget: return 0
            case .nodesApart, .nodeSpread: return pairs(nodes)
            case .zonesApart, .zoneSpread: return pairs(nodes.map { $0 % 3 })
            case .disk: return nodes.count { $0 < 7 }
            }
        }
    }

    /// The strategy has a reason for each node that it uses.
    @Test func aPlanRightAfterSchedulingOneWorkloadHasNoMoves() throws {
        for rule in Rule.allCases {
            for count in 2...7 {
                let answers = try play(
                    nodes + rule.lines("web", count: count, milliCPU: 500) + ["consolidate all allow=SingleReplicas"])
                // Three members of a quorum need three nodes. Only a plan knows that an even number has followed.
                if rule == .customController, [4, 6].contains(count) {
                    #expect(answers.count { $0[0] == "move" } == 1, "\(rule) \(count): \(answers)")
                    continue
                }
                let reasons: [String] = answers.filter { $0[0] == "keep" }.map { $0[2] }
                #expect(
                    reasons.count > 1 && Set(reasons).isSubset(of: ["Redundancy:", "SoftRule:"]),
                    "\(rule) \(count): \(answers)")
            }
        }
    }

    /// A later workload may open a node that an earlier one can share, so these plans have moves.
    @Test func aPlanRightAfterSchedulingUndoesNoChoiceOfTheStrategy() throws {
        var moves = 0
        for seed in Seeds.of(1...60) {
            var random = SeededRandom(seed: seed)
            let rules: [Rule] = (0..<5).map { _ in random.pick(Rule.allCases) }
            let workloads: [String] = rules.enumerated().flatMap {
                $1.lines("w\($0)", count: 2 + random.below(4), milliCPU: 250 * (1 + random.below(6)))
            }
            let answers: [[String]] = try play(nodes + workloads + ["consolidate all allow=SingleReplicas"])
            moves += answers.count { $0[0] == "move" }
            for (number, rule) in rules.enumerated() {
                func places(after steps: [String]) -> [Int] {
                    let own: [[String]] = answers.filter {
                        steps.contains($0[0]) && $0[1].hasPrefix("default/w\(number)-")
                    }
                    return Dictionary(own.map { ($0[1], $0[$0.count - 1]) }) { $1 }.values.compactMap {
                        Int($0.dropFirst())
                    }
                }
                let scheduled: [Int] = places(after: ["bind"])
                let planned: [Int] = places(after: ["bind", "move"])
                #expect(rule.penalty(planned) <= rule.penalty(scheduled), "seed \(seed), \(rule)")
                for nodes in [scheduled, planned] {
                    let most: Int = Dictionary(grouping: nodes) { $0 }.values.map(\.count).max() ?? 0
                    #expect(3 * most <= 2 * nodes.count, "seed \(seed), \(rule)")
                }
            }
        }
        if Seeds.areOwn { #expect(moves > (Seeds.areAll ? 20 : 0)) }
    }

    @Test func aNodeWithOnlyAStaticPodIsNotInUse() throws {
        let pods = ["pod default/proxy cpu=2 static node=n0", "pod default/web cpu=1 node=n1", "pod default/new cpu=1"]
        #expect(try play(nodes + pods + ["run"]).first == ["bind", "default/new", "n1"])
    }
}
