public import Transport

/// An event on a connection, for operators. Its text is one sentence.
public enum PeerNotice: Equatable, Sendable, CustomStringConvertible {
    /// Frames can be sent to the member.
    case connected(member: UInt64, address: String)
    /// The connection to a member ended.
    case lost(member: UInt64, address: String, reason: String)
    /// No connection to the member could be made.
    case unreachable(member: UInt64, address: String, reason: String)
    /// The member cannot be reached, and there is nothing to send to it: no further attempts are made.
    case abandoned(member: UInt64, address: String)
    /// Another member connected and was authenticated.
    case accepted(name: String, address: String)
    /// A client connected and was refused.
    case refused(address: String, reason: String)
    /// A new member was admitted.
    case joined(name: String, address: String)
    /// A problem of the listener.
    case listener(ServerNotice)

    public var description: String { text { "\($0)" } }

    /// - Parameter name: Returns the name of the member with a number.
    public func text(name: (UInt64) -> String) -> String {
        switch self {
        case .connected(let member, let address): "connected to member \(name(member)) at \(address)"
        case .lost(let member, let address, let reason):
            "lost the connection to member \(name(member)) at \(address): \(reason)"
        case .unreachable(let member, let address, let reason):
            "member \(name(member)) at \(address) cannot be reached: \(reason)"
        case .abandoned(let member, let address):
            "ended the attempts to reach member \(name(member)) at \(address), as nothing is sent to it"
        case .accepted(let name, let address): "member \(name) connected from \(address)"
        case .refused(let address, let reason): "refused a connection from \(address): \(reason)"
        case .joined(let name, let address): "let the new member \(name) at \(address) in"
        case .listener(let notice): "on the port for members, \(notice)"
        }
    }

    /// Notices with the same topic are rate limited together.
    var topic: String {
        switch self {
        case .connected(let member, _): "connected \(member)"
        case .lost(let member, _, _): "lost \(member)"
        case .unreachable(let member, _, _): "unreachable \(member)"
        case .abandoned(let member, _): "abandoned \(member)"
        case .accepted(let name, _): "accepted \(name)"
        // The port differs for each connection. A different reason is a new topic.
        case .refused(let address, let reason):
            "refused \(address.lastIndex(of: ":").map { address[..<$0] } ?? address[...]): \(reason)"
        case .joined(let name, _): "joined \(name)"
        case .listener(let notice): "listener \(notice)"
        }
    }
}

/// Limits the rate of notices for each topic. Has no clock.
struct NoticeFilter {
    private static let topicsMax = 256
    private let interval: Duration
    private var lastTold: [String: ContinuousClock.Instant] = [:]

    init(interval: Duration) { self.interval = interval }

    mutating func shouldReport(_ notice: PeerNotice, now: ContinuousClock.Instant) -> Bool {
        let topic = notice.topic
        if let last = lastTold[topic], now - last < interval { return false }
        if lastTold.count >= Self.topicsMax { lastTold.removeAll() }
        lastTold[topic] = now
        return true
    }
}
