import API
import APIErrors
import GRPC
import Registry
import Synchronization

/// Executes the batches of one stream, and sends their results.
///
/// Its task is cancelled when the client abandons the call. When the server stops, what was begun is finished and
/// reported.
struct BatchRunner: Sendable {
    enum Event: Sendable {
        case received(OpenBatch)
        /// There are no more batches.
        case ended
        /// There are outcomes in ``BatchRunner/finished``.
        case finished
    }

    let server: APIServer
    let isAnonymous: Bool
    /// Whether a batch can have several results. Otherwise the outcomes that one cannot have are reduced.
    let sendsParts: Bool
    /// Shared by all streams.
    let running: OperationLimit
    /// For the operations. On the global executor, other users and the controllers would queue behind them.
    let threads: (any TaskExecutor)?
    /// Asks for another batch. Called once for each ``Event/received(_:)`` or ``Event/ended``.
    let read: @Sendable () -> Void
    let send: @Sendable (BatchResult) async throws(GRPCStatus) -> Void

    private let finished = FinishedOperations()

    /// Over HTTP/2, an anonymous client needs a new connection after each response. Here it needs a new call after so many
    /// denials, and has so many operations in flight.
    private static let anonymousDenialsMax: Int = 32

    /// Operations finish in groups, after a sync. One event announces all that the runner has not taken yet.
    private final class FinishedOperations: Sendable {
        /// The outcome of an operation, or those of an atomic batch.
        let outcomes: Mutex<[(OperationSchedule.Position, [OpenBatch.Finished])]> = Mutex([])
        let denialCount: Atomic<Int> = Atomic(0)
    }

    /// Returns when all results are sent.
    ///
    /// - Parameter tasks: Executes the operations.
    /// - Throws: UNAVAILABLE if the client disconnects.
    func run(
        _ events: AsyncStream<Event>, _ inbox: AsyncStream<Event>.Continuation, _ tasks: inout DiscardingTaskGroup
    ) async throws(GRPCStatus) {
        var limits = OperationSchedule.Limits()
        if isAnonymous { limits.runningMax = Self.anonymousDenialsMax }
        var schedule = OperationSchedule(limits)
        var batches: [Int: OpenBatch] = [:]
        // The batches with large outcomes.
        var large: Set<Int> = []
        var (count, isEnded) = (0, false)
        var failure: GRPCStatus?
        func sendResult(of number: Int, isLast: Bool) async {
            guard let taken = batches[number]?.takeResult(isLast: isLast), failure == nil else { return }
            defer { extendLifetime(taken.shares) }
            do throws(GRPCStatus) { try await send(taken.result) } catch { failure = error }
        }
        var actions = schedule.begin()[...]
        var iterator = events.makeAsyncIterator()
        while !Task.isCancelled {
            while let action = actions.popFirst() {
                switch action {
                case .read: read()
                case .run(let position):
                    guard let job = batches[position.batch]?.takeJob(at: position.index) else {
                        actions += schedule.finish(position)
                        continue
                    }
                    tasks.addTask(executorPreference: threads) { await execute(job, position, inbox) }
                case .answer(let number):
                    await sendResult(of: number, isLast: true)
                    batches[number] = nil
                    actions += schedule.recordAnswer(to: number)
                }
            }
            for number in exchange(&large, with: []) where batches[number]?.holdsTooMuch == true {
                await sendResult(of: number, isLast: false)
            }
            if isEnded, schedule.isEmpty { break }
            guard let event = await iterator.next() else { break }
            switch event {
            case .received(let batch):
                batches[count] = batch
                actions += schedule.receive(
                    batch: count, keys: batch.operations.map { $0?.key }, bytes: batch.messageBytes,
                    waitsForAllBefore: batch.waitsForAllBefore, isAtomic: batch.isAtomic)
                count += 1
            case .ended: isEnded = true
            case .finished:
                for (position, outcomes) in finished.outcomes.withLock({ exchange(&$0, with: []) }) {
                    batches[position.batch]?.record(outcomes, from: position.index, mayReduce: !sendsParts)
                    if sendsParts, outcomes.contains(where: { $0.share != nil }) { large.insert(position.batch) }
                    actions += schedule.finish(position)
                }
            }
        }
        if let failure { throw failure }
    }

