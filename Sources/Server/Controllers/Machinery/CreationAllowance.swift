import Synchronization
import Wire

/// What one reconcile may still create. The next reconcile creates the rest, after other objects have had their turn.
///
/// Other writes need no limit, because each changes an object that exists.
final class CreationAllowance: Sendable {
    static let countMax: Int = 2000
    static let bytesMax: Int = 16 << 20

    /// Whether only a few objects are created, to find out whether they last.
    let isProbe: Bool
    private let count: Atomic<Int> = Atomic(0)
    private let bytes: Atomic<Int> = Atomic(0)
    private let refusals: Atomic<Int> = Atomic(0)

    init(isProbe: Bool) { self.isProbe = isProbe }

    /// Whether a creation was left for the next reconcile.
    var hasRefused: Bool { refusals.load(ordering: .relaxed) > 0 }

    /// Returns whether `object` may be created now. The first object always may.
    func admits(_ object: Message) -> Bool {
        let isWithin: Bool =
            count.add(1, ordering: .relaxed).oldValue < (isProbe ? CreationBrake.probeCount : Self.countMax)
            && bytes.add(ObjectCodec.bytes(object).count, ordering: .relaxed).oldValue < Self.bytesMax
        if !isWithin { refusals.add(1, ordering: .relaxed) }
        return isWithin
    }
}
