/// The uses of long-lived service account tokens that are still to be recorded.
public struct TokenUses: Sendable {
    public struct Use: Hashable, Sendable {
        public let namespace: String
        public let secret: String
        /// `2026-12-21`
        public let day: String
    }

    /// Further uses are recorded with the next request of their token.
    private static let pendingMax = 1000
    /// Has one reader.
    public let stream: AsyncStream<Use>
    private let feed: AsyncStream<Use>.Continuation

    public init() { (stream, feed) = AsyncStream.makeStream(bufferingPolicy: .bufferingOldest(Self.pendingMax)) }

    @Sendable public func record(namespace: String, secret: String, day: String) {
        feed.yield(Use(namespace: namespace, secret: secret, day: day))
    }
}