    private func execute(
        _ job: OpenBatch.Job, _ position: OperationSchedule.Position, _ inbox: AsyncStream<Event>.Continuation
    ) async {
        // The client has abandoned the call.
        guard let outcomes = await outcomes(of: job) else { return }
        let isFirst = finished.outcomes.withLock { all in
            all.append((position, outcomes))
            return all.count == 1
        }
        if isFirst { inbox.yield(.finished) }
    }

    /// Repeats an operation or an atomic batch while the store is interrupted. Returns nil if the task is cancelled.
    private func outcomes(of job: OpenBatch.Job) async -> [OpenBatch.Finished]? {
        var operations: [PlannedOperation] = job.operations
        let settings: OpenBatch.Settings = job.settings
        if !settings.isAtomic { operations[0].limitRepetitions(toUID: server.uid(of:)) }
        var repetition: Repetition =
            settings.isAtomic
            ? Repetition(atomic: operations.map(\.repetition), isDryRun: settings.isDryRun) : operations[0].repetition
        while true {
            let (attempted, error) = await attempt(operations, settings)
            if isAnonymous, error?.trigger == .authorization { finished.denialCount.add(1, ordering: .relaxed) }
            // A member that is cut off leaves the repetition to its client, which can go to another one.
            let verdict = repetition.verdict(after: error) {
                !server.isShuttingDown && !server.isCutOff && settings.deadline.hasTimeLeft()
            }
            guard case .again(let pause) = verdict else {
                return attempted.map { ($0.outcome.following(verdict), $0.share) }
            }
            do { try await Task.sleep(for: pause) } catch { return nil }
            for index in operations.indices { operations[index].prepareRepetition(repetition) }
        }
    }

    /// Returns the outcomes, and the error for which they are refused. Holds seats only until it returns.
    private func attempt(
        _ operations: [PlannedOperation], _ settings: OpenBatch.Settings
    ) async -> ([OpenBatch.Finished], APIError?) {
        func refused(_ error: APIError, at index: Int?, _ warnings: [String]) -> ([OpenBatch.Finished], APIError?) {
            var outcomes: [BulkOutcome] = .refused(operations.map(\.id), at: index, error)
            if let index { outcomes[index].warnings = warnings }
            return (outcomes.map { charged($0, settings) }, error)
        }
        func shown(_ response: ObjectResponse, of operation: PlannedOperation) -> OpenBatch.Finished {
            charged(BulkOutcome(id: operation.id, response, settings.view, settings.encoding), settings)
        }
        guard finished.denialCount.load(ordering: .relaxed) < Self.anonymousDenialsMax else {
            return refused(.tooManyDenials, at: nil, [])
        }
        var first: ObjectRequest = operations[0].request
        let bytes: Int = operations.reduce(0) { $0 + $1.request.body.count }
        first.turn = { [running] in await running.turn(bytes: bytes, for: settings.account.user.user) }
        first.waitsForMemory = sendsParts
        guard settings.isAtomic else {
            let finished: OpenBatch.Finished = shown(await server.respond(to: first), of: operations[0])
            return ([finished], finished.outcome.error)
        }
        switch await server.respond(
            toAtomic: [first] + operations.dropFirst().map(\.request), isDryRun: settings.isDryRun)
        {
        case .executed(let responses): return (zip(responses, operations).map(shown), nil)
        case .refused(let index, let error, let warnings): return refused(error, at: index, warnings)
        }
    }

    /// Charges a large outcome to its user. An operation that has not waited for that memory does without it if need be.
    private func charged(_ outcome: BulkOutcome, _ settings: OpenBatch.Settings) -> OpenBatch.Finished {
        guard outcome.byteCount > OpenBatch.operationBytes else { return (outcome, nil) }
        guard sendsParts || !settings.account.isOverdrawn else {
            return (outcome.reduced(to: OpenBatch.operationBytes), nil)
        }
        return (outcome, settings.account.charge(unsent: outcome.byteCount))
    }
}

extension APIError {
    fileprivate static let tooManyDenials: APIError = APIError(
        code: 403, reason: .forbidden,
        message: "too many operations of this anonymous call were denied: authenticate, or send only what is allowed")
}
