import Etcd

/// The last changes that a copy has received from etcd.
///
/// A restored etcd shares its history with the old one up to the backup, and nothing after it. So an etcd that has the
/// last changes, at their revisions, also has the earlier ones.
struct HistorySample: Sendable {
    /// What a read of one key at one revision must return.
    struct Fact: Equatable, Sendable {
        enum State: Equatable, Sendable {
            case absent, present
            case entry(EtcdEntry)
        }

        var key: [UInt8]
        var revision: Int64
        var state: State

        func holds(for found: EtcdEntry?) -> Bool {
            switch state {
            case .absent: found == nil
            case .present: found != nil
            case .entry(let entry): found == entry
            }
        }
    }

    private static let factsMax = 16

    /// The oldest one comes first. There is at least one.
    private(set) var facts: [Fact]
    /// The newest revision that the facts are about.
    private(set) var revision: Int64

    /// For a copy that was read from etcd.
    ///
    /// - Parameter newest: The entry that was changed last; nil if there is none, not even one with `key`.
    init(newest: EtcdEntry?, orAbsent key: [UInt8], at revision: Int64) {
        self.revision = revision
        facts = [Fact(key: newest?.key ?? key, revision: revision, state: newest.map { .entry($0) } ?? .absent)]
    }

    /// Records the first change of each new revision.
    mutating func add(_ entry: EtcdEntry, isDeletion: Bool) {
        guard entry.modRevision > revision else { return }
        revision = entry.modRevision
        if isDeletion { facts.append(Fact(key: entry.key, revision: revision - 1, state: .present)) }
        facts.append(Fact(key: entry.key, revision: revision, state: isDeletion ? .absent : .entry(entry)))
        facts.removeFirst(max(0, facts.count - Self.factsMax))
    }

    /// Returns whether etcd has this history.
    ///
    /// - Throws: ``EtcdError/compacted`` if etcd cannot show the newest revision any more.
    func isHistory(of client: EtcdClient) async throws(EtcdError) -> Bool {
        for fact in facts.reversed() {
            do throws(EtcdError) {
                let found = try await client.page(of: .key(fact.key), at: fact.revision).entries.first
                guard fact.holds(for: found) else { return false }
            } catch .future {
                return false
            } catch .compacted where fact.revision < revision {
                break
            }
        }
        return true
    }
}
