/// Determines when a watch sends a bookmark and when it ends. Time is measured in ticks of one second.
struct WatchTimer: Sendable {
    enum Action: Equatable { case bookmark, timeout }

    /// Slightly less than a minute, since ticks are late on a busy machine.
    private static let ticksBetweenBookmarks = 55
    /// The last bookmark is sent shortly before the end, so that the next watch starts at a recent revision.
    private static let ticksAfterLastBookmark = 2
    private var ticksLeft: Int?
    private var ticksSinceBookmark = 0
    private let sendsBookmarks: Bool

    /// - Parameter timeoutSeconds: Nil for a watch without a time limit.
    init(timeoutSeconds: Int?, sendsBookmarks: Bool) {
        ticksLeft = timeoutSeconds.map { max($0, 1) }
        self.sendsBookmarks = sendsBookmarks
    }

    /// Returns the default duration of a watch: 30 to 60 minutes. It is random, so that clients do not reconnect at the
    /// same time.
    static func timeoutSeconds(random: UInt64) -> Int { 1800 + Int(random % 1800) }

    mutating func tick() -> Action? {
        ticksSinceBookmark += 1
        if let left = ticksLeft {
            ticksLeft = left - 1
            if left <= 1 { return .timeout }
        }
        guard sendsBookmarks,
            ticksLeft == Self.ticksAfterLastBookmark
                || ticksSinceBookmark >= Self.ticksBetweenBookmarks
        else { return nil }
        ticksSinceBookmark = 0
        return .bookmark
    }
}
