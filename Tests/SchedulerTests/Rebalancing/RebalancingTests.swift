import APIClient
import APIErrors
import Kubernetes
@testable import Scheduler
import SchedulerEngine
import Testing
import Wire

@Suite("Rebalancing")
struct RebalancingTests {
    private let start = Timestamp(seconds: 1_767_225_600)
    private let move = PodMove(pod: PodName("default", "web-1"), uid: "web-1", from: "a", to: "b")

    @Test("violates no budget and misses no node while nodes fail and leaders change")
    func withFaults() {
        var evictions = 0
        for seed in 1...20 as ClosedRange<UInt64> {
            var world = RebalancingWorld(seed: seed, evictionsPerHour: 1000)
            for _ in 0..<200 { world.step(faultsPermille: 40) }
            for _ in 0..<60 { world.step(faultsPermille: 0) }
            // A workload whose move has failed stays for an hour, or until the leader changes.
            world.changeLeader()
            for _ in 0..<90 { world.step(faultsPermille: 0) }
            let violations: [String] = world.violations
            let strays: [String] = world.strays
            let phase: String = world.progress.status.phase
            let nodesInUse: Int = world.nodesInUse
            #expect(violations == [], "seed \(seed)")
            #expect(strays == [], "seed \(seed)")
            #expect(phase == "Balanced", "seed \(seed)")
            #expect(nodesInUse == 3, "seed \(seed): 24 cores fit on three nodes")
            evictions += world.evictions.count
        }
        #expect(evictions > 300)
    }

    @Test("evicts no more in any hour than the limit allows, whoever leads")
    func hourlyLimit() {
        var world = RebalancingWorld(seed: 1, evictionsPerHour: 5)
        for _ in 0..<4000 { world.step(faultsPermille: 2) }
        let evictions: [Int] = world.evictions
        #expect(evictions.count > 5)
        for (earlier, later) in zip(evictions, evictions.dropFirst(5)) { #expect(later - earlier >= 3600) }
    }

    @Test("makes no plan until the strategy that the policy names is active")
    func waitsForTheStrategy() {
        var policy: MartletSchedulingV1.SchedulingPolicy = policy("Apply")
        policy.spec.strategy = "bin-packing"
        policy.status.active = MartletSchedulingV1.ActiveStrategy { $0.id = "spread" }
        var progress = RebalanceProgress()
        progress.follow(RebalanceRequest(policy), now: start)
        #expect(progress.duePlan(changes: 0, now: start) == nil)
        policy.status.active = MartletSchedulingV1.ActiveStrategy { $0.id = "bin-packing" }
        progress.follow(RebalanceRequest(policy), now: start)
        #expect(progress.duePlan(changes: 0, now: start) != nil)
    }

    @Test("keeps the place of an evicted pod when it is switched off, and begins nothing")
    func switchedOff() throws {
        var progress: RebalanceProgress = try begun()
        progress.follow(RebalanceRequest(policy("Off")), now: start)
        #expect(progress.candidates(now: start) == nil)
        #expect(progress.reservations.uids == [move.uid])
        #expect(progress.status.phase == "Off")
    }

    @Test("does not count an eviction that a budget rejects, and tries again")
    func rejected() throws {
        var progress: RebalanceProgress = try begun()
        #expect(progress.fail(move, with: .tooManyRequests(), now: start) == [])
        #expect(progress.status.evictionsLastHour == 0)
        #expect(progress.status.phase == "Waiting")
        #expect(progress.candidates(now: start + .seconds(2))?.moves.first == move)
    }

    @Test("leaves a workload alone for an hour if its replacement does not become ready")
    func unreadyReplacement() throws {
        var progress: RebalanceProgress = try begun()
        let states: [String: MoveState] = [move.uid: .starting(replacement: "web-2")]
        #expect(progress.observe(states, now: start + .seconds(300)) == [])
        let outcomes: [RebalanceProgress.Outcome] = progress.observe(states, now: start + .seconds(301))
        #expect(outcomes == [.failed(move, "pod default/web-1 has no ready replacement after 5 minutes")])
        #expect(progress.duePlan(changes: 1, now: start + .seconds(301))?.limits.sparedOwners == ["web"])
        progress.follow(progress.request, now: start + .seconds(3902))
        #expect(progress.duePlan(changes: 1, now: start + .seconds(3902))?.limits.sparedOwners == [])
    }

    private func policy(_ mode: String) -> MartletSchedulingV1.SchedulingPolicy {
        MartletSchedulingV1.SchedulingPolicy {
            $0.spec.rebalance = MartletSchedulingV1.RebalanceSpec { $0.mode = mode }
        }
    }

    /// A plan of two moves, the first of which has begun.
    private func begun() throws -> RebalanceProgress {
        var progress = RebalanceProgress()
        progress.follow(RebalanceRequest(policy("Apply")), now: start)
        let due: RebalanceProgress.Basis? = progress.duePlan(changes: 0, now: start)
        let next = PodMove(pod: PodName("default", "api-1"), uid: "api-1", from: "a", to: "b")
        var plan = MartletSchedulingV1.SchedulingSimulationStatus()
        plan.moves = [move, next].map(MartletSchedulingV1.PodMove.init)
        progress.adopt(.success(plan), try #require(due), began: start, now: start)
        _ = progress.begin([(move, .reserved(owner: "web"))], now: start)
        return progress
    }
}
