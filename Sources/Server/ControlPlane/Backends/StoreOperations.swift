import API
import APIErrors
import Authorization
import Backups
import CommandSupport
import Joining
import Peers
import Posix
import Registry
import Store
import StoreCore
import Synchronization

/// Operations on the store at /martlet/store/: its state, and the members of the cluster. Requires the group
/// system:masters, or a role with these paths.
struct StoreOperations: OperatorPaths {
    let store: Store
    let members: MemberDirectory
    let plan: ClusterPlan
    /// Nil if this member has no others.
    let joinServer: JoinServer?
    /// Seconds since 1970.
    let now: @Sendable () -> Int64
    private let backups: Snapshots
    private let snapshots = SnapshotLimiter()

    init(
        store: Store, members: MemberDirectory, plan: ClusterPlan, joinServer: JoinServer?, backups: Snapshots,
        now: @escaping @Sendable () -> Int64
    ) {
        (self.store, self.plan, self.joinServer, self.now) = (store, plan, joinServer, now)
        self.members = members
        self.backups = backups
    }

    func respond(
        verb: String, path: String, query: QueryParameters
    ) async throws(APIError) -> APIResponse? {
        let parts = path.split(separator: "/").dropFirst().map(String.init)
        guard parts.first == "store" else { return nil }
        switch (verb, parts.count, parts.dropFirst().first) {
        case ("get", 2, "status"): return Self.json(await StoreStatus.json(store, members))
        case ("get", 2, "snapshot"): return try await snapshot()
        case ("post", 2, "members"): return Self.json(try await token(for: query["name"] ?? ""))
        case ("delete", 3, "members"):
            try await change(.remove(try member(parts[2]).number))
        case ("post", 4, "members") where parts[3] == "promote":
            try await change(.promote(try member(parts[2]).number))
        case ("post", 2, "leader"): try await transfer(to: query["to"])
        case ("post", 2, "compact"): return Self.json(try await compact())
        default: return nil
        }
        return Self.json("{}")
    }

    // MARK: Snapshots

    /// Returns all committed data of this member as one file. First confirms with a majority that the data is
    /// complete. Without a majority, returns the local data and reports that in a header.
    private func snapshot() async throws(APIError) -> APIResponse {
        guard let slot = snapshots.acquire() else {
            throw .tooManyRequests(
                "\(SnapshotLimiter.countMax) snapshots are being taken: wait for one to end",
                retryAfterSeconds: 10)
        }
        var isConfirmed = true
        do throws(StoreError) { try await backups.prepare() } catch {
            guard error == .noLeader else {
                throw .serviceUnavailable(error.text, retryAfterSeconds: 1)
            }
            isConfirmed = false
        }
        let backup = store.backup(takenAt: now())
        var response = APIResponse(
            status: 200, contentType: "application/octet-stream",
            headers: [
                (SnapshotHeader.bytes, "\(backup.byteCount)"),
                (SnapshotHeader.confirmed, "\(isConfirmed)"),
            ],
            body: .stream { [isConfirmed] writer in
                defer { extendLifetime(slot) }
                var rest = backup
                while let chunk = try rest.next() { try await writer.write(chunk) }
                backups.recordDownload(of: backup.revision, isConfirmed: isConfirmed)
            })
        response.isCompressible = false
        return response
    }

    // MARK: Members

    private func token(for name: String) async throws(APIError) -> String {
        guard let joinServer, store.memberStatus != nil else {
            throw .badRequest("this member expects no others: start it with --peer-listen")
        }
        guard InitialCluster.isName(name) else {
            throw .badRequest(
                "a member's name has letters, digits, '-', '.' and '_', not \"\(name)\"")
        }
        guard !plan.advertised.isEmpty else {
            throw .badRequest("others cannot find this member: give it a --peer-listen address")
        }
        do throws(JoinRefusal) {
            let token = try await joinServer.issueToken(for: name)
            var answer = JSONFields()
            answer.add("join", "https://\(plan.advertised)")
            answer.add("token", token)
            answer.add("flags", SharedFlags.text(of: ProcessArguments.words))
            return answer.object
        } catch {
            throw .serviceUnavailable("no token can be made: \(error)", retryAfterSeconds: 1)
        }
    }

    private func member(_ name: String) throws(APIError) -> MemberStatus.Member {
        let members = store.memberStatus?.members ?? []
        let found = members.first { $0.name == name || "\($0.number)" == name }
        guard let member = found else {
            throw .badRequest("there is no member \(name)")
        }
        return member
    }

    private func change(_ change: MemberChange) async throws(APIError) {
        do throws(MemberChangeRefusal) { try await store.changeInTurn(change) } catch {
            throw .badRequest("\(error)")
        }
    }

    private func transfer(to name: String?) async throws(APIError) {
        let target = try name.map { name throws(APIError) in try member(name).number }
        do throws(MemberChangeRefusal) { try await store.transferLeadership(to: target) } catch {
            throw .badRequest("\(error)")
        }
    }

    private func compact() async throws(APIError) -> String {
        let revision = store.revision
        do throws(StoreError) { try await store.compact(at: revision) } catch {
            // `compacted` means that nothing has changed since the last compaction.
            guard case .compacted = error else {
                throw .badRequest("history cannot be given up: \(error.text)")
            }
        }
        return "{\"revision\":\(revision)}"
    }

    private static func json(_ text: String) -> APIResponse {
        APIResponse(
            status: 200, contentType: "application/json", body: .bytes(Array(text.utf8)))
    }
}

/// Headers of the response with a snapshot.
package enum SnapshotHeader {
    package static let bytes = "martlet-snapshot-bytes"
    /// Whether a majority confirmed that the snapshot contains all committed data.
    package static let confirmed = "martlet-snapshot-confirmed"
}

/// Limits concurrent snapshots, because each prevents the deletion of files.
private final class SnapshotLimiter: Sendable {
    static let countMax = 2
    private let count = Mutex(0)

    /// Held while a snapshot is being sent.
    final class Slot: Sendable {
        private let limiter: SnapshotLimiter
        fileprivate init(_ limiter: SnapshotLimiter) { self.limiter = limiter }
        deinit { limiter.count.withLock { $0 -= 1 } }
    }

    /// Returns nil if the limit is reached.
    func acquire() -> Slot? {
        let isIn = count.withLock { count in
            guard count < Self.countMax else { return false }
            count += 1
            return true
        }
        return isIn ? Slot(self) : nil
    }
}
