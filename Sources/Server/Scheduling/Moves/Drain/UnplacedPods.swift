import Kubernetes
import SchedulerEngine
import Wire

/// Decides how the pods of `martlet drain` leave that surge, or have no target. Its plan and its run ask the same ``decision(for:_:accepted:)``.
///
/// A workload's pods surge as a ``ReplicaSetSurge``, or else are evicted. A ``MoveFailure`` rules out
/// one of these ways for good.
struct UnplacedPods {
    /// How long an incomplete workload has to recover, and a controller to replace an evicted pod.
    private static let recoveryMax: Duration = .seconds(30)
    private static let reactionMax: Duration = .seconds(10)
    /// With this many passing failures, a way is given up.
    private static let attemptsMax: Int = 3

    enum RemovalDecision: Equatable {
        case surge
        /// - Parameter readyMin: How many other pods of the workload must be ready.
        case eviction(readyMin: Int)
        /// Unless further pods become ready, its eviction would cause downtime.
        case needed(String)
        case refused(String)
    }

    /// Why a pod is evicted without waiting for any replacement.
    enum DirectEviction: Equatable {
        /// The timeout leaves no more time.
        case overdue
        /// No replacement can start before these pods are all gone.
        case together([PodMove])
        /// Its eviction is denied, but the request may make an operator move the pod.
        case denied
    }

    private struct Workload {
        var hasTargets: Bool = true
        var surges: Bool = true
        var getsReplacements: Bool = true
        var attempts: Int = 0
        /// The last failure that has ruled out a way.
        var reason: String?
        /// Why none of its pods may leave.
        var refusal: String?
        /// The size of a workload whose controller is not watched.
        var servingMax: Int = 0
        var holdsUntil: Timestamp?
    }

    /// The confirmed pods that are still on their nodes, and are not terminating.
    var leaving: [PodMove] = []
    /// The UIDs of those that have ended, and that the engine therefore does not know.
    var ended: Set<String> = []
    /// By UID: why pods may not be evicted.
    private(set) var refusals: [String: String] = [:]
    /// By UID, except those that are overdue.
    var directEvictions: [String: DirectEviction] = [:]
    /// The evicted pods, which the engine may not have heard of yet, and those that an operator may be about to remove.
    private(set) var departures: Departures = [:]
    /// The controllers of those pods.
    private(set) var disrupted: Set<String> = []
    /// By UID: why a pod has not left when it was last considered, and whether that is expected to last.
    private(set) var delays: [String: (message: String, isLasting: Bool)] = [:]
    private var workloads: [String: Workload] = [:]
    private var postponedAt: [String: Timestamp] = [:]
    private var nextAt: Timestamp = .zero
    private var nextDirectAt: Timestamp = .zero

    var ownersWithoutTargets: Set<String> { Set(workloads.filter { !$0.value.hasTargets }.keys) }

    /// Why a workload does not move in the best way.
    func reason(of owner: String) -> String? { workloads[owner]?.reason }

    /// A budget or a webhook may let another pod of the workload go, so a pod that had to wait goes last.
    func ordered(_ moves: [PodMove]) -> [PodMove] {
        postponedAt.isEmpty ? moves : moves.sorted { postponedAt[$0.uid] ?? .zero < postponedAt[$1.uid] ?? .zero }
    }

    /// The pods to consider, once a second.
    mutating func due(except placed: Set<String>, now: Timestamp) -> [PodMove] {
        guard now >= nextAt else { return [] }
        nextAt = now + .seconds(1)
        return ordered(
            leaving.filter { !placed.contains($0.uid) && departures[$0.uid] == nil && directEvictions[$0.uid] == nil })
    }

    mutating func dueDirectly(_ request: RebalanceRequest, now: Timestamp) -> [(move: PodMove, why: DirectEviction)] {
        guard now >= nextDirectAt, !request.isStopping else { return [] }
        nextDirectAt = now + .seconds(1)
        return leaving.filter { departures[$0.uid] == nil }.compactMap { move in
            if let why = directEvictions[move.uid] { return (move, why) }
            return refusals[move.uid] == nil && request.isOverdue(move, now: now) ? (move, .overdue) : nil
        }
    }

    // MARK: Decisions

    func replicas(of pod: LeavingPod) -> Int {
        pod.controller?.replicas ?? max(pod.serving, workloads[pod.owner]?.servingMax ?? 0)
    }

    /// - Parameters:
    ///   - cause: Why the plan has no target for it.
    ///   - accepted: The outages that may happen; nil for any.
    mutating func decision(for pod: LeavingPod, _ cause: String?, accepted: Set<String>?) -> RemovalDecision {
        noteSize(of: pod)
        let workload: Workload = workloads[pod.owner] ?? Workload()
        if let refusal = refusals[pod.move.uid] ?? workload.refusal { return .refused(refusal) }
        if pod.canSurge, workload.surges, !pod.isKeptByBudget { return .surge }
        let lead: String = (workload.reason ?? cause).map { "\($0); " } ?? ""
        let mayGoDown: Bool = !pod.canSurge && pod.workload.flatMap { accepted?.contains($0) } != false
        if pod.isServing, !mayGoDown, pod.serving == 1 || !workload.getsReplacements && pod.servingElsewhere == 0 {
            return .needed("\(lead)emptying the node would cause downtime")
        }
        if let lost = pod.outages.first(where: { accepted?.contains($0) == false }) {
            return .needed("\(lead)an eviction would cause downtime of \(lost)")
        }
        guard pod.isServing else { return .eviction(readyMin: 0) }
        let replicas: Int = replicas(of: pod)
        if let majority = majority(of: pod) {
            let text: String =
                "an eviction would leave \(pod.serving - 1) of \(replicas) pods ready, which may cause downtime"
            guard pod.serving > majority else { return .needed(lead + text) }
            return .eviction(readyMin: pod.serving >= replicas ? replicas - 1 : majority)
        }
        return .eviction(readyMin: pod.serving >= replicas ? max(0, replicas - 1) : mayGoDown ? 0 : 1)
    }

