import APIClient
import BuildInfo
import Logging
import Monitoring
import Registry
import Scheduler
import Store
import StoreCore
import StrategyHost
import Synchronization
import Timeouts
import Wire

/// Publishes the facts of this member, and follows those of the others.
final class MemberDirectory: OtherMembers {
    private struct State {
        var own: MemberFacts
        /// Nil before the start.
        var id: String?
        var observed: ObservedFacts = ObservedFacts()
        var comparison: MemberComparison = MemberComparison([])
        /// Whether the keys agreed at the last comparison; nil before the first one.
        var agrees: Bool?
        /// Those of the last comparison, which are logged.
        var versionProblems: [String] = []
        var isFailing: Bool = false
    }

    /// Whether this member's keys agree with those of the others. Has an element for each change, and one reader.
    let agreement: AsyncStream<Bool>
    private let agreementChanges: AsyncStream<Bool>.Continuation
    private let state: Mutex<State>
    private let store: Store
    /// Nil if there can be no other members.
    private let records: (any MemberRecords)?
    private let settings: SharedSettings
    private let strategies: InstalledLibraries
    private let encryption: EncryptionAtRest?
    private let time: SystemTime
    private let logger: Logger = Logger(label: "members")

    private static let renewalInterval: Duration = .seconds(5)
    private static let checkInterval: Duration = .seconds(1)
    private static let storeTimeout: Duration = .seconds(10)

    init(
        _ settings: Settings, _ keys: SharedKeys, _ identity: ClusterIdentity?, _ backend: any StorageBackend,
        _ time: SystemTime
    ) {
        (agreement, agreementChanges) = AsyncStream.makeStream(of: Bool.self, bufferingPolicy: .bufferingNewest(1))
        state = Mutex(State(own: MemberFacts(name: settings.name, keys: keys, policyFields: PolicyFields.known)))
        store = backend.store
        records = backend.makeMemberRecords()
        self.settings = SharedSettings(flags: settings.flags, authorityPEM: identity?.authorityPEM)
        encryption = settings.encryption?.encryption
        strategies = InstalledLibraries(.martlet(directory: settings.pluginDirectory))
        self.time = time
    }

    // MARK: Results

    var keyConflict: String? { state.withLock { state in state.id.flatMap { state.comparison.keyConflicts[$0] } } }

    var haveOtherBuilds: Bool { state.withLock { $0.comparison.buildCount > 1 } }

    func names(lacking field: String) -> [String] { current().comparison.names(lacking: field) }

    /// Compares the members as the local store shows them now. Needs no quorum.
    @discardableResult
    func current() -> (ownID: String?, comparison: MemberComparison) {
        state.withLock { state in
            do { try compare(&state) } catch { logger.warning("the members' records cannot be read: \(error)") }
            return (state.id, state.comparison)
        }
    }

    /// A member that is down counts with the libraries that it published last.
    func libraries() -> [MemberLibraries] {
        let (id, members) = state.withLock { ($0.id, $0.comparison.members) }
        return members.map {
            MemberLibraries(name: $0.name, digests: $0.id == id ? strategies.digests() : $0.facts?.strategies)
        }
    }

    var families: [MetricFamily] {
        let comparison = state.withLock { $0.comparison }
        let build = [(name: "commit", value: Build.current.commit), (name: "version", value: Build.current.version)]
        return [
            MetricFamily("martlet_build_info", .gauge, "Martlet's version and commit.", [.init(build, .integer(1))]),
            MetricFamily(
                "martlet_member_builds", .gauge, "Different builds among the members.", Int64(comparison.buildCount)),
            MetricFamily(
                "martlet_member_keys_conflict", .gauge, "Whether this member's keys contradict those of the others.",
                keyConflict == nil ? 0 : 1),
            MetricFamily(
                "martlet_settings_differing", .gauge, "Shared settings that differ among the running members.",
                Int64(comparison.differences.count)),
        ]
    }

    // MARK: Life cycle

    /// Publishes and compares for the first time. Call this before the member can be ready.
    func start(api: String, address: String?) async {
        current()
        state.withLock { state in
            state.own.api = api
            state.own.address = address
            let id = records?.id(of: state.own) ?? state.own.name
            let earlier = state.observed.members(uptime: time.uptime).first { $0.id == id }?.facts
            state.own.keysSince = store.revision.number
            if let earlier, earlier.keys == state.own.keys { state.own.keysSince = earlier.keysSince }
            state.id = id
        }
        await renew()
        current()
    }

