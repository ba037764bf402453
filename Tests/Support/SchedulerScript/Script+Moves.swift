import SchedulerEngine
import StrategyHost

// The words for consolidation plans:
//
//     node NAME [opted-out], budget NAMESPACE/NAME [needs=2 always-allow]
//     pod NAMESPACE/NAME [ready kind=StatefulSet daemon static local-data opted-out runs-once long-running]
//         [empty-dir=NAME one-node=CLAIM protected-until=1100 replaces=UID ip=ADDRESS]
//     consolidate all [evictions=3 per-node=2 spared=UID price=NODE:2]: prints a plan, and changes nothing
//         [allow=Jobs nodes=SELECTOR namespaces=SELECTOR pods=SELECTOR min-age=60 headroom=10 remedied survive]
//         [drain=NODE selects=UID:HOST template-label=UID:KEY:VALUE template-volume=UID:NAME]
//         [surge=UID unsettled=UID template=UID:CPU uses=NAMESPACE/NAME:CPU risks obstacles losses]
//         [balance max-usage=80 node-uses=NODE:CPU placed=NAMESPACE/NAME:NODE:REASON]
//         [endpoint=SERVICE:NAMESPACE/NAME endpoint=SERVICE:ADDRESS unreadable-endpoints]

extension Script {
    mutating func consolidate(_ words: Words) throws {
        var limits = ConsolidationLimits(
            evictionsMax: try words.amount("evictions").map { Int($0) },
            evictionsPerNodeMax: try words.amount("per-node").map { Int($0) })
        limits.sparedOwners = Set(words.list("spared"))
        limits.options = try words.planOptions()
        limits.drainedNodes = Set(words.list("drain"))
        for parts in words.all("placed").map({ $0.split(separator: ":").map(String.init) }) {
            let pod: PodDescription = try required(engine.pod(named: podName(parts[0])))
            var move = PodMove(pod: pod.name, uid: pod.uid, from: try required(pod.nodeName), to: parts[1])
            move.balances = Imbalance.Reason(rawValue: parts[2])
            limits.placed.append(PlacedMove(move, pod: pod, replacement: PodName("", "")))
        }
        var prices: [String: Double] = [:]
        for parts in words.all("price").map({ $0.split(separator: ":") }) {
            prices[String(parts[0])] = try required(Double(parts[1]))
        }
        var simulation = PlacementSimulation(of: try contents(with: words), strategy: host ?? BuiltInStrategy())
        _ = simulation.run()
        let plan: ConsolidationPlan = simulation.consolidate(limits, prices: prices).plan
        for move in plan.moves {
            answers.append("move \(move.pod) \(move.from) -> \(move.to)")
        }
        answers += plan.freedNodes.map { "free \($0)" }
        answers += plan.keptNodes.map { "keep \($0.name) \($0.cause.reason.rawValue): \($0.cause.message)" }
        answers += plan.imbalances.map { found in
            "\(found.reason.rawValue) \(found.subject): \(found.message)\(found.obstacle.map { "; remains: \($0)" } ?? "")"
        }
        if words.says("risks") {
            answers += plan.risks.map { "risk \($0.reason.rawValue) \($0.workload): \($0.message)" }
        }
        if words.says("obstacles") {
            answers += plan.obstacles.map {
                "obstacle \($0.cause.reason.rawValue) \($0.workload): on \($0.nodes), frees \($0.soleNodes.count)"
            }
        }
        guard words.says("losses") else { return }
        for case (let name, let loss?) in [("node", plan.nodeLoss), ("zone", plan.zoneLoss)] {
            let after: String = loss.worst.map { "\(loss.pendingPods.count) pending without \($0)" } ?? "survives"
            answers.append("\(name) loss: \(loss.survivesBefore ? "survives" : "fails") before, \(after) after")
        }
    }

