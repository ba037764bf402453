import CaseFiles
import SchedulerEngine
public import StrategyHost
import VolumeMatching

/// Executes a case's script on an engine and records the output.
///
///     node NAME [cpu=4 memory=8Gi storage=1Gi pods=110 gpu=2 zone=Z label=K:V
///         taint=K:V:EFFECT cordoned]
///     pod NAMESPACE/NAME [cpu=500m memory=1Gi ports=80,udp/53,10.0.0.1/tcp/80 priority=5
///         never-preempts selector=K:V requires=TERM|TERM prefers=WEIGHT*TERM
///         tolerates=K:V:EFFECT node=NAME nominated=NAME gated terminating preempted finished started=SECONDS
///         owner=UID replica label=K:V scheduler=NAME affinity=TOPOLOGY/TERM[/NAMESPACES]
///         anti-affinity=TOPOLOGY/TERM[/NAMESPACES] prefers-pods=[-]WEIGHT*TOPOLOGY/TERM[/NAMESPACES]
///         spread=SKEW/TOPOLOGY/TERM[/min-domains:2][/any-node][/tolerated-taints] prefers-spread=...
///         group=NAME waits-for=WORD volume=TERM|TERM volume-zone=VALUE,VALUE needs-volume=TERM|TERM makes-volume=TERM
///         makes-volume-near=TERM devices=A,B own-devices=A claims=A,B exclusive=A attaches=DRIVER/HANDLE disk=NAME feature=NAME]
///         takes-volumes=BYTES,BYTES
///     free-volume NAME [bytes=5 volume=TERM|TERM], remove free-volume NAME
///     volumes NODE [limit=DRIVER:2 attached=DRIVER/HANDLE]
///     namespace NAME [label=K:V], service NAMESPACE/NAME [label=K:V]
///     budget NAMESPACE/NAME allows=1 selects=TERM
///     group NAMESPACE/NAME [min=COUNT topology=LABEL priority=5 disruption=whole], remove group NAMESPACE/NAME
///     remove pod NAMESPACE/NAME, remove node NAME, remove namespace NAME, failed NAMESPACE/NAME
///     written NAMESPACE/NAME: the claims of a placed pod are written; for devices see `DeviceWords.swift`
///     wait SECONDS, run, counts, explain NAMESPACE/NAME, placement NAMESPACE/NAME
///     for plans see `Script+Moves.swift`
///
/// A TERM is conditions joined by `&`: `key:In:a,b`, `key:Exists`, `@name:In:n1`. A TOPOLOGY is
/// `host`, `zone` or another label of nodes. NAMESPACES are names joined by `,`, or `?` and a TERM
/// for their labels; `?` alone selects them all.
public struct Script: ~Copyable {
    struct Malformed: Error {
        let line: String
    }

    var engine: SchedulerEngine
    let host: PluginHost?
    var now = Duration.seconds(1000)
    var answers: [String] = []
    private(set) var services: [PodName: Labels] = [:]
    /// By pod: status.nominatedNodeName, as rejections have set it.
    private var nominations: [String: String] = [:]
    private var placements: [String: Placement] = [:]

    private init(_ host: PluginHost?) {
        self.host = host
        engine = SchedulerEngine(
            .init(seed: 1, placesGroups: true, deviceSelectors: AttributeTests()), strategy: host ?? BuiltInStrategy())
    }

    /// - Parameter host: Returns the scores; nil: the engine's own strategy.
    public static func play(_ lines: [String], host: PluginHost? = nil) throws -> [String] {
        var script = Script(host)
        for line in lines { try script.play(line) }
        return script.answers
    }

