import Etcd
import Store
public import StoreCore

extension EtcdFollower {
    /// Of a transaction that others are in the way of. All services with node ports write the same value, and each
    /// failed attempt of one is the success of another: this many can be created at once.
    private static let attemptsMax = 500

    public func execute(_ write: Transaction) async throws(StoreError) -> (revision: Revision, succeeded: Bool) {
        // A write that was decided on another history must not reach etcd.
        do throws(EtcdError) { _ = try await client.connect() } catch {
            record(problem: error)
            throw StoreError(error)
        }
        try await reach(0)
        for _ in 0..<Self.attemptsMax {
            var translated: EtcdWrite
            do throws(StoreError) {
                translated = try EtcdWrite(
                    write, copy, objects, layout, merge: settings.merge, makeObject: settings.makeObject)
            } catch {
                if error == .unsupported { settings.report("a write has no form in etcd: \(write.keys)") }
                throw error
            }
            if translated.isRefused { return (copy.revision, false) }
            let result: EtcdTransactionResult
            do throws(EtcdError) {
                if translated.hasEvent { translated.use(lease: try await leases.current()) }
                result = try await client.execute(translated.transaction)
            } catch {
                switch error {
                case .unavailable, .refused, .tokenRejected: record(problem: error)
                case .outcomeUnknown: throw .outcomeUnknown
                // The lease may have been revoked.
                case .other: leases.forget()
                default: break
                }
                throw StoreError(error)
            }
            do throws(StoreError) { try await reach(result.revision, mayBeOfOthers: !result.succeeded) } catch {
                // It is written, and the caller must not take it for refused.
                throw result.succeeded ? .outcomeUnknown : error
            }
            if result.succeeded { return (Revision(result.revision), true) }
            // If the object is as expected, somebody has changed a quota or a port at the same time.
            guard try holds(write.compares) else { return (Revision(result.revision), false) }
        }
        throw .overloaded
    }

    private func holds(_ compares: [Compare]) throws(StoreError) -> Bool {
        for compare in compares {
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

extension StoreError {
    /// What a caller of the store is to do about an error of etcd that has not changed anything.
    init(_ error: EtcdError) {
        self =
            switch error {
            case .unavailable(let text), .outcomeUnknown(let text):
                .upstream(reason: text.hasPrefix("etcdserver: ") ? text : "etcdserver: unavailable: \(text)")
            case .refused(let text), .tokenRejected(let text), .other(let text): .upstream(reason: text)
            case .compacted, .future, .overloaded: .overloaded
            case .noSpace: .noSpace
            case .tooLarge: .tooLarge
            }
    }
}
