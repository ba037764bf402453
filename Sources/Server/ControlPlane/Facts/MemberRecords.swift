import EtcdStorage
import Store
import StoreCore

/// Where the members of a cluster publish their ``MemberFacts``.
///
/// The records are not objects, so no API client can forge one, and neither admission nor encryption applies to them.
protocol MemberRecords: Sendable {
    /// The prefix of the records' keys in the store. A member's ID follows it.
    var prefix: [UInt8] { get }

    func id(of own: MemberFacts) -> String
    func write(_ record: [UInt8], id: String) async throws

    /// Returns the cluster's members, given all that have a record.
    func members(_ published: [KnownMember]) -> [KnownMember]

    /// Removes former members' records. Called about once per second while one is not renewed, and once afterwards.
    func prune(_ published: [KnownMember]) async throws
}

/// Records in the store's own log. They stay while a member is down.
final class LogMemberRecords: MemberRecords {
    let prefix: [UInt8] = Array("/members/".utf8)
    private let store: Store

    init(_ store: Store) { self.store = store }

    func id(of own: MemberFacts) -> String { "\(store.memberStatus?.me ?? 0)" }

    func write(_ record: [UInt8], id: String) async throws { _ = try await store.put(prefix + id.utf8, record) }

    func members(_ published: [KnownMember]) -> [KnownMember] {
        (store.memberStatus?.members ?? []).map { member in
            let id = "\(member.number)"
            let found = published.first { $0.id == id }
            return KnownMember(
                id: id, name: member.name.isEmpty ? found?.name ?? id : member.name, facts: found?.facts,
                isRunning: found?.isRunning ?? false)
        }
    }

    func prune(_ published: [KnownMember]) async throws {
        guard let status = store.memberStatus, status.leader != nil else { return }
        for record in published where !record.isRunning {
            guard !status.members.contains(where: { "\($0.number)" == record.id }) else { continue }
            _ = try await store.delete(prefix + record.id.utf8)
        }
    }
}

/// Records in etcd, where the members are the servers that are running.
struct EtcdMemberRecords: MemberRecords {
    let prefix: [UInt8] = ServerRecords.copiedPrefix
    let records: ServerRecords

    func id(of own: MemberFacts) -> String { "\(own.name)@\(own.api.dropFirst("https://".count))" }

    func write(_ record: [UInt8], id: String) async throws { try await records.write(record, id: id) }

    func members(_ published: [KnownMember]) -> [KnownMember] {
        var running = published.filter(\.isRunning)
        let names = running.map(\.name)
        // Servers on one host have the same name by default.
        for index in running.indices where names.count(where: { $0 == names[index] }) > 1 {
            running[index].name = running[index].id
        }
        return running
    }

    /// The records expire with their leases.
    func prune(_ published: [KnownMember]) {}
}
