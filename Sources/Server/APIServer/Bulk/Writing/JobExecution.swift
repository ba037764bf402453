import API
import APIErrors
import Registry
import StoreCore
import Synchronization

/// Takes the operations of one call through the API server, and repeats them while the store is interrupted.
final class JobExecution: Sendable {
    /// The outcomes of an attempt, and the error for which they are refused.
    private typealias Attempt = (outcomes: [OpenBatch.Finished], error: APIError?)
    /// The outcome of an operation, or those of an atomic batch.
    typealias Finished = (position: OperationSchedule.Position, outcomes: [OpenBatch.Finished])

    /// Over HTTP/2, an anonymous client needs a new connection after each response. Here it needs a new call after so many
    /// denials, and has so many operations in flight.
    static let anonymousDenialsMax: Int = 32

    let isAnonymous: Bool
    /// Whether a batch can have several results. Otherwise the outcomes that one cannot have are reduced.
    let sendsParts: Bool
    /// For the operations. On the global executor, other users and the controllers would queue behind them.
    let threads: UserThreads?
    let workers: OperationWorkers
    private let server: APIServer
    /// Shared by all calls.
    private let running: OperationLimit
    private let finished: Mutex<[Finished]> = Mutex([])
    private let denialCount: Atomic<Int> = Atomic(0)

    init(_ server: APIServer, for account: CallAccount, sendsParts: Bool, running: OperationLimit) {
        self.server = server
        self.sendsParts = sendsParts
        self.running = running
        isAnonymous = account.isAnonymous
        threads = account.makeThreads()
        workers = OperationWorkers(server, on: threads)
    }

    var hasFinished: Bool { finished.withLock { !$0.isEmpty } }

    func takeFinished() -> [Finished] { finished.withLock { exchange(&$0, with: []) } }

    func overlap(of object: ObjectKey) -> Overlap { server.overlap(group: object.group, resource: object.resource) }

    /// A step of ``workers``. The job is never finished if the client abandons the call before a repetition.
    func execute(_ job: OpenBatch.Job, at position: OperationSchedule.Position) async {
        guard let (request, next) = await begin(job, at: position, as: firstRequest(of: job)) else { return }
        workers.store(request, then: next)
    }

    /// A step of ``workers`` that executes operations one after the other, with as few syncs as their reads allow.
    func execute(inTurn jobs: [(OpenBatch.Job, OperationSchedule.Position)]) async {
        let afterWrites: Mutex<[OperationWorkers.StepAfterWrite]> = Mutex([])
        let pending = PendingWrites { [self] pending in
            await PendingWrites.$current.withValue(nil) {
                let results: [DeferredWrite.Result] = await server.store(pending)
                for (step, result) in zip(afterWrites.withLock { exchange(&$0, with: []) }, results) {
                    await step(result)
                }
            }
            workers.reportProgress()
        }
        for (job, position) in jobs where !Task.isCancelled {
            var request: ObjectRequest = firstRequest(of: job)
            // Operations that wait for this one would hold the turns. `pending` has a limit of its own.
            request.turn = nil
            if let (_, next) = await begin(job, at: position, as: request, after: pending) {
                afterWrites.withLock { $0.append(next) }
            } else {
                workers.reportProgress()
            }
            if !pending.allowsAnother { await pending.flush(pending) }
        }
        await pending.flush(pending)
    }

    /// Finishes a job, or returns its request and the step that follows its write.
    private func begin(
        _ job: OpenBatch.Job, at position: OperationSchedule.Position, as request: ObjectRequest,
        after pending: PendingWrites? = nil
    ) async -> (DeferredRequest, OperationWorkers.StepAfterWrite)? {
        let start = server.revision
        if let (index, error) = job.settings.interruption.withLock({ $0 }), index < position.index {
            finished.withLock { $0.append((position, [(BulkOutcome(id: job.operations[0].id, error), nil)])) }
            return nil
        }
        let first: Attempt
        if job.settings.isAtomic || hasTooManyDenials {
            first = await attempt(job)
        } else {
            switch await begin(request, after: pending) {
            case .responded(let response): first = attempt(job, response)
            case .deferred(let request):
                let next: OperationWorkers.StepAfterWrite = { [self] written in
                    await conclude(
                        job, at: position, since: start, after: await finish(request, of: job, after: written))
                }
                return (request, next)
            }
        }
        // A repetition must not overtake earlier writes.
        if let pending, first.error?.isStoreInterruption == true { await pending.flush(pending) }
        await conclude(job, at: position, since: start, after: first)
        return nil
    }

    private func begin(_ request: ObjectRequest, after pending: PendingWrites?) async -> DeferredRequest.Beginning {
        guard let pending else { return await server.begin(request) }
        return await PendingWrites.$current.withValue(pending) { await server.begin(request) }
    }

