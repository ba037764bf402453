public import APIClient
import APIErrors
import Kubernetes
public import Logging
import Wire

/// The number of simulated nodes of a cluster with several members: the largest number that a member asks for.
///
/// A ConfigMap has an entry for each member that asks for nodes. It stays while the member is down, so that another
/// member runs these nodes.
public struct ClusterNodeCount: Sendable {
    /// The name of the ConfigMap in kube-system, and of the Lease of the member that runs the nodes.
    public static let name = "martlet-simulated-nodes"
    static let interval = Duration.seconds(2)
    private static let namespace = "kube-system"

    private let key: String
    private let ownCount: Int
    private let client: any APIClient
    private let time: any TimeSource
    private let logger: Logger
    private let failures: FailureLog

    /// - Parameter count: The number that this member asks for; may be 0.
    public init(member: String, count: Int, client: any APIClient, time: any TimeSource, logger: Logger) {
        key = String(
            member.runes.map { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == ".") ? $0 : "-" }.prefix(253))
        ownCount = count
        self.client = client
        self.time = time
        self.logger = logger
        failures = FailureLog(time: time)
    }

    /// Records this member's number, or removes its entry if that is 0. Retries until the task is cancelled.
    public func record() async {
        while true {
            do throws(APIError) { return try await write() } catch { report(error) }
            do { try await time.sleep(for: Self.interval) } catch { return }
        }
    }

    /// Runs `nodes` with the cluster's number, and restarts it when that changes, until the task is cancelled.
    public func follow(_ nodes: @escaping @Sendable (_ count: Int) async -> Void) async {
        var next = await count(otherThan: nil)
        while let current = next {
            await withDiscardingTaskGroup { group in
                group.addTask { await nodes(current) }
                next = await count(otherThan: current)
                group.cancelAll()
            }
        }
    }

    /// Waits until the number differs from `known`. Returns nil if the task is cancelled.
    private func count(otherThan known: Int?) async -> Int? {
        while !Task.isCancelled {
            do throws(APIError) {
                // Clients can edit the ConfigMap.
                let recorded = try await find()?.data.values.compactMap { Int($0) }.max() ?? 0
                let count = max(ownCount, min(recorded, NodeTemplate.countMax))
                if count != known { return count }
            } catch { report(error) }
            do { try await time.sleep(for: Self.interval) } catch { break }
        }
        return nil
    }

    private func write() async throws(APIError) {
        let entry = ownCount > 0 ? "\(ownCount)" : nil
        let found = try await find()
        guard found?.data[key] != entry else { return }
        var counts = found ?? CoreV1.ConfigMap()
        counts.metadata.namespace = Self.namespace
        counts.metadata.name = Self.name
        counts.data[key] = entry
        if found == nil { _ = try await client.create(counts) } else { _ = try await client.update(counts) }
    }

    private func find() async throws(APIError) -> CoreV1.ConfigMap? {
        do throws(APIError) {
            return try await client.get(CoreV1.ConfigMap.self, namespace: Self.namespace, name: Self.name)
        } catch  where error.isNotFound { return nil }
    }

    private func report(_ error: APIError) {
        // Members that start together write at the same time.
        guard !Task.isCancelled, !error.isConflict, !error.isAlreadyExists else { return }
        failures.warn("ConfigMap \(Self.namespace)/\(Self.name)", error, logger)
    }
}
