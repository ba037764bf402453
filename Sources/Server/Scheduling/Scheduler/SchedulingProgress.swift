import Kubernetes
import SchedulerEngine
import StrategyHost
import Wire

/// The writes of a scheduling session that wait or are in progress, and which of them to start. Has no client, task or
/// clock.
struct SchedulingProgress {
    /// Largest number of concurrent bindings.
    static let bindingsMax = 128
    /// Largest number of concurrent writes to the statuses of pods, and as many to those of groups.
    static let reportsMax = 32
    /// Largest number of pods for which room is made at a time.
    static let preemptionsMax = 32

    /// What the session runs as a task. All but ``promote(_:)`` end with a ``Completion``.
    enum Work: Sendable {
        case prepareVolumes(Placement, [VolumeBindings.Step])
        case allocate(Placement)
        case bind(Placement)
        case preempt(Preemption)
        case report(PodReport)
        case deallocate(claim: PodName, usedBy: Preemption.Pod)
        case reportGroup(GroupReport)
        case publish(PolicyStatus)
        case consult(ExtenderQuery)
        case load(StrategyPreparation.Request)
        case promote(ShadowPromotion)
        case readUsage(at: Duration)
        case wake(at: Duration)
    }

    enum Completion: Sendable {
        case bound(Placement, succeeded: Bool)
        /// Whether the steps for the pod's volumes were written.
        case prepared(Placement, succeeded: Bool)
        case allocated(Placement, SchedulingWriter.ClaimsResult)
        case deallocated(usedBy: Preemption.Pod, succeeded: Bool)
        case preempted(Preemption, failure: Preemption.Failure?)
        case reported(PodName, succeeded: Bool)
        case reportedGroup(PodName, succeeded: Bool)
        case published(succeeded: Bool)
        case advised(ExtenderAdvice)
        case loaded(PreparedStrategies)
        case measured(UsageReading)
        case timer
    }

    private let profiles: [String: SchedulerProfile]
    private(set) var bindings = 0
    /// Completed bindings, for the engine.
    private var results: [(Placement, Bool)] = []
    var volumes = VolumeBindings()
    private var devices = DeviceBindings()
    private var nodes: [String: NodeDescription] = [:]
    /// Pods that have a node and all their volumes. If they name claims for devices, these are written first.
    private var ready: [Placement] = []
    /// Claims whose devices are taken back, and the only pods that may use them.
    private var idleClaims: [PodName: Preemption.Pod] = [:]
    private var failedDeallocations: [Preemption.Pod] = []
    private var preemptions = 0
    private var pendingPreemptions: [Preemption] = []
    private var failedPreemptions: [(Preemption, Preemption.Failure)] = []
    private var podReports: PendingWrites<PodReport> = PendingWrites(concurrencyMax: reportsMax)
    private var groupReports: PendingWrites<GroupReport> = PendingWrites(concurrencyMax: reportsMax)
    private var policyReports: PendingWrites<PolicyStatus> = PendingWrites(concurrencyMax: 1)
    private var isPreparing = false
    private var pendingRequest: StrategyPreparation.Request?
    /// Strategies for the engine.
    private var strategies: PreparedStrategies?
    private var advice: ExtenderAdvice?
    private var usage: UsageReading?
    private var isReadingUsage: Bool = false
    /// Time of the next step if no notification arrives.
    private var wakeAt: Duration?
    /// The strategies that the engine has.
    private(set) var requested = RequestedStrategies(nil)

    init(profiles: [String: SchedulerProfile]) { self.profiles = profiles }

    /// Adds the results of finished work to the engine's next input.
    ///
    /// - Parameter isListed: Whether the first lists have arrived, without which no pod is placed.
    mutating func complete(_ input: inout EngineDriver.Input, isListed: Bool, now: Duration) {
        let finished = volumes.removeFinished()
        devices.apply(input.devices.claims)
        input.writtenClaims = devices.removeKnown(at: input.devices.claimsRevision)
        let prepared = devices.removeFinished(now: now)
        ready += finished.ready + prepared.ready.map(\.withoutClaims)
        input.bindings = results + (finished.failed + prepared.failed).map { ($0, false) }
        for placement in prepared.failed {
            for claim in placement.claims {
                idleClaims[claim.name] = Preemption.Pod(name: placement.pod, uid: placement.uid)
            }
        }
        input.failedPreemptions = failedPreemptions
        input.failedDeallocations = failedDeallocations
        failedDeallocations = []
        podReports.advance(to: now)
        groupReports.advance(to: now)
        policyReports.advance(to: now)
        input.strategies = strategies
        input.advice = advice.take()
        input.usage = usage.take()
        (results, failedPreemptions, strategies) = ([], [], nil)
        for node in input.nodes { nodes[node.name] = node.description }
        if let strategies = input.strategies { requested = strategies.requested }
        if isListed { input.placementsMax = max(0, Self.bindingsMax - bindings - ready.count) }
    }