    private mutating func play(_ line: String) throws {
        let words = line.split(separator: " ").map(String.init)
        switch words[0] {
        case "node": engine.upsert(try Words(words).node())
        case "pod": engine.upsert(try Words(words).pod(), now: now)
        case "remove" where words[1] == "node": engine.remove(node: words[2])
        case "nominations": answers += nominations.sorted(by: <).map { "\($0.key) is nominated to '\($0.value)'" }
        case "volumes": engine.update(try Words(words).nodeVolumes(), ofNode: words[1])
        case "free-volume": engine.update(freeVolume: try Words(words).freeVolume(), named: words[1])
        case "remove" where words[1] == "free-volume": engine.update(freeVolume: nil, named: words[2])
        case "service":
            services[podName(words[1])] = Words(words).labels
            engine.update(service: podName(words[1]), selector: services[podName(words[1])])
        case "budget": engine.update(try Words(words).budget(), named: podName(words[1]))
        case "group": engine.update(group: try Words(words).group(), named: podName(words[1]), now: now)
        case "remove" where words[1] == "group": engine.update(group: nil, named: podName(words[2]), now: now)
        case "slice": engine.update(slice: try Words(words).slice(), named: words[1])
        case "remove" where words[1] == "slice": engine.update(slice: nil, named: words[2])
        case "class": engine.update(deviceClass: try Words(words).deviceClass(), named: words[1], now: now)
        case "claim":
            engine.update(deviceClaim: try Words(words).deviceClaim(), named: podName(words[1]), now: now)
        case "remove" where words[1] == "claim":
            engine.update(deviceClaim: nil, named: podName(words[2]), now: now)
        case "written":
            guard let placement = placements[words[1]] else { throw Malformed(line: line) }
            engine.applyAllocation(of: placement, now: now)
        case "remove" where words[1] == "namespace":
            engine.update(namespace: words[2], labels: nil)
        case "namespace":
            engine.update(namespace: words[1], labels: Words(words).labels)
        case "remove": engine.remove(pod: podName(words[2]))
        case "failed":
            guard let placement = placements[words[1]] else { throw Malformed(line: line) }
            engine.finishBinding(of: placement, succeeded: false, now: now)
        case "wait": now += .seconds(try required(Int(words[1])))
        case "run": run()
        case "counts":
            let counts = engine.counts
            answers.append(
                "active \(counts.active), backing off \(counts.backingOff), "
                    + "unschedulable \(counts.unschedulable), gated \(counts.gated)")
        case "consolidate": try consolidate(Words(words))
        case "explain": explain(podName(words[1]))
        case "placement":
            for node in try required(engine.explain(podName(words[1]))).nodes {
                let obstacles = node.obstacles.map { "\($0.filter): \($0.reason)" }.joined(separator: ", ")
                answers.append(node.isFeasible ? Self.line(node.name, node.scores) : "\(node.name) \(obstacles)")
            }
        default: throw Malformed(line: line)
        }
    }

    private mutating func run() {
        while true {
            switch engine.next(now: now) {
            case .bind(let placement): record(placement)
            case .reject(let rejection): record(rejection)
            case .group(let decision):
                answers.append("group \(decision.group): \(decision.isPlaced ? "placed" : "waits")")
                for placement in decision.placements { record(placement) }
                for rejection in decision.rejections { record(rejection) }
            case .idle(nil): return answers.append("idle")
            case .idle(let until?): return answers.append("idle for \(until - now)")
            }
        }
    }
}

extension Script {
    private mutating func record(_ placement: Placement) {
        placements["\(placement.pod)"] = placement
        answers.append("bind \(placement.pod) \(placement.node)")
        for claim in placement.claims {
            guard let allocation = claim.allocation else { continue }
            let devices = allocation.devices.map { "\($0.request)=\($0.id.pool)/\($0.id.device)" }
            answers.append("allocate \(claim.name): \(devices.joined(separator: " "))")
        }
    }

    private mutating func record(_ rejection: Rejection) {
        answers.append("reject \(rejection.pod): \(rejection.message)")
        if let node = rejection.nominatedNode { nominations["\(rejection.pod)"] = node }
        if let claim = rejection.idleClaim { answers.append("deallocate \(claim)") }
        record(rejection.preemption)
    }

    private mutating func record(_ preemption: Preemption?) {
        guard let preemption else { return }
        let victims = preemption.victims.map { " \($0.name)" }.joined()
        answers.append("make room on \(preemption.node): delete\(victims)")
        for pod in preemption.outranked { answers.append("outranked \(pod.name)") }
    }

    /// Records, for each feasible node, the parts of its score as weight x normalized (raw).
    private mutating func explain(_ pod: PodName) {
        if let scores = engine.scores(of: pod) {
            for (name, parts) in scores { answers.append(Self.line(name, parts)) }
            return
        }
        let host = host
        var lines: [String] = []
        engine.input(about: pod) { input, names in
            for (node, name) in names.enumerated() {
                guard let name, let parts = host?.explain(node, input) else { continue }
                lines.append(Self.line(name, parts))
            }
        }
        answers += lines
    }

