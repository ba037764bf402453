import Etcd
import StoreCore

/// Decides when the copy of an etcd may be read, written through and continued. Has no socket, disk, task or clock.
///
/// ``EtcdFollower`` and the simulation pass it inputs, and perform its actions in order. A restore of etcd ends all
/// connections, so the copy is proven once for each connection. Connections have increasing numbers, from 1. A proxy can
/// keep them open, so an audit also checks the history every second.
struct FollowerCore: Sendable {
    /// Names an input that gets exactly one ``Action/reply(_:_:)``.
    typealias RequestID = Int

    enum Input: Sendable {
        /// The copy is equal to this listing.
        case opened(EtcdListing)
        case connected(Result<Int, EtcdError>)
        case entryRead(Result<EtcdEntry?, EtcdError>)
        case compared(Result<(CopyComparison, EtcdListing), EtcdError>)
        case copyCompacted
        case audited(Result<EtcdEntry?, EtcdError>)
        /// A watch response has arrived, and its parts follow.
        case receiving
        case part(RequestID, CopyPart)
        /// The connection's etcd never sends a progress notification ahead of changes.
        case progressIsOrdered(connection: Int)
        case watchEnded
        case stored(through: Int64, Result<Void, StoreError>)
        /// The copy cannot be continued, for this reason.
        case unusable(String)

        /// A linearizable read.
        case read(RequestID)
        /// The response has come over `connection` or an earlier one.
        case revisionRead(Result<Int64, EtcdError>, connection: Int)
        case write(RequestID)
        case written(RequestID, WriteAttempt, Result<WriteOutcome, EtcdError>)
        case markWritten(Result<Int64, EtcdError>)

        case tick(Timer)
        case stop
    }

    enum Action: Sendable {
        case follow(Step)
        case store([ReceivedChange], after: Int64, through: Int64)
        /// Ends the connection's watch, and has further calls use a new connection.
        case retire(connection: Int)
        /// Reads one entry, beside the steps and on any connection.
        case audit(key: [UInt8], at: Int64)
        case readRevision
        /// Puts a unique value under a watched key, so that the copy gets past revisions of keys that are not watched.
        case writeMark(connection: Int)
        case requestProgress(connection: Int)
        case reply(RequestID, Reply)
        case startTimer(Timer, Duration)
        case report(String)
        /// The process must restart, and rebuild the copy.
        case abandon(String)
    }

    /// Each step ends with one input. Only one is under way at a time.
    enum Step: Equatable, Sendable {
        case connect
        case readEntry(key: [UInt8], at: Int64)
        /// Nil for etcd's newest revision. Reads all pages on this connection.
        case compare(at: Int64?, connection: Int)
        case compactCopy(at: Int64)
        case watch(from: Int64, connection: Int)
    }

    enum Reply: Equatable, Sendable {
        /// The copy may be read, or can take the watch's next part.
        case proceed
        /// The write is to be sent once, and on no other connection.
        case send(WriteAttempt)
        /// The copy has the write, or the reason why it has not succeeded.
        case finished(WriteOutcome)
        case failed(StoreError)
    }

    struct WriteAttempt: Equatable, Sendable {
        var connection: Int
        /// From 1.
        var number: Int
    }

    struct WriteOutcome: Equatable, Sendable {
        var revision: Int64
        var succeeded: Bool
    }

    enum Timer: Sendable { case reconnect, waiters, audit }

    enum Phase: Sendable {
        case disconnected
        /// The copy must stand still before it is proven.
        case draining
        case connecting
        /// This fact of the sample is being read. The newer ones hold.
        case proving(connection: Int, fact: Int)
        case comparing(isAtNewest: Bool, connection: Int)
        case catchingUp(EtcdListing)
        case watching(connection: Int)
        case endingWatch
        case stopped(StoreError)
    }

    /// How often a write is sent while etcd rejects it without executing it.
    let sendsMax: Int
    private(set) var now: Duration = .zero
    private var actions: [Action] = []