    private func contents(with words: Words) throws -> ClusterContents {
        var contents: ClusterContents = engine.contents
        contents.services = services
        contents.nowSeconds = now.components.seconds
        for uid in words.list("surge") { contents.owners[uid] = OwnerDescription(replicas: 1, canSurge: true) }
        for uid in words.list("unsettled") { contents.owners[uid] = OwnerDescription(replicas: 1, isSettled: false) }
        for (uid, amounts) in try words.cores("template") {
            contents.owners[uid] = OwnerDescription(replicas: 1, templateRequests: PodRequests(exact: amounts))
        }
        for parts in words.all("selects").map({ $0.split(separator: ":").map(String.init) }) {
            contents.owners[parts[0], default: OwnerDescription(replicas: 1)].templateDemand =
                NodeDemand(nodeSelector: [NodeDescription.hostnameLabel: parts[1]])
        }
        for parts in words.all("template-label").map({ $0.split(separator: ":").map(String.init) }) {
            contents.owners[parts[0], default: OwnerDescription(replicas: 1)].templateLabels = [parts[1]: parts[2]]
        }
        for parts in words.all("template-volume").map({ $0.split(separator: ":").map(String.init) }) {
            contents.owners[parts[0], default: OwnerDescription(replicas: 1)].templateVolumes = [parts[1]]
        }
        var sample = UsageSample()
        for (name, amounts) in try words.cores("uses") { sample.pods[podName(name)] = amounts.cpuAndMemory }
        for (name, amounts) in try words.cores("node-uses") { sample.nodes[name] = amounts.cpuAndMemory }
        contents.setUsage(sample)
        for word in words.all("endpoint") {
            let parts: [String] = word.split(separator: ":").map(String.init)
            let target: ServiceEndpoints.Target = parts[1].contains("/") ? .pod(podName(parts[1])) : .address(parts[1])
            contents.endpoints?.update(.init(service: podName(parts[0]), targets: [target]), named: PodName("", word))
        }
        if words.says("unreadable-endpoints") { contents.endpoints = nil }
        return contents
    }
}

extension Words {
    func mobility() throws -> PodMobility {
        let anchors: [String: PodMobility.Anchor] = [
            "daemon": .daemonSet, "static": .staticPod, "local-data": .localData, "opted-out": .optedOut,
            "runs-once": .runsOnce,
        ]
        var mobility = PodMobility()
        mobility.anchor = anchors.first { says($0.key) }?.value
        mobility.isReady = says("ready")
        mobility.ownerKind = all("kind").last ?? ""
        mobility.ownerName = all("owner").last ?? ""
        mobility.addresses = list("ip")
        mobility.emptyDirs = list("empty-dir")
        mobility.singleNodeClaims = list("one-node")
        mobility.protectedUntilSeconds = try amount("protected-until") ?? .min
        return mobility
    }

    fileprivate func planOptions() throws -> PlanOptions {
        var options = PlanOptions()
        options.permissions = Set(try list("allow").map { try required(PlanOptions.Permission(rawValue: $0)) })
        if let text = all("nodes").last { options.nodes = try Self.selector(text[...]) }
        if let text = all("namespaces").last { options.namespaces = try Self.selector(text[...]) }
        if let text = all("pods").last { options.pods = try Self.selector(text[...]) }
        options.ageSecondsMin = try amount("min-age") ?? 0
        options.headroomPercent = Int(try amount("headroom") ?? 0)
        options.survivesNodeLoss = says("survive")
        options.balances = says("balance")
        options.usagePercentMax = Int(try amount("max-usage") ?? 80)
        options.assumesRemedies = says("remedied")
        return options
    }

    fileprivate func cores(_ key: String) throws -> [(name: String, amounts: ResourceAmounts)] {
        try all(key).map { $0.split(separator: ":").map(String.init) }.map {
            ($0[0], ResourceAmounts(milliCPU: SaturatingInt(try Self.amount($0[1], 1000))))
        }
    }
}
