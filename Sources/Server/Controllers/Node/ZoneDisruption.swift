import Kubernetes
import Wire

/// How fast unhealthy nodes get the taints that evict their pods. The defaults are those of kube-controller-manager.
public struct NodeEvictionRates: Hashable, Sendable {
    /// Nodes per second in each zone.
    public var normal = 0.1
    /// Nodes per second in each large zone of which too many nodes are not ready. Other such zones taint none.
    public var reduced = 0.01
    /// Zones with more nodes are large.
    public var largeZoneThreshold = 50
    /// The share of nodes that are not ready from which on there are too many, if they are at least three.
    public var unhealthyThreshold = 0.55

    public init() {}
}

/// Decides when unhealthy nodes get the taints that evict their pods.
///
/// Many nodes that fall silent together are more likely cut off than broken. So each zone gives out such taints at a
/// limited rate, which depends on how many of its nodes are ready. While no node of any zone is, no node has one.
///
/// - Source: Kubernetes' node lifecycle controller.
struct ZoneDisruption: Sendable {
    /// What counts of a node.
    struct Member: Hashable, Sendable {
        /// Region and zone.
        var zone: String
        var isReady: Bool
        /// Whether the node says something about its zone. Operators exclude some nodes.
        var isCounted = true
    }

    enum Permission: Hashable, Sendable {
        /// The node must not have the taint, and loses it.
        case revoked
        /// The node cannot get the taint, but keeps it.
        case withheld
        case granted
    }

    private struct Zone {
        /// Number of nodes, with those that are not counted.
        var size = 0
        var ready = 0
        var unready = 0
        /// When the zone last gave out a taint.
        var lastTurn: Duration?
        /// The nodes that wait for a turn, and since when.
        var waiting: [String: Duration] = [:]
    }

    /// Time between two calls of ``admit(now:)``.
    static let period: Duration = .seconds(1)

    private let rates: NodeEvictionRates
    /// How long nodes have to report after the first one is ready again.
    private let grace: Duration
    private var members: [String: Member] = [:]
    private var zones: [String: Zone] = [:]
    private var readyCount = 0
    private var unreadyCount = 0
    /// Nodes that have had their turn, until they have the taint.
    private var admitted: Set<String> = []
    /// No node gets the taint before.
    private var earliest = Duration.zero
    private(set) var isResumed: Bool = false

    init(_ rates: NodeEvictionRates = NodeEvictionRates(), grace: Duration) {
        (self.rates, self.grace) = (rates, grace)
    }

    /// Whether no node of any zone is ready.
    private var isTotal: Bool { readyCount == 0 && unreadyCount > 0 }

    /// Records the state of a node; nil if it is gone.
    ///
    /// - Returns: The nodes whose permission may have changed with it, apart from the node itself.
    mutating func observe(_ name: String, _ member: Member?, now: Duration) -> [String] {
        let old = members[name]
        guard old != member else { return [] }
        let affected = Set([old?.zone, member?.zone].compactMap { $0 })
        let (wasTotal, paces) = (isTotal, affected.map { interval($0) })
        if let old { count(old, -1) }
        if let member { count(member, 1) }
        if member?.isReady != false || member?.zone != old?.zone { dismiss(name) }
        members[name] = member
        for zone in affected where zones[zone]?.size == 0 { zones[zone] = nil }
        var changed = Set(zip(affected, paces).filter { interval($0) != $1 }.map(\.0))
        if isTotal != wasTotal {
            if wasTotal { earliest = now + grace }
            changed = Set(zones.keys)
        }
        return restart(changed).filter { $0 != name }
    }

    private mutating func count(_ member: Member, _ change: Int) {
        zones[member.zone, default: Zone()].size += change
        guard member.isCounted else { return }
        if member.isReady {
            zones[member.zone, default: Zone()].ready += change
            readyCount += change
        } else {
            zones[member.zone, default: Zone()].unready += change
            unreadyCount += change
        }
    }

    /// Takes back the turns in these zones, and returns their nodes that are not ready.
    private mutating func restart(_ zones: Set<String>) -> [String] {
        guard !zones.isEmpty else { return [] }
        let unready = members.filter { !$0.value.isReady && zones.contains($0.value.zone) }.keys
        for name in unready { dismiss(name) }
        return unready.sorted()
    }

