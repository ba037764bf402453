import APIClient
import BuiltInObjects
import Etcd
import EtcdStorage
import Joining
import Kubernetes
import Logging
import Peers
import PKI
import Posix
import Registry
import Store
import Transport
import Wire

/// The etcd of a cluster, which takes the place of the store's own log.
struct EtcdBackend: Sendable {
    /// A copy of what etcd has.
    let store: Store
    /// The copy has one member, which always leads.
    let leads = AsyncStream<Bool> { $0.yield(true) }
    private let follower: EtcdFollower
    private let following: Task<Void, Never>

    /// Returns when the copy has everything that etcd has now.
    ///
    /// - Parameter options: Of the copy. It may be made anew at any time, and so need not be synced.
    static func open(
        _ settings: EtcdSettings, in directory: String, options: StoreOptions, encryption: EncryptionAtRest?,
        eventTTL: Duration?, nodePorts: NodePortRange, _ time: SystemTime
    ) async throws -> EtcdBackend {
        let logger = Logger(label: "etcd")
        let client = EtcdClient(settings.configuration, loops: HTTPClientLoops(threadCount: 1))
        var following = EtcdFollower.Settings { name in
            MetaV1.ObjectMeta {
                $0.name = name
                $0.uid = SecureRandom.uuid()
                $0.creationTimestamp = time.now
            }
        }
        (following.eventTTL, following.nodePorts, following.merge) = (eventTTL, nodePorts.ports, options.merge)
        following.passes = options.passes
        following.report = { logger.notice("\($0)") }
        following.onAbandon = { Restart.now(because: $0) }
        let follower = EtcdFollower(
            client, EtcdObjects(prefix: settings.prefix, encryption: encryption), following)
        var options = options
        options.disk = UnsyncedDisk()
        options.quotaBytes = { _ in nil }
        let store = try await waitingForEtcd(logger, time) { try await follower.open(in: directory, options: options) }
        let backend = EtcdBackend(store: store, follower: follower, following: Task { await follower.run() })
        try await follower.waitUntilCurrent()
        return backend
    }

    /// Repeats `step` while etcd does not serve it, as after a reboot.
    private static func waitingForEtcd(
        _ logger: Logger, _ time: SystemTime, _ step: () async throws -> Store
    ) async throws -> Store {
        let deadline = ContinuousClock.now + EtcdSettings.patience
        let progress = Progress(interval: .seconds(5)) { logger.notice("\($0)") }
        while true {
            do { return try await step() } catch let error as EtcdError {
                switch error {
                case .refused, .noSpace, .tooLarge, .other: throw error
                case .unavailable, .outcomeUnknown, .overloaded, .tokenRejected, .compacted, .future:
                    guard ContinuousClock.now < deadline else {
                        throw StoreError.upstreamUnavailable(reason: "\(error)")
                    }
                    progress.report("waiting for etcd: \(error)")
                }
            }
            try await time.sleep(for: .milliseconds(200))
        }
    }

    /// The hosts of all API servers of the cluster that pods can reach.
    private var hosts: [String] {
        do throws(StoreError) {
            return try APIServerAddresses(of: follower).current().filter(AdvertisedAddress.isReachable)
        } catch {
            preconditionFailure("the newest state can be read: \(error)")
        }
    }

    /// Tells other API servers where this one is, until the task is cancelled.
    private func keepAddress(_ address: String, _ time: SystemTime) async {
        let addresses = APIServerAddresses(of: follower)
        while !Task.isCancelled {
            // A failure is shown by /readyz.
            do throws(EtcdError) { try await addresses.renew(address) } catch {}
            do { try await time.sleep(for: Self.addressInterval) } catch { break }
        }
        await Task { do throws(EtcdError) { try await addresses.remove(address) } catch {} }.value
    }

    private static let addressInterval = Duration.seconds(10)

    /// The copy is a cache, so its history is bounded whoever compacts etcd.
    private static let copyCompactionIntervalMax: Duration = .seconds(300)

    /// Gives up etcd's history that is older than an interval, until the task is cancelled.
    private func compactEtcd(every interval: Duration, _ time: SystemTime) async {
        var compaction = EtcdCompaction(of: follower)
        while true {
            do { try await time.sleep(for: interval) } catch { return }
            do throws(EtcdError) { try await compaction.intervalPassed() } catch {
                Logger(label: "etcd").warning("history cannot be given up: \(error)")
            }
        }
    }

    /// The same for the copy.
    private func compactCopy(every interval: Duration, _ time: SystemTime) async {
        var compaction = HistoryCompaction(of: store)
        while true {
            do { try await time.sleep(for: interval) } catch { return }
            do throws(StoreError) { try await compaction.intervalPassed() } catch {
                Logger(label: "etcd").warning("the copy's history cannot be given up: \(error.text)")
            }
        }
    }
}

extension EtcdBackend: StorageBackend {
    var isShared: Bool { true }
    var joinServer: JoinServer? { nil }
    var apiServerHosts: (@Sendable () -> [String])? { { hosts } }

    /// etcd removes old events itself.
    func services(_ settings: Settings, address: APIAddress?, _ time: SystemTime) -> [Service] {
        let longest = Self.copyCompactionIntervalMax
        let copyInterval = min(settings.compactionInterval ?? longest, longest)
        var services = [Service(on: .everyMember) { await compactCopy(every: copyInterval, time) }]
        if let interval = settings.compactionInterval {
            services.append(Service(on: .everyMember) { await compactEtcd(every: interval, time) })
        }
        if let address { services.append(Service(on: .agreeingMember) { await keepAddress(address.host, time) }) }
        return services
    }

    func makeMemberRecords() -> (any MemberRecords)? { EtcdMemberRecords(records: ServerRecords(of: follower)) }

    /// With conflicting keys, the controllers would issue tokens that the ready servers reject.
    var timerStore: LogTimerStore? { nil }

    func exclusive(_ work: LeasedTask) -> Service { Service(on: .agreeingMember) { await work.run() } }

    func transferLeadership() async {}

    func close() async {
        following.cancel()
        await following.value
        store.close()
    }
}
