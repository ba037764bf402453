import DequeModule
import StoreCore
import Synchronization

/// Lets the writes that share a key, such as a quota, go to etcd one after the other.
///
/// Each compares the key's revision, so all but one of concurrent writes would fail. They are not joined in one
/// transaction, because their objects would then share a revision, at which no watch can resume.
final class SharedKeyQueues: Sendable {
    private typealias Waiter = CheckedContinuation<StoreError?, Never>

    /// For each key.
    private static let waitersMax: Int = 4096

    /// Has an entry for each key that a write holds.
    private let waiters: Mutex<[[UInt8]: Deque<Waiter>]> = Mutex([:])

    var waiterCount: Int { waiters.withLock { $0.values.reduce(0) { $0 + $1.count } } }

    /// Runs `write` when no other one holds any of the keys.
    ///
    /// - Throws: Without running it if the queue is full, or if etcd has not responded to an earlier write.
    func holding<Value>(_ keys: Set<[UInt8]>, _ write: () async throws(StoreError) -> Value) async throws(StoreError)
        -> Value
    {
        var held: [[UInt8]] = []
        var outage: StoreError?
        defer { for key in held { release(key, failingOthersWith: outage) } }
        do throws(StoreError) {
            // In one order, so that no two writes wait for each other.
            for key in keys.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
                if let error = await acquire(key) { throw error }
                held.append(key)
            }
            return try await write()
        } catch {
            // Otherwise each write would wait for the timeouts of all that are before it.
            switch error {
            case .upstreamUnavailable, .noLeader: outage = error
            case .outcomeUnknown:
                outage = .upstreamUnavailable(reason: "etcdserver: unavailable: a write has timed out")
            default: break
            }
            throw error
        }
    }

    private func acquire(_ key: [UInt8]) async -> StoreError? {
        await withCheckedContinuation { (waiter: Waiter) in
            waiters.withLock { waiters in
                guard let count = waiters[key]?.count else {
                    waiters[key] = []
                    return waiter.resume(returning: nil)
                }
                guard count < Self.waitersMax else { return waiter.resume(returning: .overloaded) }
                waiters[key]?.append(waiter)
            }
        }
    }

    private func release(_ key: [UInt8], failingOthersWith error: StoreError?) {
        let woken: Deque<Waiter> = waiters.withLock { waiters in
            if error == nil, let next = waiters[key]?.popFirst() { return [next] }
            return waiters.removeValue(forKey: key) ?? []
        }
        for waiter in woken { waiter.resume(returning: error) }
    }
}
