/// What a leader knows of another member, and what is on the way to it.
struct FollowerProgress: Sendable {
    enum Phase: Hashable {
        /// Where its log agrees with ours is not known: one message at a time.
        case probe(isWaiting: Bool)
        /// It takes what it gets: one message follows another.
        case replicate
        /// The follower needs entries that are compacted away. It is offered a snapshot from time to time.
        case snapshot(Snapshot?, ticks: Int)
    }

    /// It has our log through here on its disk.
    var matched = LogIndex.zero
    /// The next entry to send.
    var next: LogIndex
    var phase = Phase.probe(isWaiting: false)
    var inFlight = SendWindow()
    /// The newest commit index that was sent to it.
    var committedSent = LogIndex.zero
    /// The latest heartbeat that it answered.
    var round: UInt64 = 0
    var ticksSilent = 0
    /// Its connection has ended, and nothing has come from it since.
    var isUnreachable = false
    /// What it last said about its disk.
    var isDiskFull = false
    var latency: AppendLatency = AppendLatency()
    /// Ticks until a probe without a response may be repeated, and the delay after the next repetition.
    private var ticksUntilRepetition = 0
    private var repetitionDelay = 1
    private var isCheckedInThisTick: Bool = false

    init(next: LogIndex) { self.next = next }

    mutating func tick() {
        ticksSilent += 1
        latency.tick()
        ticksUntilRepetition = max(0, ticksUntilRepetition - 1)
        isCheckedInThisTick = false
    }

    /// Returns whether to ask if entries or their acknowledgements were lost. Once per tick is enough, however many
    /// heartbeats the reads cause.
    mutating func beginCheckForLoss() -> Bool {
        defer { isCheckedInThisTick = true }
        return !isCheckedInThisTick || phase != .replicate
    }

    /// Takes a probe without a response to be lost, with exponential backoff.
    ///
    /// A follower with a full disk drops entries but responds to heartbeats, of which each read causes one. A probe
    /// for each response would keep the leader too busy to lead.
    mutating func repeatProbe(delayTicksMax: Int) {
        guard phase == .probe(isWaiting: true), ticksUntilRepetition == 0 else { return }
        phase = .probe(isWaiting: false)
        ticksUntilRepetition = repetitionDelay
        repetitionDelay = min(2 * repetitionDelay, delayTicksMax)
    }

    mutating func probe(from next: LogIndex) {
        phase = .probe(isWaiting: false)
        self.next = next
        inFlight.clear()
        // What was on the way may be lost.
        committedSent = .zero
    }

    mutating func recordAccepted(through index: LogIndex) {
        if index > matched {
            ticksUntilRepetition = 0
            repetitionDelay = 1
        }
        matched = max(matched, index)
        latency.recordAccepted(through: index)
        switch phase {
        case .probe, .snapshot:
            phase = .replicate
            next = matched.next
        case .replicate:
            inFlight.free(through: index)
            next = max(next, matched.next)
        }
    }
}

/// How long a follower takes to acknowledge entries. Measures one message at a time, and none that repeats entries,
/// since the response may be to the earlier message.
struct AppendLatency: Sendable {
    private var measuring: (through: LogIndex, ticks: Int)?
    private var measuredTicks: Int = 0
    private var sent: LogIndex = .zero

    var ticks: Int { max(measuredTicks, measuring?.ticks ?? 0) }

    mutating func tick() { measuring?.ticks += 1 }

    mutating func recordSent(through index: LogIndex) {
        guard index > sent else { return }
        sent = index
        measuring = measuring ?? (index, 0)
    }

    mutating func recordAccepted(through index: LogIndex) {
        guard let (through, ticks) = measuring, index >= through else { return }
        measuredTicks = ticks
        measuring = nil
    }
}

/// Messages that have not been answered, oldest first.
struct SendWindow: Sendable {
    private var sends: [(through: LogIndex, bytes: Int)] = []
    private(set) var bytes = 0

    var count: Int { sends.count }

    mutating func add(through index: LogIndex, bytes added: Int) {
        sends.append((index, added))
        bytes += added
    }

    mutating func free(through index: LogIndex) {
        let freed = sends.prefix { $0.through <= index }
        bytes -= freed.reduce(0) { $0 + $1.bytes }
        sends.removeFirst(freed.count)
    }

    mutating func clear() {
        sends.removeAll(keepingCapacity: true)
        bytes = 0
    }
}

/// The progress of a follower, for reports.
package struct FollowerStatus: Hashable, Sendable {
    package var id: MemberID
    /// It has the leader's log through here on its disk.
    package var matched: LogIndex
    /// Whether it answered within an election timeout.
    package var isActive: Bool
    /// Whether its connection has ended, and nothing has come from it since.
    package var isUnreachable: Bool
    package var needsSnapshot: Bool
}
