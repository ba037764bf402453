internal import Synchronization
public import Wire

/// The time zones that expressions can name. They are data of the machine, and the same for all expressions.
public enum TimeZoneDatabase {
    public typealias Find = @Sendable (_ name: String) -> TimeZoneRules?

    private struct State {
        var find: Find = { _ in nil }
        var known: [String: TimeZoneRules] = [:]
    }

    private static let state = Mutex(State())
    /// Zones that are kept in memory. There are about 600.
    private static let knownMax = 1024

    /// Sets where zones are looked up. Call this once, at the start of the program.
    public static func use(_ find: @escaping Find) { state.withLock { $0 = State(find: find) } }

    /// Returns the zone with a name such as `Europe/Paris`.
    static func zone(_ name: String) throws(EvaluationError) -> TimeZoneRules {
        if name.isEmpty || name == "UTC" { return .utc }
        let (known, find) = state.withLock { ($0.known[name], $0.find) }
        if let known { return known }
        guard let found = find(name) else { throw EvaluationError("unknown time zone \(name)") }
        state.withLock { state in
            if state.known.count < knownMax { state.known[name] = found }
        }
        return found
    }
}