    private var hasTooManyDenials: Bool { denialCount.load(ordering: .relaxed) >= Self.anonymousDenialsMax }

    /// Repeats an operation or an atomic batch while the store is interrupted, and adds its outcomes.
    ///
    /// - Parameter start: The revision before the first attempt.
    private func conclude(
        _ given: OpenBatch.Job, at position: OperationSchedule.Position, since start: Revision, after first: Attempt
    ) async {
        var (job, last) = (given, first)
        let settings = job.settings
        if !settings.isAtomic, first.error?.isStoreInterruption == true {
            job.operations[0].limitRepetitions { server.uid(of: $0, at: start) }
        }
        var repetition: Repetition =
            settings.isAtomic
            ? Repetition(atomic: job.operations.map(\.repetition), isDryRun: settings.isDryRun)
            : job.operations[0].repetition
        while true {
            if isAnonymous, last.error?.trigger == .authorization { denialCount.add(1, ordering: .relaxed) }
            // A member that is cut off leaves the repetition to its client, which can go to another one.
            let verdict: Repetition.Verdict = repetition.verdict(after: last.error) {
                !server.isShuttingDown && !server.isCutOff && settings.deadline.hasTimeLeft()
            }
            guard case .again(let pause) = verdict else {
                if last.error == nil, !settings.isDryRun {
                    for operation in job.operations {
                        await server.waitUntilEnforced(operation.request.target, name: operation.object.name)
                    }
                }
                let outcomes = last.outcomes.map { ($0.outcome.following(verdict), $0.share) }
                if let error = last.error, error.isStoreInterruption || error.trigger == .flowControl,
                    outcomes[0].0.error?.details?.retryAfterSeconds ?? 0 > 0
                {
                    var retry: APIError = error
                    retry.details = APIError.Details(retryAfterSeconds: 1)
                    settings.interruption.withLock {
                        if position.index < $0?.index ?? .max { $0 = (position.index, retry) }
                    }
                }
                return finished.withLock { $0.append((position, outcomes)) }
            }
            do { try await Task.sleep(for: pause) } catch { return }
            for index in job.operations.indices { job.operations[index].prepareRepetition(repetition) }
            last = await attempt(job)
        }
    }

    /// Holds seats only until it returns.
    private func attempt(_ job: OpenBatch.Job) async -> Attempt {
        guard !hasTooManyDenials else { return refusal(of: job, .tooManyDenials, at: nil, []) }
        let first = firstRequest(of: job)
        guard job.settings.isAtomic else { return attempt(job, await server.respond(to: first)) }
        switch await server.respond(
            toAtomic: [first] + job.operations.dropFirst().map(\.request), isDryRun: job.settings.isDryRun)
        {
        case .executed(let responses):
            return (zip(responses, job.operations).map { shown($0, $1.id, job.settings) }, nil)
        case .refused(let index, let error, let warnings): return refusal(of: job, error, at: index, warnings)
        }
    }

    private func finish(_ request: DeferredRequest, of job: OpenBatch.Job, after written: DeferredWrite.Result) async
        -> Attempt
    {
        attempt(job, await server.finish(request, after: written))
    }

    /// The request that waits for the turn of the whole job.
    private func firstRequest(of job: OpenBatch.Job) -> ObjectRequest {
        var first = job.operations[0].request
        let bytes = job.operations.indices.reduce(0) { $0 + job.operations[$1].request.body.count }
        first.turn = { [running, user = job.settings.user] in await running.turn(bytes: bytes, for: user) }
        first.waitsForMemory = sendsParts
        first.threads = threads
        return first
    }

    private func attempt(_ job: OpenBatch.Job, _ response: ObjectResponse) -> Attempt {
        let finished = shown(response, job.operations[0].id, job.settings)
        return ([finished], finished.outcome.error)
    }

    private func refusal(of job: OpenBatch.Job, _ error: APIError, at index: Int?, _ warnings: [String]) -> Attempt {
        var outcomes: [BulkOutcome] = .refused(job.operations.map(\.id), at: index, error)
        if let index { outcomes[index].warnings = warnings }
        return (outcomes.map { charged($0, job.settings) }, error)
    }

    private func shown(_ response: ObjectResponse, _ id: UInt64, _ settings: OpenBatch.Settings) -> OpenBatch.Finished {
        charged(BulkOutcome(id: id, response, settings.view, settings.encoding), settings)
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
    fileprivate static let tooManyDenials = APIError(
        code: 403, reason: .forbidden,
        message: "too many operations of this anonymous call were denied: authenticate, or send only what is allowed")
}
