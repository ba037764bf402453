import APIClient
import BuiltInObjects
import Joining
import Logging
import Peers
import Posix
import Registry
import Store
import StoreCore

/// The store's own log, of a single member or replicated to others.
struct LogBackend: StorageBackend {
    let store: Store
    let leads: AsyncStream<Bool>
    /// Nil if no other members are expected.
    private let clusterNetwork: ClusterNetwork?

    static let transferLeadershipMax = Duration.seconds(1)

    static func open(
        _ settings: Settings, _ identity: ClusterIdentity?, _ newMember: NewMember, _ rules: StartRules,
        options: StoreOptions,
        _ time: SystemTime
    ) async throws -> LogBackend {
        let (leads, leading) = AsyncStream.makeStream(of: Bool.self)
        let clusterNetwork = try identity.flatMap { try ClusterNetwork(settings, $0, time) }
        try await clusterNetwork?.start()
        var options = options
        options.cluster = try clusterNetwork?.options(
            joined: newMember.details(), hasStore: Files.exists(settings.dataDirectory + "/log/member")
        ) { leading.yield($0) }
        options.cluster?.foundsWithAll = newMember.foundsWithAll
        if !rules.hasLog, !rules.namesOthers { try await clusterNetwork?.contacts.checkIsUnknown(settings.cluster) }
        await settings.encryption?.start()
        let store = try Store.open(directory: settings.dataDirectory + "/log", options: options) { try rules.check($0) }
        if let clusterNetwork { clusterNetwork.connect(store) } else { leading.yield(true) }
        return LogBackend(store: store, leads: leads, clusterNetwork: clusterNetwork)
    }

    var isShared: Bool { clusterNetwork != nil }
    var joinServer: JoinServer? { clusterNetwork?.joinServer }
    var timerStore: LogTimerStore? { isShared ? LogTimerStore(store: store) : nil }
    var apiServerHosts: (@Sendable () -> [String])? { nil }

    func services(_ settings: Settings, address: APIAddress?, _ time: SystemTime) -> [Service] {
        var services: [Service] = []
        if isShared { services += LearnerPromotion(store: store, time: time).services }
        if let interval = settings.compactionInterval {
            // A leader may not last for an interval.
            services.append(Service(on: .everyMember) { await compactHistory(every: interval, time) })
        }
        if let eventTTL = settings.eventTTL {
            services.append(Service(on: .everyMember) { await removeEvents(after: eventTTL, time) })
        }
        return services
    }

    func makeMemberRecords() -> (any MemberRecords)? { isShared ? LogMemberRecords(store) : nil }

    /// There is one leader, which needs no Lease.
    func exclusive(_ work: LeasedTask) -> Service { Service(on: .leader, work.work) }

    /// Transfers the leadership before the leader stops, so that clients do not wait for an election.
    func transferLeadership() async {
        guard clusterNetwork != nil, store.isDeciding else { return }
        // There may be no other member to lead, so this is tried once and waits for a limited time.
        do throws(MemberChangeRefusal) { try await store.transferLeadership() } catch { return }
        let end = ContinuousClock.now + Self.transferLeadershipMax
        while store.isDeciding, ContinuousClock.now < end {
            do { try await Task.sleep(for: .milliseconds(5)) } catch { return }
        }
    }

    func close() async {
        store.close()
        await clusterNetwork?.network.shutdown()
    }

    private func compactHistory(every interval: Duration, _ time: SystemTime) async {
        let logger = Logger(label: "store")
        var compaction = HistoryCompaction(of: store)
        while true {
            do { try await time.sleep(for: interval) } catch { return }
            do throws(StoreError) { try await compaction.intervalPassed() } catch {
                logger.warning("history cannot be given up: \(error.text)")
            }
        }
    }

    private func removeEvents(after eventTTL: Duration, _ time: SystemTime) async {
        let logger = Logger(label: "store")
        var schedule = EventExpirySchedule(of: store)
        while true {
            do { try await time.sleep(for: eventTTL / EventExpirySchedule.ticksPerLifetime) } catch { return }
            do throws(StoreError) { try await schedule.tick(isLeader: store.isDeciding) } catch {
                logger.warning("old events cannot be removed: \(error.text)")
            }
        }
    }
}
