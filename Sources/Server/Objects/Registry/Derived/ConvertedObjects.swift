import APIErrors
import Caching
import Synchronization
import Wire

/// Custom objects in the form that readers get, where that is not the stored one.
final class ConvertedObjects: Sendable {
    /// Stored bytes, and the version of one generation of a definition that they are converted to.
    struct Key: Hashable, Sendable {
        private let generation: Int
        private let version: String
        private let byteCount: Int
        /// Clients can neither see nor predict it.
        private let hash: Int

        init(_ stored: RawSpan, as type: MessageType, of kind: CustomKind) {
            var hasher = Hasher()
            unsafe stored.withUnsafeBytes { unsafe hasher.combine(bytes: $0) }
            generation = kind.generation
            version = type.version
            byteCount = stored.byteCount
            hash = hasher.finalize()
        }
    }

    typealias Stored = (key: Key, bytes: [UInt8])
    typealias Results = [Key: [UInt8]]
    typealias Convert = @Sendable ([Stored]) async throws(APIError) -> Results
    private typealias Call = Task<Result<Results, APIError>, Never>

    private struct State {
        var objects = BoundedCache<Key, (bytes: [UInt8], at: Timestamp?)>(bytesMax: 32 << 20)
        /// The webhook calls of watches that have not returned yet.
        var calls: [Key: Call] = [:]

        /// Adds what is cached to `results`, and returns the rest.
        mutating func find(_ stored: [Stored], now: Timestamp, _ results: inout Results) -> [Stored] {
            var seen: Set<Key> = []
            return stored.filter { key, _ in
                guard seen.insert(key).inserted else { return false }
                guard let known = objects.value(for: key), let at = known.at, at <= now, now - at < webhookLifetime
                else { return true }
                results[key] = known.bytes
                return false
            }
        }

        mutating func insert(_ results: Results, at now: Timestamp) {
            for (key, bytes) in results { objects.insert((bytes, now), for: key, bytes: bytes.capacity) }
        }
    }

    /// A webhook can be replaced without a change of its definition.
    private static let webhookLifetime: Duration = .seconds(300)

    private let state: Mutex<State> = Mutex(State())

    /// How many objects were converted.
    var conversionCount: Int { state.withLock { $0.objects.insertionCount } }

    /// For a kind without a webhook.
    func bytes(for key: Key, convert: () throws(APIError) -> [UInt8]) throws(APIError) -> [UInt8] {
        if let known = state.withLock({ $0.objects.value(for: key) }) { return known.bytes }
        let bytes = try convert()
        state.withLock { $0.objects.insert((bytes, nil), for: key, bytes: bytes.capacity) }
        return bytes
    }

    /// Returns all objects, and has a webhook convert those that are not cached.
    func results(for stored: [Stored], now: Timestamp, _ convert: Convert) async throws(APIError) -> Results {
        var results: Results = [:]
        let missing = state.withLock { $0.find(stored, now: now, &results) }
        guard !missing.isEmpty else { return results }
        let new = try await convert(missing)
        state.withLock { $0.insert(new, at: now) }
        return results.merging(new) { $1 }
    }

    /// As ``results(for:now:_:)``, but waits for objects that another caller is having converted. Cannot be cancelled.
    func sharedResults(for stored: [Stored], now: Timestamp, _ convert: @escaping Convert) async throws(APIError)
        -> Results
    {
        var results: Results = [:]
        let (own, others): (Call?, Set<Call>) = state.withLock { state in
            let missing = state.find(stored, now: now, &results)
            let others = Set(missing.compactMap { state.calls[$0.key] })
            let unclaimed = missing.filter { state.calls[$0.key] == nil }
            guard !unclaimed.isEmpty else { return (nil, others) }
            let call = Task { await self.run(convert, unclaimed, now: now) }
            for object in unclaimed { state.calls[object.key] = call }
            return (call, others)
        }
        if let own { results.merge(try await own.value.get()) { $1 } }
        for call in others {
            // Another caller's error may be about an object that this one neither needs nor may read.
            if case .success(let new) = await call.value { results.merge(new) { $1 } }
        }
        let failed = stored.filter { results[$0.key] == nil }
        return results.merging(try await self.results(for: failed, now: now, convert)) { $1 }
    }

    private func run(_ convert: Convert, _ stored: [Stored], now: Timestamp) async -> Result<Results, APIError> {
        let outcome: Result<Results, APIError>
        do throws(APIError) { outcome = .success(try await convert(stored)) } catch { outcome = .failure(error) }
        state.withLock { state in
            if case .success(let results) = outcome { state.insert(results, at: now) }
            for object in stored { state.calls[object.key] = nil }
        }
        return outcome
    }
}