    private static func line(_ name: String, _ parts: [ScorePart]) -> String {
        let sum = parts.reduce(0) { $0 + $1.weight * $1.normalized }
        let terms = parts.map { "\($0.name) \($0.weight)x\($0.normalized) (\($0.raw))" }
        return "\(name) \(sum): \(terms.joined(separator: ", "))"
    }
}

struct Missing: Error {}

func required<Value>(_ value: Value?) throws -> Value {
    guard let value else { throw Missing() }
    return value
}

func podName(_ text: some StringProtocol) -> PodName {
    let parts = text.split(separator: "/")
    return PodName(String(parts[0]), String(parts[1]))
}

/// One line of a script, parsed as a description.
struct Words {
    let name: String
    private let flags: Set<String>
    private let unread: UnreadSettings
    private let values: [(key: String, value: String)]

    init(_ words: [String]) {
        name = words[1]
        flags = Set(words.dropFirst(2).filter { !$0.contains("=") })
        values = words.dropFirst(2).filter { $0.contains("=") }.map { word in
            let split = word.firstIndex(of: "=") ?? word.endIndex
            return (String(word[..<split]), String(word[word.index(after: split)...]))
        }
        unread = UnreadSettings(flags.union(values.map { "\($0.key)=" }), line: words.joined(separator: " "))
    }

    func says(_ flag: String) -> Bool {
        unread.remove(flag)
        return flags.contains(flag)
    }

    func all(_ key: String) -> [String] {
        unread.remove("\(key)=")
        return values.filter { $0.key == key }.map(\.value)
    }

    func amount(_ key: String, _ unit: Int64 = 1) throws -> Int64? {
        try all(key).last.map { try Self.amount($0, unit) }
    }

    static func amount(_ text: String, _ unit: Int64) throws -> Int64 {
        for (suffix, factor): (String, Int64) in [("Ki", 1 << 10), ("Mi", 1 << 20), ("Gi", 1 << 30), ("Ei", 1 << 60)]
        where text.hasSuffix(suffix) {
            return try required(Int64(text.dropLast(2))) * factor
        }
        if text.hasSuffix("m") { return try required(Int64(text.dropLast())) }
        return try required(Int64(text)) * unit
    }

    private func amounts(_ pods: Int64) throws -> ResourceAmounts {
        var amounts = ResourceAmounts(
            milliCPU: SaturatingInt(try amount("cpu", 1000) ?? 0),
            memoryBytes: SaturatingInt(try amount("memory") ?? 0),
            ephemeralStorageBytes: SaturatingInt(try amount("storage") ?? 0), pods: SaturatingInt(pods))
        if let gpus = try amount("gpu") { amounts["example.com/gpu"] = SaturatingInt(gpus) }
        return amounts
    }

    var labels: Labels { Labels(labels("label")) }

    private func labels(_ key: String) -> [(key: String, value: String)] {
        all(key).map { text in
            let parts = text.split(separator: ":", maxSplits: 1)
            return (String(parts[0]), String(parts[1]))
        }
    }

    private static func parts(_ text: String) -> [String] {
        text.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
    }

    func node() throws -> NodeDescription {
        let zone = all("zone").map { (key: NodeDescription.zoneLabel, value: $0) }
        let host = [(key: NodeDescription.hostnameLabel, value: name)]
        let taints = try all("taint").map { text in
            let parts = Self.parts(text)
            return Taint(parts[0], parts[1], try required(Taint.Effect(rawValue: parts[2])))
        }
        var node = NodeDescription(
            name: name, labels: Labels(host + zone + labels("label")), taints: taints,
            isUnschedulable: says("cordoned"),
            allocatable: try amounts(try amount("pods") ?? 110), features: Set(all("feature")))
        node.isOptedOut = says("opted-out")
        node.createdAtSeconds = try amount("created") ?? 0
        return node
    }

