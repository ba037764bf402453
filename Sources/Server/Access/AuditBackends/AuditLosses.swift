import Synchronization

/// Counts events that a backend has lost, and reports when losses begin and end.
final class AuditLosses: Sendable {
    private struct State {
        var events: Int64 = 0
        var isLosing = false
    }

    private let place: String
    private let report: @Sendable (String) -> Void
    private let state = Mutex(State())

    /// - Parameter place: Where events are missing: `the audit log`.
    init(in place: String, report: @escaping @Sendable (String) -> Void) {
        (self.place, self.report) = (place, report)
    }

    var events: Int64 { state.withLock { $0.events } }

    func lose(_ count: Int = 1, because why: String) {
        let isFirst = state.withLock { state in
            state.events += Int64(count)
            defer { state.isLosing = true }
            return !state.isLosing
        }
        if isFirst { report("events are missing in \(place): \(why)") }
    }

    /// Records that events have arrived.
    func succeed() {
        let wasLosing = state.withLock { state in
            defer { state.isLosing = false }
            return state.isLosing
        }
        if wasLosing { report("events arrive in \(place) again") }
    }
}