    mutating func apply(_ completion: Completion, now: Duration) {
        switch completion {
        case .bound(let placement, let succeeded):
            bindings -= 1
            results.append((placement, succeeded))
        case .prepared(let placement, let succeeded):
            bindings -= 1
            guard !succeeded else { return }
            volumes.remove(placement)
            results.append((placement, false))
        case .allocated(let placement, let result):
            bindings -= 1
            devices.end(placement.claims, at: result.revision)
            if !result.isWritten {
                results.append((placement, false))
            } else if result.awaitsDrivers {
                let profile = profiles[placement.schedulerName] ?? SchedulerProfile()
                devices.wait(placement, until: now + profile.devicePreparationMax)
            } else {
                ready.append(placement.withoutClaims)
            }
        case .advised(let result): advice = result
        case .deallocated(let pod, let succeeded): if !succeeded { failedDeallocations.append(pod) }
        case .preempted(let preemption, let failure):
            preemptions -= 1
            if let failure { failedPreemptions.append((preemption, failure)) }
        case .reported(let pod, let succeeded): podReports.end(pod, succeeded: succeeded, now: now)
        case .reportedGroup(let group, let succeeded): groupReports.end(group, succeeded: succeeded, now: now)
        case .published(let succeeded): policyReports.end(PolicyStatus.objectName, succeeded: succeeded, now: now)
        case .loaded(let loaded):
            isPreparing = false
            strategies = loaded
        case .measured(let reading):
            isReadingUsage = false
            usage = reading
        case .timer: wakeAt = nil
        }
    }

    /// Takes the engine's decisions, and returns the work that may start now. The rest waits for a later call.
    mutating func work(for output: EngineDriver.Output) -> [Work] {
        var work: [Work] = []
        startBindings(output.placements, &work)
        startRejections(output.rejections, &work)
        for result in output.groups { groupReports.add(GroupReport(result)) }
        while let report = groupReports.begin() { work.append(.reportGroup(report)) }
        startPolicy(output, &work)
        if let asked = output.consultation { work.append(.consult(asked)) }
        let deadlines: [Duration?] = [
            output.wakeAt, devices.deadline, podReports.deadline, groupReports.deadline, policyReports.deadline,
        ]
        let next = deadlines.compactMap { $0 }.min()
        if let next, wakeAt.map({ next < $0 }) ?? true {
            wakeAt = next
            work.append(.wake(at: next))
        }
        return work
    }

    private mutating func startBindings(_ placements: [Placement], _ work: inout [Work]) {
        for placement in placements {
            podReports.revoke(placement.pod)
            guard let steps = volumes.prepare(placement, on: nodes[placement.node]) else {
                ready.append(placement)
                continue
            }
            bindings += 1
            work.append(.prepareVolumes(placement, steps))
        }
        // A group may have more pods than can be bound at a time.
        let count = min(ready.count, max(0, Self.bindingsMax - bindings))
        for placement in ready[..<count] {
            work.append(placement.claims.isEmpty ? .bind(placement) : .allocate(placement))
        }
        ready.removeFirst(count)
        bindings += count
    }

    private mutating func startRejections(_ rejections: [Rejection], _ work: inout [Work]) {
        for rejection in rejections {
            if !rejection.isRepeated { podReports.add(PodReport(rejection)) }
            if let claim = rejection.idleClaim {
                idleClaims[claim] = Preemption.Pod(name: rejection.pod, uid: rejection.uid)
            }
            guard let preemption = rejection.preemption else { continue }
            pendingPreemptions.append(preemption)
            for pod in preemption.outranked { podReports.add(PodReport(outranked: pod)) }
        }
        while preemptions < Self.preemptionsMax, !pendingPreemptions.isEmpty {
            preemptions += 1
            work.append(.preempt(pendingPreemptions.removeFirst()))
        }
        while let report = podReports.begin() { work.append(.report(report)) }
        for (claim, pod) in idleClaims { work.append(.deallocate(claim: claim, usedBy: pod)) }
        idleClaims = [:]
    }

    private mutating func startPolicy(_ output: EngineDriver.Output, _ work: inout [Work]) {
        if let report = output.report { policyReports.add(report) }
        if let report = policyReports.begin() { work.append(.publish(report)) }
        pendingRequest = output.request ?? pendingRequest
        if !isPreparing, let request = pendingRequest.take() {
            isPreparing = true
            work.append(.load(request))
        }
        if let time = output.readsUsageAt, !exchange(&isReadingUsage, with: true) { work.append(.readUsage(at: time)) }
        if let promotion = output.promotion { work.append(.promote(promotion)) }
    }
}
