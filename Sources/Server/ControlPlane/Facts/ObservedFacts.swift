/// The records of the members, and which of them are still being renewed. Pure.
struct ObservedFacts: Sendable {
    struct Record: Sendable {
        var id: String
        var revision: Int64
        var bytes: [UInt8]
    }

    private struct Observation {
        var revision: Int64
        var facts: MemberFacts?
        /// By the observer's clock, since the members' clocks may differ.
        var expiry: Duration
    }

    static let lifetimeSeconds: Int64 = 15

    private var observations: [String: Observation] = [:]
    private var isFirst: Bool = true

    /// Takes all current records.
    mutating func observe(_ records: [Record], uptime: Duration, nowSeconds: Int64) {
        var next: [String: Observation] = [:]
        for record in records {
            if let known = observations[record.id], known.revision == record.revision {
                next[record.id] = known
                continue
            }
            let facts = MemberFacts.decoded(record.bytes)
            // Only the clocks tell the age of what is there at a start. The next renewal corrects a wrong guess.
            let isOld = isFirst && facts?.renewedAt ?? 0 < nowSeconds - Self.lifetimeSeconds
            let lifetime: Duration = isOld || facts?.isStopped == true ? .zero : .seconds(Self.lifetimeSeconds)
            next[record.id] = Observation(revision: record.revision, facts: facts, expiry: uptime + lifetime)
        }
        observations = next
        isFirst = false
    }

    /// Returns a member for each readable record.
    func members(uptime: Duration) -> [KnownMember] {
        observations.compactMap { id, observation in
            observation.facts.map {
                KnownMember(id: id, name: $0.name, facts: $0, isRunning: uptime < observation.expiry)
            }
        }
    }
}
