import Caching
import StoreCore
import Synchronization
import Wire

/// Values that are derived from stored versions, one for each key and variant.
///
/// A version never changes, so nothing has to be invalidated. What a batch has written has no revision yet, and must
/// not get here.
final class VersionCache<Value: Sendable>: Sendable {
    private struct Entry {
        let key: [UInt8]
        let variant: [UInt8]
        let revision: Revision
        let value: Value
    }

    /// By the fingerprints of key and variant.
    private let entries: Mutex<BoundedCache<UInt64, Entry>>

    init(bytesMax: Int) { entries = Mutex(BoundedCache(bytesMax: bytesMax)) }

    /// How often a value was derived.
    var derivationCount: Int { entries.withLock { $0.insertionCount } }

    /// - Parameter variant: Everything else that the value depends on.
    func value(at key: [UInt8], _ revision: Revision, variant: [UInt8] = []) -> Value? {
        guard let known = last(at: key, variant: variant), known.revision == revision else { return nil }
        return known.value
    }

    /// Returns the value that was derived last, and its version, which may be outdated.
    func last(at key: [UInt8], variant: [UInt8] = []) -> (value: Value, revision: Revision)? {
        let place = Self.place(key, variant)
        guard let entry = entries.withLock({ $0.value(for: place) }), entry.key.hasSameBytes(as: key),
            entry.variant == variant
        else { return nil }
        return (entry.value, entry.revision)
    }

    /// - Parameter bytes: The memory that the value refers to.
    func insert(_ value: Value, at key: [UInt8], _ revision: Revision, variant: [UInt8] = [], bytes: Int) {
        let entry = Entry(key: key, variant: variant, revision: revision, value: value)
        let place = Self.place(key, variant)
        entries.withLock { $0.insert(entry, for: place, bytes: bytes + key.capacity + variant.count + 32) }
    }

    private static func place(_ key: [UInt8], _ variant: [UInt8]) -> UInt64 {
        variant.isEmpty ? key.fingerprint : key.fingerprint &+ variant.fingerprint
    }
}
