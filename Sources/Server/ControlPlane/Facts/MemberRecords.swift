import EtcdStorage
import Store
import StoreCore
import Synchronization

/// Where the members of a cluster publish their ``MemberFacts``.
///
/// The records are not objects, so no API client can forge one, and neither admission nor encryption applies to them.
protocol MemberRecords: Sendable {
    /// The prefix of the records' keys in the store. A member's ID follows it.
    var prefix: [UInt8] { get }

    func id(of own: MemberFacts) -> String
    func write(_ record: [UInt8], id: String) async throws

    /// Returns the cluster's members, given all that have a record.
    func members(_ published: [KnownMember]) throws -> [KnownMember]

    /// Removes outdated records. Called about once per second while a member is not running, and once afterwards.
    func prune(_ published: [KnownMember]) async throws
}

/// Records in the store's own log. They stay while a member is down.
final class LogMemberRecords: MemberRecords {
    let prefix: [UInt8] = Array("/members/".utf8)
    private let store: Store
    /// Members that the leader hears, but that do not renew their record, with the number of checks that found so.
    /// They are starting or stopping, or were rolled back to a version that publishes nothing.
    private let outdated: Mutex<[String: Int]> = Mutex([:])

    private static let outdatedChecksMax: Int = 20

    init(_ store: Store) { self.store = store }

    func id(of own: MemberFacts) -> String { "\(store.memberStatus?.me ?? 0)" }

    func write(_ record: [UInt8], id: String) async throws { _ = try await store.put(prefix + id.utf8, record) }

    func members(_ published: [KnownMember]) -> [KnownMember] {
        let outdated = outdated.withLock { $0 }
        return (store.memberStatus?.members ?? []).map { member in
            let id = "\(member.number)"
            let found = published.first { $0.id == id && ($0.isRunning || outdated[id] == nil) }
            return KnownMember(
                id: id, name: member.name.isEmpty ? found?.name ?? id : member.name, facts: found?.facts,
                isRunning: found?.isRunning ?? false)
        }
    }

    func prune(_ published: [KnownMember]) async throws {
        let silent = published.filter { !$0.isRunning }.map(\.id)
        let status = silent.isEmpty ? nil : await store.requestStatus()
        guard let status, status.leader != nil else { return outdated.withLock { $0 = [:] } }
        let earlier = outdated.withLock { $0 }
        var counts: [String: Int] = [:]
        for id in silent {
            let member = status.members.first { "\($0.number)" == id }
            if member == nil || member?.progress?.isHeard == true { counts[id] = earlier[id, default: 0] + 1 }
        }
        outdated.withLock { [counts] in $0 = counts }
        // If its member publishes after all, the next renewal restores the record.
        for (id, count) in counts where count >= Self.outdatedChecksMax { _ = try await store.delete(prefix + id.utf8) }
    }
}

/// Records in etcd, where the members are the servers that are running.
struct EtcdMemberRecords: MemberRecords {
    let prefix: [UInt8] = ServerRecords.copiedPrefix
    let records: ServerRecords

    func id(of own: MemberFacts) -> String { "\(own.name)@\(own.api.dropFirst("https://".count))" }

    func write(_ record: [UInt8], id: String) async throws { try await records.write(record, id: id) }

    func members(_ published: [KnownMember]) throws -> [KnownMember] {
        var running = published.filter(\.isRunning)
        let names = running.map(\.name)
        // Servers on one host have the same name by default.
        for index in running.indices where names.count(where: { $0 == names[index] }) > 1 {
            running[index].name = running[index].id
        }
        let older = try records.martletAddresses().filter { address in
            !running.contains { $0.facts?.address == address }
        }
        return running + older.map { KnownMember(id: $0, name: $0) }
    }

    /// The records expire with their leases.
    func prune(_ published: [KnownMember]) {}
}
