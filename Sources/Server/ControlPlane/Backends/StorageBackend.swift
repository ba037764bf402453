import APIClient
import BuiltInObjects
import CommandSupport
import Glibc
import Joining
import Logging
import Peers
import Posix
import Registry
import Store
import StoreCore

/// Where a control plane keeps its objects, and how it shares them with other processes.
protocol StorageBackend: Sendable {
    var store: Store { get }
    /// Whether this member is the leader. Has an element for each change, and one reader.
    var leads: AsyncStream<Bool> { get }
    /// Whether other processes can use the same objects. Otherwise, the leader's services run as long as this process.
    var isShared: Bool { get }
    /// Admits new members; nil if the store can have none.
    var joinServer: JoinServer? { get }
    /// Returns the hosts of all API servers; nil if the members' leases name them.
    var apiServerHosts: (@Sendable () -> [String])? { get }
    /// Nil if the controllers do not move to another member with each election of the store.
    var timerStore: LogTimerStore? { get }

    /// Returns nil if there can be no other members.
    func makeMemberRecords() -> (any MemberRecords)?

    /// Returns the maintenance that the backend needs.
    ///
    /// - Parameter address: Of this API server; nil if other machines cannot reach it.
    func services(_ settings: Settings, address: APIAddress?, _ time: SystemTime) -> [Service]

    /// Returns a leader's service that only one process of a cluster may run at a time.
    ///
    /// - Parameter work: Has the Lease of the Kubernetes component that does the same work.
    func exclusive(_ work: LeasedTask) -> Service

    /// Lets another member lead. Called before this one stops serving.
    func transferLeadership() async

    /// Closes the store. Called after the services have ended.
    func close() async
}

extension Settings {
    /// Opens the store's own log, or the etcd of `--etcd-servers`.
    func openBackend(
        _ identity: ClusterIdentity?, _ newMember: NewMember, _ rules: StartRules, _ disk: MeasuredDisk,
        _ time: SystemTime
    ) async throws -> any StorageBackend {
        let options = Self.storeOptions(self, disk)
        guard let etcd else {
            return try await LogBackend.open(self, identity, newMember, rules, options: options, time)
        }
        await encryption?.start()
        // All resources arrive through one watch.
        encryption?.stopWaitingForKeys()
        return try await EtcdBackend.open(
            etcd, in: dataDirectory + "/etcd", options: options, encryption: encryption?.encryption,
            eventTTL: eventTTL, nodePorts: nodePorts, time)
    }

    private static func storeOptions(_ settings: Settings, _ disk: MeasuredDisk) -> StoreOptions {
        var options = StoreOptions()
        options.disk = disk
        let hasOthers = settings.cluster.opensPeerPort
        options.onFatalError = { error in
            let end = CommandError(ofServer: error)
            Logger(label: "store").critical("\(end)")
            // Allows time for sending the request for a leadership transfer.
            if hasOthers { usleep(leadershipTransferMicroseconds) }
            ProcessEnd.now(status: end.status.rawValue)
        }
        options.onDamage = { Logger(label: "store").log(level: $0.isEmptyStart ? .notice : .error, "\($0.text)") }
        options.quotaBytes = { [quota = settings.storeQuota, path = settings.dataDirectory + "/log"] in
            quota.bytes(dataBytes: $0, diskBytes: disk.space(at: path)?.totalBytes)
        }
        options.onEarlyCompaction = { count in
            // There can be several per second.
            guard count.nonzeroBitCount == 1 else { return }
            let remedy = "free disk space, or stop the client that writes most"
            Logger(label: "store").warning(
                "history was compacted early to save disk space (\(count) so far): \(remedy)")
        }
        options.merge = Registry.merged
        options.passes = Registry.isOpenContainer
        options.encryption = settings.encryption?.encryption
        options.onWritability = { Logger(label: "store").warning("\($0.text)") }
        return options
    }

    private static let leadershipTransferMicroseconds: UInt32 = 50_000
}
