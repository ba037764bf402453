import Etcd
import Store
public import StoreCore

extension EtcdFollower {
    /// Of a transaction whose quota, node ports or namespace others keep changing.
    private static let attemptsMax = 500
    private static let unqueuedAttemptsMax: Int = 2

    private typealias Outcome = (revision: Revision, succeeded: Bool)

    public func execute(_ write: Transaction) async throws(StoreError) -> (revision: Revision, succeeded: Bool) {
        var keys: Set<[UInt8]> = layout.sharedKeys(of: write)
        if keys.isEmpty {
            if let outcome = try await execute(write, attemptsMax: Self.unqueuedAttemptsMax) { return outcome }
            // Each change of a namespace fails all creates that are in flight, so they stop running together.
            keys = Set(write.compares.filter { $0.test != nil }.map(\.range.start))
        }
        let outcome: Outcome? = try await queues.holding(keys) { () async throws(StoreError) in
            try await execute(write, attemptsMax: Self.attemptsMax)
        }
        guard let outcome else { throw .overloaded }
        return outcome
    }

    /// Returns nil if others were in the way of all attempts.
    private func execute(_ write: Transaction, attemptsMax: Int) async throws(StoreError) -> Outcome? {
        var conflicts = 0
        var connection = 0
        var next = await reply { .write($0) }
        while true {
            switch next {
            case .send(let attempt):
                let translated = try translation(of: write)
                if translated.isRefused { return (copy.revision, false) }
                connection = attempt.connection
                let result = await execute(translated, on: connection)
                next = await reply { .written($0, attempt, result) }
            case .finished(let outcome):
                if outcome.succeeded, write.separatesRevisions { await passBatch(on: connection) }
                // If the object is as expected, somebody has changed a quota, a port or a tested key at the same time.
                guard !outcome.succeeded, try holds(write.compares) else {
                    return (Revision(outcome.revision), outcome.succeeded)
                }
                conflicts += 1
                guard conflicts < attemptsMax else { return nil }
                next = await reply { .write($0) }
            case .failed(let error): throw error
            case .proceed: preconditionFailure("only reads and watches proceed")
            }
        }
    }

    /// No watch can begin at the revision of a batch, so the next list needs a later one.
    private func passBatch(on connection: Int) async {
        guard case .failure(let error) = await writeMark(on: connection) else { return }
        settings.report("new watches may have to list again until the next write: \(error)")
    }

    private func translation(of write: Transaction) throws(StoreError) -> EtcdWrite {
        do throws(StoreError) {
            return try EtcdWrite(
                write, copy, objects, layout, merge: settings.merge, passes: settings.passes,
                makeObject: settings.makeObject)
        } catch {
            if error == .unsupported { settings.report("a write has no form in etcd: \(write.keys)") }
            throw error
        }
    }

    private func execute(_ write: EtcdWrite, on connection: Int) async -> Result<FollowerCore.WriteOutcome, EtcdError> {
        var write = write
        do throws(EtcdError) {
            if write.hasEvent { write.use(lease: try await leases.current()) }
            let result = try await client.execute(write.transaction, onConnection: connection)
            return .success(FollowerCore.WriteOutcome(revision: result.revision, succeeded: result.succeeded))
        } catch {
            // The lease may have been revoked.
            if case .other = error { leases.forget() }
            return .failure(error)
        }
    }

    private func holds(_ compares: [Compare]) throws(StoreError) -> Bool {
        for compare in compares where compare.test == nil {
            guard let key = compare.range.onlyKey, compare.relation == .equal,
                case .modRevision(let revision) = compare.subject
            else { continue }
            guard try copy.get(key)?.modRevision ?? .none == revision else { return false }
        }
        return true
    }
}

extension Transaction {
    fileprivate var keys: String {
        success.compactMap { operation in
            switch operation {
            case .put(let key, _, _): String(decoding: key, as: UTF8.self)
            case .delete(let range, _): String(decoding: range.start, as: UTF8.self)
            case .range: nil
            }
        }.joined(separator: ", ")
    }
}