    func pod() throws -> PodDescription {
        let container = ContainerRequests(try amounts(0))
        let demand = NodeDemand(
            nodeSelector: Labels(labels("selector")), required: try terms("requires"),
            preferred: try preferences(), tolerations: try tolerations(), volumes: try volumes(),
            features: Set(all("feature")), obstacle: all("waits-for").last)
        var pod = PodDescription(
            name: podName(name), uid: all("uid").last ?? "uid-\(name)",
            labels: labels, nodeName: all("node").last,
            schedulerName: all("scheduler").last ?? "default-scheduler",
            priority: Int32(try amount("priority") ?? 0),
            mayPreempt: !says("never-preempts"),
            createdAtSeconds: try amount("created") ?? 0, startedAtSeconds: try amount("started"),
            nominatedNode: all("nominated").last, isGated: says("gated"),
            isBeingDeleted: says("terminating") || says("preempted"),
            isPreempted: says("preempted"), isFinished: says("finished"), demand: demand,
            requests: PodRequests(containers: [container]), hostPorts: try ports(),
            owner: all("owner").last, isReplica: says("replica"),
            interPodRules: InterPodRules(
                affinity: try all("affinity").map(affinityTerm),
                antiAffinity: try all("anti-affinity").map(affinityTerm),
                spread: try all("spread").map(Self.spread),
                preferredSpread: try all("prefers-spread").map(Self.spread),
                preferred: try all("prefers-pods").map { text in
                    let parts = text.split(separator: "*").map(String.init)
                    return WeightedPodTerm(weight: try required(Int32(parts[0])), try affinityTerm(parts[1]))
                }), volumes: podVolumes())
        pod.group = all("group").last
        pod.mobility = try mobility()
        pod.replaces = all("replaces").last
        pod.alwaysRestarts = says("long-running")
        pod.deviceClaims = podDeviceClaims()
        pod.containerDevices = ContainerDeviceRequests([
            .init("main", endsEarly: false, requests: ["example.com/gpu": SaturatingInt(try amount("gpu") ?? 0)])
        ])
        return pod
    }

    func group() throws -> PodGroupDescription {
        PodGroupDescription(
            uid: "uid-\(name)", minCount: Int(try amount("min") ?? 0), topologyKey: all("topology").last,
            priority: try amount("priority").map { Int32($0) }, isDisruptedWhole: all("disruption").last == "whole")
    }

    func list(_ key: String) -> [String] {
        all(key).flatMap { $0.split(separator: ",") }.map(String.init)
    }

    private func attached(_ key: String) -> Set<AttachedVolume> {
        Set(
            list(key).map { text in
                let parts = text.split(separator: "/").map(String.init)
                return AttachedVolume(driver: parts[0], handle: parts[1])
            })
    }

    private func podVolumes() -> PodVolumes {
        PodVolumes(
            claims: list("claims") + list("exclusive"), exclusiveClaims: list("exclusive"),
            attached: attached("attaches"),
            disks: all("disk").map { InlineDisk(.gcePersistentDisk($0), isReadOnly: false) })
    }

    func nodeVolumes() throws -> NodeVolumes {
        var limits: [String: Int] = [:]
        for (driver, limit) in labels("limit") { limits[driver] = try required(Int(limit)) }
        return NodeVolumes(limits: limits, attached: attached("attached"))
    }

    func budget() throws -> DisruptionBudget {
        var budget = DisruptionBudget(
            namespace: podName(name).namespace, selector: try all("selects").last.map { try Self.selector($0[...]) },
            disruptionsAllowed: Int32(try amount("allows") ?? 0), disruptedPods: Set(list("disrupted")))
        budget.desiredHealthy = Int(try amount("needs") ?? 0)
        budget.releasesUnreadyPods = says("always-allow")
        return budget
    }

    func freeVolume() throws -> FreeVolume {
        FreeVolume(traits: Self.traits(all("bytes").last ?? "0"), nodes: try terms("volume"))
    }

    private static func traits(_ bytes: some StringProtocol) -> VolumeTraits {
        VolumeTraits(storageClass: "", bytes: SaturatingInt(Int(bytes) ?? 0))
    }