    private mutating func dismiss(_ name: String) {
        admitted.remove(name)
        if let zone = members[name]?.zone { zones[zone]?.waiting[name] = nil }
    }

    /// Time between two taints in a zone; nil if it gives out none.
    private func interval(_ name: String) -> Duration? {
        let zone = zones[name] ?? Zone()
        let count = zone.ready + zone.unready
        let isPartial =
            zone.ready > 0 && zone.unready > 2 && Double(zone.unready) / Double(count) >= rates.unhealthyThreshold
        let rate = isPartial ? (count > rates.largeZoneThreshold ? rates.reduced : 0) : rates.normal
        // A tiny rate must not overflow the duration.
        return rate > 0 ? .seconds(min(1 / rate, 1e9)) : nil
    }

    /// Returns whether an observed node that is not ready can get the taint.
    ///
    /// - Parameter needsTaint: Only such a node waits for a turn. ``admit(now:)`` says when it has come.
    mutating func permission(for name: String, needsTaint: Bool, now: Duration) -> Permission {
        if isTotal { return .revoked }
        guard needsTaint, let zone = members[name]?.zone, interval(zone) != nil else {
            dismiss(name)
            return .withheld
        }
        if !admitted.contains(name), zones[zone]?.waiting[name] == nil {
            zones[zone]?.waiting[name] = now
            if zones[zone]?.waiting.count == 1 { _ = admit(in: zone, now: now) }
        }
        return admitted.contains(name) ? .granted : .withheld
    }

    /// Gives out the turns that have come, and returns their nodes.
    mutating func admit(now: Duration) -> [String] {
        zones.filter { !$0.value.waiting.isEmpty }.keys.sorted().flatMap { admit(in: $0, now: now) }
    }

    private mutating func admit(in zone: String, now: Duration) -> [String] {
        guard let interval = interval(zone) else { return [] }
        // Turns that nobody took are not saved up.
        var turn = max(earliest, now - Self.period, zones[zone]?.lastTurn.map { $0 + interval } ?? .zero)
        guard turn <= now else { return [] }
        var names: [String] = []
        for (name, since) in zones[zone]?.waiting.sorted(by: { ($0.value, $0.key) < ($1.value, $1.key) }) ?? [] {
            turn = max(turn, since)
            guard turn <= now else { break }
            zones[zone]?.waiting[name] = nil
            zones[zone]?.lastTurn = turn
            names.append(name)
            turn += interval
        }
        admitted.formUnion(names)
        return names
    }
}

// MARK: Changes of the leader

extension ZoneDisruption {
    /// What the next leader must know; nil before ``resume(_:tainted:now:)``.
    func timers(now: Duration) -> TimerTable.Starts? {
        guard isResumed else { return nil }
        var timers: TimerTable.Starts = [:]
        for (name, zone) in zones { timers["turn \(name)"] = zone.lastTurn }
        if isTotal { timers["total"] = .zero }
        if earliest > now { timers["earliest"] = earliest }
        return timers
    }

    /// Continues where the last leader has stopped. Call it when all nodes have been observed. Later calls do nothing.
    ///
    /// - Parameter tainted: The nodes that have the taint, and when they last changed. The last leader may not have
    ///   stored its last turn.
    mutating func resume(_ timers: TimerTable.Starts, tainted: [String: Duration] = [:], now: Duration) {
        guard !exchange(&isResumed, with: true) else { return }
        for name in zones.keys { zones[name]?.lastTurn = timers["turn \(name)"] }
        for (node, time) in tainted {
            guard let zone = members[node]?.zone else { continue }
            let turn: Duration = max(zones[zone]?.lastTurn ?? time, time)
            zones[zone]?.lastTurn = turn
        }
        // The first nodes of a list are no total disruption.
        earliest = timers["total"] != nil && !isTotal ? now + grace : timers["earliest"] ?? .zero
    }
}

extension ZoneDisruption.Member {
    init(_ node: CoreV1.Node) {
        let labels = node.metadata.labels
        func label(_ key: String, _ old: String) -> String {
            labels["topology.kubernetes.io/\(key)"] ?? labels["failure-domain.beta.kubernetes.io/\(old)"] ?? ""
        }
        self.init(
            zone: "\(label("region", "region"))/\(label("zone", "zone"))",
            isReady: node.isReady,
            isCounted: labels["node.kubernetes.io/exclude-disruption"] == nil)
    }
}
