/// The settings of a priority level.
public struct PriorityLevel: Equatable, Sendable {
    public struct Queuing: Equatable, Sendable {
        public var queueCount: Int
        /// The queues among which a flow has the choice.
        public var handSize: Int
        public var queueLengthMax: Int

        public init(queueCount: Int, handSize: Int, queueLengthMax: Int) {
            (self.queueCount, self.handSize, self.queueLengthMax) = (queueCount, handSize, queueLengthMax)
        }
    }

    public enum Limit: Equatable, Sendable {
        /// Requests are never refused and never wait.
        case exempt
        /// Requests without a free seat are refused, or wait in queues.
        case limited(Queuing?)
    }

    public let name: String
    public let uid: String
    public let limit: Limit
    /// The part of the server's seats that is the level's own, in proportion to those of the others.
    public let shares: Int
    /// How much of them others may borrow.
    public let lendablePercent: Int
    /// How much the level may borrow; nil for no limit.
    public let borrowingPercentMax: Int?

    public init(
        name: String, uid: String, limit: Limit, shares: Int, lendablePercent: Int = 0, borrowingPercentMax: Int? = nil
    ) {
        (self.name, self.uid, self.limit, self.shares) = (name, uid, limit, shares)
        (self.lendablePercent, self.borrowingPercentMax) = (lendablePercent, borrowingPercentMax)
    }

    var isExempt: Bool { limit == .exempt }

    var queuing: Queuing? {
        guard case .limited(let queuing) = limit else { return nil }
        return queuing
    }

    /// The requests that may wait.
    var queueCapacity: Int { queuing.map { $0.queueCount * $0.queueLengthMax } ?? 0 }
}