    private func volumes() throws -> VolumeDemand? {
        var demand = VolumeDemand(present: try terms("volume").map { [$0] } ?? [])
        if let zones = all("volume-zone").last {
            let values = Set(zones.split(separator: ",").map(String.init))
            demand.zones = [VolumeZoneRule(key: NodeDescription.zoneLabel, values: values)]
        }
        let candidates = (try terms("needs-volume") ?? []).enumerated().map { number, term in
            MissingVolume.Candidate(name: "\(number)", nodes: [term])
        }
        let near = try all("makes-volume-near").map { try Self.selector($0[...]) }
        let made = try terms("makes-volume")
        if !candidates.isEmpty || !near.isEmpty || made != nil {
            let provisioning =
                near.isEmpty && made == nil
                ? nil : MissingVolume.Provisioning(nodes: made, capacity: near.isEmpty ? nil : near)
            demand.missing = [MissingVolume(candidates: candidates, provisioning: provisioning)]
        }
        for bytes in all("takes-volumes").flatMap({ $0.split(separator: ",") }) {
            var missing = MissingVolume()
            missing.request = MissingVolume.Request(traits: Self.traits(bytes))
            demand.missing.append(missing)
        }
        return demand.isEmpty ? nil : demand
    }

    private func affinityTerm(_ text: String) throws -> PodAffinityTerm {
        let parts = text.split(separator: "/")
        let namespaces = parts.count > 2 ? parts[2] : podName(name).namespace[...]
        let isSelector = namespaces.hasPrefix("?")
        return PodAffinityTerm(
            topologyKey: Self.topology(parts[0]), selector: try Self.selector(parts[1]),
            namespaces: isSelector ? [] : Set(namespaces.split(separator: ",").map(String.init)),
            namespaceSelector: isSelector ? try Self.selector(namespaces.dropFirst()) : nil)
    }

    private static func spread(_ text: String) throws -> SpreadConstraint {
        let parts = text.split(separator: "/")
        let least = parts.first { $0.hasPrefix("min-domains:") }?.dropFirst(12)
        return SpreadConstraint(
            topologyKey: topology(parts[1]), skewMax: try required(Int32(parts[0])),
            selector: try selector(parts[2]), domainsMin: try required(Int32(least ?? "1")),
            honorsNodeAffinity: !parts.contains("any-node"),
            honorsNodeTaints: parts.contains("tolerated-taints"))
    }

    private static func topology(_ text: Substring) -> String {
        switch text {
        case "host": NodeDescription.hostnameLabel
        case "zone": NodeDescription.zoneLabel
        default: String(text)
        }
    }

    static func selector(_ text: Substring) throws -> LabelSelector {
        LabelSelector(try term(text).expressions)
    }

    private func terms(_ key: String) throws -> [NodeSelectorTerm]? {
        try all(key).last.map { try $0.split(separator: "|").map(Self.term) }
    }

    private func preferences() throws -> [PreferredTerm] {
        try all("prefers").map { text in
            let parts = text.split(separator: "*")
            return PreferredTerm(weight: try required(Int32(parts[0])), try Self.term(parts[1]))
        }
    }

    static func term(_ text: Substring) throws -> NodeSelectorTerm {
        var term = NodeSelectorTerm()
        for condition in text.split(separator: "&") {
            let parts = condition.split(separator: ":").map(String.init)
            let test = try required(LabelRequirement.Operator(rawValue: parts[1]))
            let values = parts.count > 2 ? parts[2].split(separator: ",").map(String.init) : []
            if parts[0].hasPrefix("@") {
                let field = "metadata.\(parts[0].dropFirst())"
                term.fields.append(FieldRequirement(field, test, values))
            } else {
                term.expressions.append(LabelRequirement(parts[0], test, values))
            }
        }
        return term
    }

    private func tolerations() throws -> [Toleration] {
        all("tolerates").map { text in
            if text == "*" { return Toleration(operator: .exists) }
            let parts = Self.parts(text)
            let effect = parts.count > 2 ? Taint.Effect(rawValue: parts[2]) : nil
            return parts[1] == "*"
                ? Toleration(key: parts[0], operator: .exists, effect: effect)
                : Toleration(key: parts[0], value: parts[1], effect: effect)
        }
    }

    private func ports() throws -> [HostPort] {
        try all("ports").flatMap { $0.split(separator: ",") }.map { text in
            let parts = text.split(separator: "/").map(String.init)
            let port = try required(Int32(parts.last ?? ""))
            switch parts.count {
            case 1: return HostPort(port: port)
            case 2: return HostPort(networkProtocol: parts[0].uppercased(), port: port)
            default:
                let (address, networkProtocol) = (parts[0], parts[1].uppercased())
                return HostPort(address: address, networkProtocol: networkProtocol, port: port)
            }
        }
    }
}
