import SeededRandomness
import StoreCore
import StoreHistory

/// A store whose replies are recorded, behind any API. Its methods return errors as replies. If a failed call may have
/// been executed, the reply is `unknown`.
protocol RecordedStore: Sendable {
    /// Number of members.
    var memberCount: Int { get }
    /// The properties of the store's replies.
    var traits: StoreTraits { get }

    /// Prepares the store for new keys.
    ///
    /// - Returns: The newest revision, at which none of the keys exist; nil after the deadline.
    func prepare(_ keys: Keys, until deadline: ContinuousClock.Instant) async -> Revision?
    func perform(_ call: Call, at member: Int) async -> Reply
    /// Watches until the watch ends or the task is cancelled.
    func watch(
        _ call: WatchCall, at member: Int, deliver: @Sendable (WatchRecord.Content) -> Void
    ) async
    func shutdown() async
}

struct StoreTraits: Sendable {
    /// Whether transactions can have several steps, and replies contain all fields.
    var isWhole: Bool
    /// Whether there are no other writers, so that every revision is recorded.
    var isOurs: Bool
}

/// The keys of a run: `PREFIX-COLLECTION/NUMBER`, so that a collection is a range of them.
struct Keys: Sendable {
    let prefix: String
    let collections: Int
    let keysPerCollection: Int

    var scope: KeyRange { .prefix(Array("\(prefix)-".utf8)) }

    func collection(_ number: Int) -> String { "\(prefix)-\(number)" }

    func range(_ number: Int) -> KeyRange { .prefix(Array((collection(number) + "/").utf8)) }

    func random(using chance: inout SeededRandom) -> [UInt8] {
        let name = "n\(chance.below(keysPerCollection))"
        return Array("\(collection(chance.below(collections)))/\(name)".utf8)
    }
}

extension SeededRandom {
    /// Returns true with a probability of 1 / `times`.
    mutating func once(in times: Int) -> Bool { below(times) == 0 }
}