    /// Runs until the task is cancelled.
    func run() async {
        guard let records else { return }
        await withDiscardingTaskGroup { group in
            group.addTask {
                await self.repeating(every: Self.renewalInterval) {
                    await self.renew()
                    await self.leaveLeadership()
                }
            }
            var wereAllRunning = false
            await repeating(every: Self.checkInterval) {
                current()
                let members: [KnownMember] = state.withLock { published($0) }
                let areAllRunning = members.allSatisfy(\.isRunning)
                if exchange(&wereAllRunning, with: areAllRunning), areAllRunning { return }
                if let failure = await attempt({ try await records.prune(members) }) {
                    logger.debug("an outdated record of a member stays for now: \(failure)")
                }
            }
        }
    }

    /// Tells the others that this member's keys no longer count.
    func stop() async {
        state.withLock { $0.own.isStopped = true }
        // Without quorum, the others notice that the record is not renewed.
        await within(LogBackend.transferLeadershipMax) { await self.renew() }
    }

    // MARK: Steps

    private func repeating(every interval: Duration, _ step: () async -> Void) async {
        while true {
            do { try await time.sleep(for: interval) } catch { return }
            await step()
        }
    }

    /// Returns why a call of the store failed. Does not delay a shutdown.
    private func attempt(_ call: @escaping @Sendable () async throws -> Void) async -> String? {
        let result: String?? = await within(Self.storeTimeout) {
            do { try await call() } catch { return (error as? StoreError)?.text ?? "\(error)" }
            return nil
        }
        return result ?? (Task.isCancelled ? nil : "the store does not respond")
    }

    private func renew() async {
        var keys = state.withLock { $0.own.keys }
        keys.encryption = encryption?.fingerprints ?? EncryptionFingerprints()
        let values = settings.current(keys)
        let digests = strategies.digests()
        let (id, facts) = state.withLock { [keys] state in
            if state.own.keys != keys { state.own.keysSince = store.revision.number }
            state.own.keys = keys
            state.own.settings = values
            state.own.strategies = digests
            state.own.renewedAt = time.now.seconds
            return (state.id, state.own)
        }
        guard let records, let id else { return }
        let failure = await attempt { try await records.write(facts.encoded(), id: id) }
        let wasFailing = state.withLock { exchange(&$0.isFailing, with: failure != nil) }
        if let failure, !wasFailing { logger.info("this member cannot publish its version and settings: \(failure)") }
    }

    private func compare(_ state: inout State) throws {
        if let prefix = records?.prefix {
            let found = try store.range(RangeQuery(.prefix(prefix))).entries.map { entry in
                ObservedFacts.Record(
                    id: String(decoding: entry.key.dropFirst(prefix.count), as: UTF8.self),
                    revision: entry.modRevision.number, bytes: entry.value)
            }
            state.observed.observe(found, uptime: time.uptime, nowSeconds: time.now.seconds)
        }
        let members = records?.members(published(state)) ?? published(state)
        let known = state.comparison.members
        if members.count != known.count || !members.allSatisfy(known.contains) {
            state.comparison = MemberComparison(members)
        }
        guard let id = state.id else { return }
        let problems: [String] = state.comparison.versionProblems
        for problem in problems where !state.versionProblems.contains(problem) { logger.error("\(problem)") }
        state.versionProblems = problems
        let conflict = state.comparison.keyConflicts[id]
        guard state.agrees != (conflict == nil) else { return }
        if let conflict {
            logger.error("this member is not ready, because \(conflict)")
        } else if state.agrees != nil {
            logger.notice("this member's keys no longer conflict with those of a ready member")
        }
        state.agrees = conflict == nil
        agreementChanges.yield(conflict == nil)
    }

    /// Returns the members with a record. This member's own may lag behind.
    private func published(_ state: State) -> [KnownMember] {
        let others = state.observed.members(uptime: time.uptime).filter { $0.id != state.id }
        guard let id = state.id else { return others }
        return others + [KnownMember(id: id, name: state.own.name, facts: state.own, isRunning: true)]
    }

    /// The leader's controllers issue tokens and read Secrets, so a member with conflicting keys should not lead.
    private func leaveLeadership() async {
        guard keyConflict != nil, let status = store.memberStatus, status.leader == status.me else { return }
        let agreeing = current().comparison.agreeing
        let target = status.members.first {
            $0.isVoter && $0.progress?.isHeard == true && agreeing.contains("\($0.number)")
        }
        guard let target else { return }
        if let failure = await attempt({ [store] in try await store.transferLeadership(to: target.number) }) {
            logger.info("this member remains the leader for now: \(failure)")
        }
    }
}
