import Authentication
import Authorization
import FlowControl
public import Monitoring
import Registry

/// Limits the number of concurrent requests, separately for reads and changes. Further requests get a 429 with a retry
/// time of one second.
///
/// Watches and connections to pods are not counted, since they last long. Administrators are never refused, so that
/// they can investigate problems.
///
/// With priority and fairness, ``flow`` decides instead.
///
/// - Source: kube-apiserver's `--max-requests-inflight` and `--max-mutating-requests-inflight`.
public final class RequestLimits: Sendable {
    /// Nil without priority and fairness.
    let flow: FlowController?
    private let reading: CountedSlot.Limiter
    private let changing: CountedSlot.Limiter

    /// - Parameters: 0 for no limit.
    public init(reading: Int = 0, changing: Int = 0) {
        flow = nil
        self.reading = CountedSlot.Limiter(countMax: reading)
        self.changing = CountedSlot.Limiter(countMax: changing)
    }

    /// Divides a number of concurrent requests among clients by priority.
    ///
    /// - Parameter total: Above zero.
    public init(dividing total: Int) {
        flow = FlowController(serverSeats: total)
        (reading, changing) = (CountedSlot.Limiter(countMax: 0), CountedSlot.Limiter(countMax: 0))
    }

    /// The metrics of priority and fairness.
    public var families: [MetricFamily] { flow?.families ?? [] }

    /// Returns a slot for a request; nil if the limit for its type is reached.
    func slot(for target: RequestTarget, of caller: UserInfo) -> (any RequestSlot)? {
        if target.isLongRunning { return CountedSlot.unlimited }
        let isReading = ["get", "list", "head", "options"].contains(target.verb)
        if let slot = (isReading ? reading : changing).acquire() { return slot }
        return caller.groups.contains(UserInfo.Group.masters) ? CountedSlot.unlimited : nil
    }
}

extension APIResponse {
    /// Holds a slot until the body is written or discarded.
    mutating func hold(_ slot: any RequestSlot) {
        guard case .stream(let write) = body else { return }
        body = .stream { writer in
            defer { slot.release() }
            try await write(writer)
        }
    }
}
