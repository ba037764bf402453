import Synchronization

/// The requests of all levels that wait and that are executed, over time.
struct ServerGauges: Sendable {
    struct Pair: Sendable {
        let reading = CountGauge("0 0.001 0.01 0.1 0.2 0.3 0.4 0.5 0.6 0.7 0.8 0.9 0.95 0.99 1")
        let changing = CountGauge("0 0.001 0.01 0.1 0.2 0.3 0.4 0.5 0.6 0.7 0.8 0.9 0.95 0.99 1")

        func add(_ step: Int, isChange: Bool, _ now: Moment) { (isChange ? changing : reading).add(step, now) }

        /// - Parameter count: The most requests of both kinds.
        func limit(to count: Int) {
            reading.limit(to: count)
            changing.limit(to: count)
        }
    }

    let waiting = Pair()
    let executing = Pair()
}

/// A number that several threads change, over time.
final class CountGauge: Sendable {
    private struct State {
        var gauge: RatioGauge
        var count = 0
        var time = Moment.now

        mutating func pass(until now: Moment) {
            // Another thread may have been faster with a later time.
            guard now > time else { return }
            gauge.pass(nanoseconds: now - time)
            time = now
        }
    }

    private let state: Mutex<State>

    /// - Parameter bounds: Those of the buckets, as parts of the limit.
    init(_ bounds: String) { state = Mutex(State(gauge: RatioGauge(bounds))) }

    func add(_ step: Int, _ now: Moment) {
        state.withLock { state in
            state.pass(until: now)
            state.count += step
            state.gauge.change(to: state.count)
        }
    }

    func limit(to count: Int) { state.withLock { $0.gauge.denominator = Double(max(1, count)) } }

    var current: RatioGauge {
        state.withLock { state in
            state.pass(until: .now)
            return state.gauge
        }
    }
}
