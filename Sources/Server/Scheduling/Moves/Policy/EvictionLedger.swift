import Kubernetes
import Wire

/// The evictions of the last hour, by minute. Those of one minute count until the last of them is an hour old.
struct EvictionLedger: Equatable {
    private struct Minute: Equatable {
        var last: Timestamp
        var count: Int
    }

    private var minutes: [Minute] = []

    init(_ counts: [MartletSchedulingV1.EvictionCount] = []) {
        minutes = counts.compactMap { entry in
            entry.time.map { Minute(last: $0, count: min(max(entry.count, 0), Int(Int32.max))) }
        }
    }

    var count: Int { minutes.reduce(0) { $0 + $1.count } }

    var counts: [MartletSchedulingV1.EvictionCount] {
        minutes.map { minute in
            MartletSchedulingV1.EvictionCount {
                $0.time = minute.last
                $0.count = minute.count
            }
        }
    }

    /// Removes the evictions that are older than an hour.
    mutating func advance(to now: Timestamp) { minutes.removeAll { $0.last.seconds < now.seconds - 3600 } }

    mutating func add(at now: Timestamp) {
        guard let last = minutes.last, last.last.seconds / 60 == now.seconds / 60 else {
            return minutes.append(Minute(last: now.wholeSeconds, count: 1))
        }
        minutes[minutes.count - 1] = Minute(last: max(last.last, now.wholeSeconds), count: last.count + 1)
    }
}
