import Etcd
import StoreCore

// From a new connection to its watch: the proof that etcd continues the copy's history.

extension FollowerCore {
    static let otherHistory: String = "etcd has another history, as after a restore"

    mutating func open(_ listing: EtcdListing) {
        sample = listing.sample
        startAudits()
        startWatch(on: listing.connection)
    }

    /// A watch also ends when its connection is replaced. Only the next attempt shows whether etcd is there.
    mutating func reconnectLater() {
        phase = .disconnected
        let interval: Duration = refusal == nil ? .milliseconds(200) : .seconds(1)
        perform(.startTimer(.reconnect, max(.zero, lastConnect + interval - now)))
    }

    mutating func connect() {
        phase = .draining
        guard watch.storing.isEmpty else { return }
        phase = .connecting
        lastConnect = now
        perform(.follow(.connect))
    }

    mutating func connected(_ result: Result<Int, EtcdError>) {
        switch result {
        case .failure(let error): proofFailed(error)
        case .success(let connection) where sample.anchor == nil: compare(at: revision, on: connection)
        case .success(let connection): readFact(sample.facts.count - 1, on: connection)
        }
    }

    private mutating func proofFailed(_ error: EtcdError) {
        record(problem: error)
        failWaiters(with: StoreError(error)) { if case .send = $0.purpose { true } else { false } }
        reconnectLater()
    }

    // MARK: By the sample

    private mutating func readFact(_ index: Int, on connection: Int) {
        guard index >= 0 else { return startWatch(on: connection) }
        phase = .proving(connection: connection, fact: index)
        perform(.follow(.readEntry(key: sample.facts[index].key, at: sample.facts[index].revision)))
    }

    mutating func entryRead(_ result: Result<EtcdEntry?, EtcdError>) {
        guard case .proving(let connection, let index) = phase, let anchor = sample.anchor else {
            preconditionFailure("only a proof reads entries")
        }
        let fact = sample.facts[index]
        switch result {
        case .success(let found) where fact.holds(for: found): readFact(index - 1, on: connection)
        case .success, .failure(.future): abandon(because: Self.otherHistory)
        case .failure(.compacted) where fact.revision < anchor: startWatch(on: connection)
        case .failure(.compacted): compare(at: revision, on: connection)
        case .failure(let error): proofFailed(error)
        }
    }

    // MARK: By all entries

    private mutating func compare(at revision: Int64?, on connection: Int) {
        phase = .comparing(isAtNewest: revision == nil, connection: connection)
        perform(.follow(.compare(at: revision, connection: connection)))
    }

    mutating func compared(_ result: Result<(CopyComparison, EtcdListing), EtcdError>) {
        guard case .comparing(let isAtNewest, let connection) = phase else {
            preconditionFailure("a comparison was requested")
        }
        switch result {
        case .success((let comparison, let listing)) where listing.sample.revision == revision && comparison.isEqual:
            sample = listing.sample
            startWatch(on: listing.connection)
        case .success((let comparison, let listing))
        where listing.sample.revision > revision && !comparison.hasConflict:
            phase = .catchingUp(listing)
            incompleteThrough = listing.sample.revision
            // In one part, since the copy has etcd's state only with the last change.
            store(comparison.changes, after: revision, through: listing.sample.revision)
        case .success, .failure(.future): abandon(because: Self.otherHistory)
        case .failure(.compacted) where !isAtNewest: compare(at: nil, on: connection)
        // The connection was replaced, and only the next attempt shows whether etcd is there.
        case .failure(.unavailable), .failure(.tokenRejected): reconnectLater()
        case .failure(let error): proofFailed(error)
        }
    }

    mutating func caughtUp(with listing: EtcdListing) {
        sample = listing.sample
        // The revisions in between are incomplete.
        perform(.follow(.compactCopy(at: revision)))
    }

    mutating func copyCompacted() {
        guard case .catchingUp(let listing) = phase else { preconditionFailure("only a catch-up compacts") }
        perform(.report("etcd had compacted history: the copy was compared with it at revision \(revision)"))
        startWatch(on: listing.connection)
    }
}
