internal import Synchronization
internal import Wire

/// Remembers top-level fields of custom objects, such as `spec`, whose CEL rules have reported nothing.
///
/// Ratcheting alone does not allow skipping the rules of an unchanged value. Kubernetes still reports a rule that fails to
/// evaluate, and counts every rule toward the cost limit. A stored object may also be older than the rules.
final class RuleOutcomes: Sendable {
    /// A hash of a schema, a field's name and its value. Clients can neither see nor predict it.
    struct Key: Equatable {
        fileprivate let hash: Int
    }

    struct Outcome {
        /// At least the cost of the rules that the outcome covers.
        let cost: Int32
        /// Whether it also covers the transition rules, for an update that does not change the field.
        let coversTransitions: Bool
    }

    /// A new entry replaces the one in its slot, whose rules then run again.
    private static let slotCount: Int = 1 << 15
    private static let slots: Mutex<[(key: Key, outcome: Outcome)?]> = Mutex(Array(repeating: nil, count: slotCount))
    private static let schemaCount: Atomic<Int> = Atomic(0)

    private let schema: Int = RuleOutcomes.schemaCount.add(1, ordering: .relaxed).newValue

    func key(_ name: String, _ value: Value) -> Key {
        var hasher = Hasher()
        hasher.combine(schema)
        hasher.combine(name)
        let json: [UInt8] = value.json
        unsafe json.withUnsafeBytes { unsafe hasher.combine(bytes: $0) }
        return Key(hash: hasher.finalize())
    }

    func outcome(of key: Key) -> Outcome? {
        guard let entry = Self.slots.withLock({ $0[key.hash & (Self.slotCount - 1)] }), entry.key == key else {
            return nil
        }
        return entry.outcome
    }

    func record(_ outcome: Outcome, of key: Key) {
        Self.slots.withLock { $0[key.hash & (Self.slotCount - 1)] = (key, outcome) }
    }
}