    /// Never returns a surge.
    func decision(for pod: LeavingPod, directly why: DirectEviction, accepted: Set<String>) -> RemovalDecision {
        if let refusal = workloads[pod.owner]?.refusal { return .refused(refusal) }
        if let lost = pod.outages.first(where: { !accepted.contains($0) }) {
            return .needed("an eviction would cause downtime of \(lost)")
        }
        guard pod.isServing, let workload = pod.workload, !accepted.contains(workload) else {
            return .eviction(readyMin: 0)
        }
        let needed: Int = majority(of: pod) ?? 1
        // Evicting all but the last ready pod would not empty the node.
        let canEmptyNode = pod.servingElsewhere > 0
        let helps = why != .overdue || canEmptyNode
        return pod.serving > needed && helps
            ? .eviction(readyMin: needed) : .needed("an eviction may cause downtime of \(workload)")
    }

    /// nil unless the pod's workload needs a majority, and has had one.
    func majority(of pod: LeavingPod) -> Int? {
        let replicas: Int = replicas(of: pod)
        let most: Int = max(pod.serving, workloads[pod.owner]?.servingMax ?? 0)
        return pod.needsMajority && replicas > 2 && most > replicas / 2 ? replicas / 2 + 1 : nil
    }

    /// Whether the pod waits for its workload, which may be about to replace another pod.
    ///
    /// - Parameter wasComplete: Whether the plan has found the workload complete.
    mutating func holds(_ pod: LeavingPod, wasComplete: Bool, now: Timestamp) -> Bool {
        guard pod.isServing else { return false }
        guard !wasComplete || pod.controller?.isSettled == false || pod.serving < replicas(of: pod) else {
            noteComplete(pod.owner)
            return false
        }
        let end: Timestamp = workloads[pod.owner]?.holdsUntil ?? now + Self.recoveryMax
        workloads[pod.owner, default: Workload()].holdsUntil = end
        return now < end
    }

    /// Whether a further wait for a replacement is worthwhile.
    func getsReplacements(_ owner: String) -> Bool { workloads[owner]?.getsReplacements != false }

    // MARK: Events

    mutating func noteSize(of pod: LeavingPod) {
        let most: Int = max(pod.serving, workloads[pod.owner]?.servingMax ?? 0)
        workloads[pod.owner, default: Workload()].servingMax = most
    }

    /// Sends no further request for the pod.
    mutating func keep(_ move: PodMove, because message: String) {
        refusals[move.uid] = message
        directEvictions[move.uid] = nil
        note(delay: message, isLasting: true, of: move)
    }

    mutating func noteComplete(_ owner: String) { workloads[owner]?.holdsUntil = nil }

    mutating func note(delay message: String, isLasting: Bool, of move: PodMove) {
        delays[move.uid] = (message, isLasting)
    }

    mutating func note(_ event: MoveEvent, of move: PodMove, now: Timestamp) {
        switch event {
        case .postponed(let message):
            postponedAt[move.uid] = now
            note(delay: message, isLasting: false, of: move)
        case .began, .adopted: delays[move.uid] = nil
        case .completed: departures.updateValue(nil, forKey: move.uid)
        case .blocked, .tookEffect, .leftPlan: break
        }
    }

    mutating func noteEviction(of move: PodMove, owner: String, isCertain: Bool, now: Timestamp) {
        disrupted.insert(owner)
        workloads[owner, default: Workload()].holdsUntil = now + Self.reactionMax
        guard isCertain else {
            return note(MoveFailure.passing(.zero), of: move, owner: owner, "its eviction gets no response")
        }
        departures.updateValue(nil, forKey: move.uid)
    }

    mutating func note(_ moveFailure: MoveFailure, of move: PodMove, owner: String, _ message: String) {
        var workload: Workload = workloads[owner] ?? Workload()
        defer { workloads[owner] = workload }
        if case .passing = moveFailure {
            workload.attempts += 1
            note(delay: message, isLasting: false, of: move)
            guard workload.attempts >= Self.attemptsMax else { return }
        }
        workload.attempts = 0
        guard moveFailure != .evictionDenied, moveFailure == .replacementDiffers || move.hasTarget || move.surges else {
            keep(move, because: message)
            directEvictions[move.uid] = .denied
            return
        }
        workload.reason = message
        workload.hasTargets = false
        if !move.hasTarget || moveFailure == .replacementsFail { workload.surges = false }
        if moveFailure == .replacementsFail { workload.getsReplacements = false }
        if moveFailure == .replacementDiffers { workload.refusal = message }
    }
}
