/// The data keys that the plugin has decrypted, and when it may be asked for others again.
struct KnownKeys: Sendable {
    /// Each start of a server and each key of the plugin has one.
    static let keysMax = 4096
    private static let pauseMin = Duration.seconds(1)
    private static let pauseOfRefusedMax = Duration.seconds(10)

    private var keys: [DataKeySource: DataKey] = [:]
    /// From the oldest to the newest.
    private var order: [DataKeySource] = []
    /// The keys that the plugin has failed to decrypt.
    private var pauses: [DataKeySource: (end: Duration, length: Duration)] = [:]
    private var pauseOfAll = Duration.zero
    /// Whether the last question had no answer.
    private(set) var isUnavailable = false

    var count: Int { keys.count }

    subscript(source: DataKeySource) -> DataKey? { keys[source] }

    mutating func add(_ key: DataKey, of source: DataKeySource) {
        isUnavailable = false
        guard keys.updateValue(key, forKey: source) == nil else { return }
        pauses[source] = nil
        order.append(source)
        if order.count > Self.keysMax { keys[order.removeFirst()] = nil }
    }

    /// Whether the plugin may be asked for a key while others wait for the answer.
    func mayAsk(for source: DataKeySource, now: Duration) -> Bool {
        now >= max(pauses[source]?.end ?? .zero, pauseOfAll)
    }

    func hasFailed(_ source: DataKeySource) -> Bool { pauses[source] != nil }

    /// Records that the plugin has not decrypted a key. The longer that took, the longer is the pause, so that callers do
    /// not wait for most of the time.
    ///
    /// - Parameter isUnavailable: Whether it would not decrypt others either.
    /// - Returns: Whether it is the first failure of this key.
    mutating func recordFailure(
        of source: DataKeySource, isUnavailable: Bool, asked: Duration, now: Duration
    ) -> Bool {
        let isFirst = pauses[source] == nil
        self.isUnavailable = isUnavailable
        if isUnavailable { pauseOfAll = now + max(Self.pauseMin, (now - asked) * 3) }
        if pauses.count >= Self.keysMax { pauses = [:] }
        // A plugin that is throttled refuses once, and one that has lost a key always does.
        let doubled = max(Self.pauseMin, (pauses[source]?.length ?? .zero) * 2)
        let length = isUnavailable ? .zero : min(doubled, Self.pauseOfRefusedMax)
        pauses[source] = (now + length, length)
        return isFirst
    }
}
