import DequeModule
import NIOCore
import Synchronization

/// Runs the tasks of handlers on an event loop's thread, in the turn that made them ready.
///
/// A *turn* is all work caused by one ready socket, timer or resumed task. Tasks that become ready in a turn
/// run at its end, without passing through the loop's queue. Then each connection with output is flushed once.
/// So a handler that does not suspend is answered in the same turn, and the responses to sixteen requests from
/// one read need one write.
///
/// Most of the cost of an event for a watch is its write. So after many watches have been woken, no others are for as long
/// as that took. If changes follow each other faster than they can be sent, several then share a write.
final class EventLoopExecutor: TaskExecutor, @unchecked Sendable {
    /// Rounds of tasks and flushes in a turn before sockets are polled again.
    private static let roundsMax = 32
    /// Delay of a task that must run after sockets are polled. Without it, the task would run before.
    static let socketsTurn = TimeAmount.microseconds(50)

    /// The number of objects, woken by other threads in one round, after which there is a pause.
    private static let crowdMin = 64
    private static let pauseMax = TimeAmount.milliseconds(50)

    let eventLoop: any EventLoop
    /// Tasks that other threads made ready.
    private let inbox = Mutex(Inbox())
    // The following properties are used on the loop's thread only.
    private var ready = Deque<UnownedJob>()
    private var woken: [any Wakeable] = []
    private var dirty: [any Flushable] = []
    /// What other threads have woken during a pause; nil if there is no pause.
    private var held: [any Wakeable]?
    private var isInTurn = false
    private var isTurnScheduled = false
    private var isInboxDue: Bool = false
    /// Shared by the connections of the loop. A user must return a buffer within the turn.
    var buffers = LoopBuffers()

    private struct Inbox {
        var jobs: [UnownedJob] = []
        var woken: [any Wakeable] = []
        var isTurnScheduled = false
    }

    /// An object that is notified of changes on the loop.
    protocol Wakeable: AnyObject, Sendable {
        func wake()
    }

    /// An object that buffers output during a turn and sends it at the end.
    protocol Flushable: AnyObject {
        func flush()
    }

    init(eventLoop: any EventLoop) {
        self.eventLoop = eventLoop
    }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        if eventLoop.inEventLoop {
            ready.append(job)
            if !isInTurn { scheduleTurn() }
            return
        }
        send { $0.jobs.append(job) }
    }

    /// Wakes `sleeper` on the loop, in this turn or the next. May be called from any thread.
    func wake(_ sleeper: any Wakeable) {
        if eventLoop.inEventLoop {
            woken.append(sleeper)
            if !isInTurn { scheduleTurn() }
        } else {
            send { $0.woken.append(sleeper) }
        }
    }

    /// Adds to the inbox, and schedules a turn that processes it.
    private func send(_ put: (inout Inbox) -> Void) {
        let mustSchedule = inbox.withLock { inbox in
            put(&inbox)
            defer { inbox.isTurnScheduled = true }
            return !inbox.isTurnScheduled
        }
        if mustSchedule { eventLoop.execute { self.beginInboxTurn() } }
    }

    /// The inbox waits for the sockets that are ready, so that more of its responses and events share a write.
    private func beginInboxTurn() { turn { isInboxDue = true } }

    /// Runs `work` and all tasks that it makes ready, then flushes. Call on the loop; may be nested.
    func turn(_ work: () -> Void) {
        if isInTurn { return work() }
        isInTurn = true
        work()
        runRounds()
        isInTurn = false
    }

    /// Flushes `connection` at the end of the turn. Call on the loop, at most once before each flush.
    func flushLater(_ connection: any Flushable) {
        dirty.append(connection)
        if !isInTurn { scheduleTurn() }
    }

    private func runRounds() {
        for _ in 0..<Self.roundsMax {
            let isCrowd = isInboxDue && drainInbox() >= Self.crowdMin
            runReady()
            let start = isCrowd ? eventLoop.now : nil
            wakeSleepers()
            flushDirty()
            if let start { pause(for: min(eventLoop.now - start, Self.pauseMax)) }
            if ready.isEmpty && woken.isEmpty && dirty.isEmpty { return }
        }
        guard !isTurnScheduled else { return }
        isTurnScheduled = true
        eventLoop.scheduleTask(in: Self.socketsTurn) { self.beginScheduledTurn() }
    }

    /// Returns the number of objects that are woken now.
    private func drainInbox() -> Int {
        isInboxDue = false
        var taken = Inbox()
        inbox.withLock { swap(&taken, &$0) }
        ready.append(contentsOf: taken.jobs)
        guard held == nil else {
            held? += taken.woken
            return 0
        }
        if woken.isEmpty { woken = taken.woken } else { woken += taken.woken }
        return taken.woken.count
    }

    private func pause(for duration: TimeAmount) {
        held = []
        eventLoop.scheduleTask(in: duration) {
            let held = self.held ?? []
            self.held = nil
            self.inbox.withLock { $0.woken = held + $0.woken }
            self.beginInboxTurn()
        }
    }

    private func wakeSleepers() {
        guard !woken.isEmpty else { return }
        var sleepers: [any Wakeable] = []
        swap(&sleepers, &woken)
        for sleeper in sleepers { sleeper.wake() }
    }

    private func runReady() {
        // Tasks that these make ready run in the next round, after a flush.
        for _ in 0..<ready.count {
            guard let job = ready.popFirst() else { return }
            unsafe job.runSynchronously(on: asUnownedTaskExecutor())
        }
    }

    private func flushDirty() {
        guard !dirty.isEmpty else { return }
        var connections: [any Flushable] = []
        swap(&connections, &dirty)
        for connection in connections { connection.flush() }
        guard dirty.isEmpty else { return }
        connections.removeAll(keepingCapacity: true)
        dirty = connections
    }

    private func scheduleTurn() {
        guard !isTurnScheduled else { return }
        isTurnScheduled = true
        eventLoop.execute { self.beginScheduledTurn() }
    }

    private func beginScheduledTurn() {
        isTurnScheduled = false
        turn {}
    }
}

/// Buffers shared by all connections of a loop.
struct LoopBuffers {
    /// Plaintext of one incoming TLS record.
    var plaintextIn = [UInt8](repeating: 0, count: 16_384)
    /// Outgoing plaintext before encryption.
    var plaintextOut: [UInt8] = []
    /// Outgoing TLS records.
    var ciphertext = ByteBuffer()
}