    var phase: Phase = .disconnected
    /// Covers what the copy has stored.
    var sample: HistorySample = HistorySample(newest: nil, at: 0)
    var lastConnect: Duration = .zero
    var audit: AuditState = AuditState()
    var watch: WatchState = WatchState()
    var reads: ReadState = ReadState()
    var waiting: WaitState = WaitState()
    /// Why etcd does not answer.
    private(set) var etcdProblem: String?
    /// Why the copy has refused changes, until it accepts them.
    var refusal: String?
    /// The revision of the last catch-up by comparison, which has skipped changes.
    var incompleteThrough: Int64 = 0

    init(sendsMax: Int) { self.sendsMax = sendsMax }

    /// The copy's revision.
    var revision: Int64 { sample.revision }

    /// Why linearizable reads fail. A full etcd is no such reason.
    var problem: String? { refusal ?? etcdProblem }

    /// The connection whose etcd is proven to have the copy's history.
    var provenConnection: Int? { if case .watching(let connection) = phase { connection } else { nil } }

    /// Whether the copy is getting closer to etcd, so that waiting longer can help.
    func isAdvancing(since time: Duration) -> Bool {
        guard refusal == nil else { return false }
        switch phase {
        case .comparing, .catchingUp: return true
        case .stopped: return false
        default: return watch.isBusy || watch.lastProgress > time
        }
    }

    /// - Parameter now: Since any fixed time. Never decreases.
    mutating func step(_ input: Input, now: Duration) -> [Action] {
        if case .stopped(let error) = phase { return Self.reject(input, with: error) }
        self.now = now
        switch input {
        case .opened(let listing): open(listing)
        case .connected(let result): connected(result)
        case .entryRead(let result): entryRead(result)
        case .compared(let result): compared(result)
        case .copyCompacted: copyCompacted()
        case .audited(let result): audited(result)
        case .tick(.audit): beginAudit()
        case .receiving: watch.isReceiving = true
        case .part(let id, let part): receive(part, id)
        case .progressIsOrdered(let connection): trustProgress(on: connection)
        case .watchEnded: reconnectLater()
        case .stored(let revision, let result): stored(through: revision, result)
        case .unusable(let reason): abandon(because: reason)
        case .read(let id): read(id)
        case .revisionRead(let result, let connection): revisionRead(result, connection: connection)
        case .write(let id): wait(.send(id, number: 1), for: 0, connection: 0)
        case .written(let id, let attempt, let result): written(id, attempt, result)
        case .markWritten(let result): markWritten(result)
        case .tick(.reconnect): connect()
        case .tick(.waiters): checkWaiters()
        case .stop: stop(with: .closed)
        }
        defer { actions = [] }
        return actions
    }

    mutating func perform(_ action: Action) { actions.append(action) }

    mutating func record(problem: EtcdError?) {
        if (etcdProblem == nil) != (problem == nil) {
            perform(.report(problem.map { "etcd does not answer: \($0)" } ?? "etcd answers again"))
        }
        etcdProblem = problem.map { "\($0)" }
    }

    /// Stops following. Nothing is written to etcd any more.
    mutating func abandon(because reason: String) {
        let text = "the copy of etcd has to be rebuilt: \(reason)"
        refusal = text
        stop(with: .upstream(reason: text))
        perform(.abandon(text))
    }

    mutating func stop(with error: StoreError) {
        phase = .stopped(error)
        resumeWatch(.failed(error))
        failReaders(with: error)
        failWaiters(with: error) { _ in true }
    }

    private static func reject(_ input: Input, with error: StoreError) -> [Action] {
        switch input {
        case .read(let id), .write(let id), .part(let id, _): [.reply(id, .failed(error))]
        case .written(let id, _, _): [.reply(id, .failed(.outcomeUnknown))]
        default: []
        }
    }
}
