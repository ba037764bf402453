public import APIClient
import Synchronization

/// Measures how long this process has been able to hear from others, and when it has seen the store's revisions.
///
/// Stands still while the process or its machine is suspended. Nodes that could not be heard then have the time that
/// they had left. The time of day is never used, because it may be set, and differs between members.
public final class ListeningClock: Sendable {
    private let state: Mutex<ListeningTime>
    private let time: any TimeSource

    public init(_ time: any TimeSource) {
        self.time = time
        state = Mutex(ListeningTime(uptime: time.uptime))
    }

    /// Time since the clock's creation.
    var now: Duration { state.withLock { $0.advance(to: time.uptime) } }

    /// Since when the cluster has had a quorum. Nobody could report to it before.
    var listeningSince: Duration { state.withLock { $0.listeningSince } }

    /// Records the state of this member's store. Call it about once per second.
    public func record(_ revision: ResourceVersion, hasQuorum: Bool) {
        state.withLock { $0.record(revision, hasQuorum: hasQuorum, uptime: time.uptime) }
    }

    /// Returns a time at which a revision had been written. It is never too early.
    func time(of revision: ResourceVersion?) -> Duration {
        state.withLock { state in revision.flatMap { state.time(of: $0) } ?? state.advance(to: time.uptime) }
    }

    /// Advances the clock until the task is cancelled.
    func run() async {
        while !Task.isCancelled {
            _ = now
            do { try await time.sleep(for: ListeningTime.period) } catch { return }
        }
    }
}

/// The time of a ``ListeningClock``, which is read at least once each ``period`` while the process runs.
struct ListeningTime: Sendable {
    static let period = Duration.seconds(5)
    /// The process was suspended if it has not read the clock for longer.
    static let stepMax = period * 2
    /// An election is shorter. A node that has missed no more repeats its report long before its grace period ends.
    private static let outageMin: Duration = .seconds(3)
    private static let samplesMax: Int = 2048

    private var uptime: Duration
    private var heard = Duration.zero
    private(set) var listeningSince: Duration = .zero
    /// The recent time without a quorum. It shrinks slowly, so that many short losses count as one.
    private var outage: Duration = .zero
    private var recordedAt: Duration = .zero
    /// In ascending order. The older they are, the fewer remain.
    private var samples: [(revision: ResourceVersion, time: Duration)] = []

    init(uptime: Duration) { self.uptime = uptime }

    /// Returns the time that the process has listened.
    mutating func advance(to uptime: Duration) -> Duration {
        if uptime > self.uptime {
            heard += min(uptime - self.uptime, Self.stepMax)
            self.uptime = uptime
        }
        return heard
    }

    mutating func record(_ revision: ResourceVersion, hasQuorum: Bool, uptime: Duration) {
        let now: Duration = advance(to: uptime)
        let step: Duration = now - exchange(&recordedAt, with: now)
        outage = hasQuorum ? max(.zero, outage - step / 4) : min(Self.outageMin, outage + step)
        if !hasQuorum, outage == Self.outageMin { listeningSince = now }
        guard samples.last.map({ $0.revision < revision }) ?? true else { return }
        if samples.count == Self.samplesMax {
            samples = samples.enumerated().filter { $0.offset >= Self.samplesMax / 2 || $0.offset % 2 == 1 }
                .map(\.element)
        }
        samples.append((revision, now))
    }

    /// Returns nil if the revision is newer than the last sample.
    func time(of revision: ResourceVersion) -> Duration? {
        var range: Range<Int> = samples.indices
        while !range.isEmpty {
            let middle: Int = range.lowerBound + range.count / 2
            range = samples[middle].revision < revision ? middle + 1..<range.upperBound : range.lowerBound..<middle
        }
        return range.lowerBound < samples.count ? samples[range.lowerBound].time : nil
    }
}
