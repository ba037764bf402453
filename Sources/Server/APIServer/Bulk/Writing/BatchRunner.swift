import API
import APIErrors
import Authentication
import GRPC
import Registry
import StoreCore
import Synchronization
import Wire

/// Executes the batches of one stream, and sends their results.
///
/// Its task is cancelled when the client abandons the call. When the server stops, what was begun is finished and
/// reported.
struct BatchRunner: Sendable {
    enum Event: Sendable {
        case received(Batch, bytes: Int, UserInfo)
        /// There are no more batches.
        case ended
        /// There are outcomes in ``BatchRunner/finished``.
        case finished
        /// All operations of an atomic batch.
        case finishedAtomic(batch: Int, [BulkOutcome])
    }

    let server: APIServer
    let userAgent: String
    let limits: OperationSchedule.Limits
    /// Shared by all streams.
    let running: OperationLimit
    /// Asks for another batch. Called once for each ``Event/received(_:bytes:_:)`` or ``Event/ended``.
    let read: @Sendable () -> Void
    let send: @Sendable (BatchResult) async throws(GRPCStatus) -> Void

    private let prepared = PreparedOperation()
    private let finished = FinishedOperations()

    /// Operations finish in groups, after a sync. One event announces all that the runner has not taken yet.
    private final class FinishedOperations: Sendable {
        let outcomes: Mutex<[(OperationSchedule.Position, BulkOutcome)]> = Mutex([])
    }

    /// A batch without a response.
    private struct OpenBatch {
        let id: UInt64
        let view: View
        let encoding: ObjectEncoding
        let isAtomic: Bool
        let isDryRun: Bool
        let deadline: RepetitionDeadline = RepetitionDeadline()
        /// Nil for an operation that is being executed, or cannot be.
        var operations: [PlannedOperation?] = []
        var outcomes: [BulkOutcome] = []

        var result: BatchResult {
            BatchResult(batchID: id, outcomes: view == .none ? outcomes.filter { $0.error != nil } : outcomes)
        }
    }

    /// Returns when all results are sent.
    ///
    /// - Parameter tasks: Executes the operations.
    /// - Throws: UNAVAILABLE if the client disconnects.
    func run(
        _ events: AsyncStream<Event>, _ inbox: AsyncStream<Event>.Continuation, _ tasks: inout DiscardingTaskGroup
    ) async throws(GRPCStatus) {
        var schedule = OperationSchedule(limits)
        var batches: [Int: OpenBatch] = [:]
        var (count, isEnded) = (0, false)
        var failure: GRPCStatus?
        var actions = schedule.begin()[...]
        var iterator = events.makeAsyncIterator()
        while !Task.isCancelled {
            while let action = actions.popFirst() {
                switch action {
                case .read: read()
                case .run(let position) where batches[position.batch]?.isAtomic == true:
                    if let batch = batches[position.batch] { start(atomic: batch, position.batch, inbox, &tasks) }
                    batches[position.batch]?.operations = []
                case .run(let position):
                    guard let operation = batches[position.batch]?.operations[position.index] else {
                        actions += schedule.finish(position)
                        continue
                    }
                    // Releases the object's bytes when the operation is finished.
                    batches[position.batch]?.operations[position.index] = nil
                    if let batch = batches[position.batch] { start(operation, position, of: batch, inbox, &tasks) }
                case .answer(let number):
                    if let batch = batches.removeValue(forKey: number), failure == nil {
                        do throws(GRPCStatus) { try await send(batch.result) } catch { failure = error }
                    }
                    actions += schedule.recordAnswer(to: number)
                }
            }
            if isEnded, schedule.isEmpty { break }
            guard let event = await iterator.next() else { break }
            switch event {
            case .received(let batch, let bytes, let caller):
                let planned = plan(batch, caller)
                batches[count] = planned
                actions += schedule.receive(
                    batch: count, keys: planned.operations.map { $0?.key }, bytes: bytes,
                    waitsForAllBefore: batch.waitsForAllBefore, isAtomic: batch.isAtomic)
                count += 1
            case .ended: isEnded = true
            case .finished:
                for (position, outcome) in finished.outcomes.withLock({ exchange(&$0, with: []) }) {
                    batches[position.batch]?.outcomes[position.index] = outcome
                    actions += schedule.finish(position)
                }
            case .finishedAtomic(let batch, let outcomes):
                batches[batch]?.outcomes = outcomes
                actions += schedule.finish(OperationSchedule.Position(batch: batch, index: 0))
            }
        }
        if let failure { throw failure }
    }

    /// Operations without a plan already have their outcomes.
    private func plan(_ batch: Batch, _ caller: UserInfo) -> OpenBatch {
        let planner = OperationPlanner(batch, caller: caller, userAgent: userAgent) { [server] apiVersion, name, kind in
            server.resource(apiVersion: apiVersion, name: name, kind: kind)
        }
        var open = OpenBatch(
            id: batch.id, view: batch.view, encoding: batch.encoding, isAtomic: batch.isAtomic,
            isDryRun: batch.isDryRun)
        for (index, operation) in batch.operations.enumerated() {
            var outcome = BulkOutcome(id: operation.id, code: 0)
            do throws(APIError) { open.operations.append(try planner.plan(operation, at: index)) } catch {
                open.operations.append(nil)
                outcome = BulkOutcome(id: operation.id, error)
            }
            open.outcomes.append(outcome)
        }
        return open
    }

    private func start(
        _ operation: PlannedOperation, _ position: OperationSchedule.Position, of batch: OpenBatch,
        _ inbox: AsyncStream<Event>.Continuation, _ tasks: inout DiscardingTaskGroup
    ) {
        let (id, view, encoding) = (batch.outcomes[position.index].id, batch.view, batch.encoding)
        let deadline: RepetitionDeadline = batch.deadline
        tasks.addTask {
            var operation: PlannedOperation = operation
            operation.limitRepetitions(toUID: server.uid(of:))
            operation.request.isFirstAttempt = !operation.repetition.isRepeatableByClient
            var outcome: BulkOutcome
            while true {
                outcome = await attempt(operation.request) { BulkOutcome(id: id, $0, view, encoding) }
                let verdict = operation.repetition.verdict(after: outcome.error) { mayWait(deadline) }
                guard case .again(let pause) = verdict else {
                    outcome = outcome.following(verdict)
                    break
                }
                // The client has abandoned the call.
                do { try await Task.sleep(for: pause) } catch { return }
                operation.request.isFirstAttempt = false
                if operation.repetition.mayHaveTakenEffect, let body = operation.repeatedBody {
                    operation.request.body = body
                }
            }
            let isFirst = finished.outcomes.withLock { outcomes in
                outcomes.append((position, outcome))
                return outcomes.count == 1
            }
            if isFirst { inbox.yield(.finished) }
        }
    }

    /// Holds the request's seats only until it returns.
    private func attempt(_ request: ObjectRequest, outcome: (ObjectResponse) -> BulkOutcome) async -> BulkOutcome {
        // Other streams do not wait for the turn of this client.
        var request = await server.admitted(request)
        request.prepared = prepared
        let response = await running.run(bytes: request.body.count) { share in
            request.hold(share)
            return await server.respond(to: request)
        }
        return outcome(response)
    }

    private func mayWait(_ deadline: RepetitionDeadline) -> Bool { !server.isShuttingDown && deadline.hasTimeLeft() }
}

extension BatchRunner {
    /// Executes the operations of an atomic batch together, or none if one of them cannot be.
    private func start(
        atomic batch: OpenBatch, _ number: Int, _ inbox: AsyncStream<Event>.Continuation,
        _ tasks: inout DiscardingTaskGroup
    ) {
        let (ids, view, encoding) = (batch.outcomes.map(\.id), batch.view, batch.encoding)
        if let index = batch.outcomes.firstIndex(where: { $0.error != nil }), let error = batch.outcomes[index].error {
            inbox.yield(.finishedAtomic(batch: number, .refused(ids, at: index, error)))
            return
        }
        let (requests, isDryRun) = (batch.operations.compactMap { $0?.request }, batch.isDryRun)
        let parts: [Repetition] = batch.operations.compactMap { $0?.repetition }
        let deadline: RepetitionDeadline = batch.deadline
        tasks.addTask {
            var repetition = Repetition(atomic: parts, isDryRun: isDryRun)
            while true {
                let (attempted, error) = await attempt(atomic: requests, ids, isDryRun: isDryRun) {
                    BulkOutcome(id: $0, $1, view, encoding)
                }
                let verdict = repetition.verdict(after: error) { mayWait(deadline) }
                guard case .again(let pause) = verdict else {
                    inbox.yield(.finishedAtomic(batch: number, attempted.map { $0.following(verdict) }))
                    return
                }
                // The client has abandoned the call.
                do { try await Task.sleep(for: pause) } catch { return }
            }
        }
    }

    /// Returns the outcomes, and the error for which the batch is refused.
    private func attempt(
        atomic requests: [ObjectRequest], _ ids: [UInt64], isDryRun: Bool,
        outcome: (UInt64, ObjectResponse) -> BulkOutcome
    ) async -> ([BulkOutcome], APIError?) {
        // Seats come first, as for single operations. In the other order, each could wait for the other.
        var requests = requests
        if let first = requests.first { requests[0] = await server.admitted(first) }
        let response = await running.run(bytes: requests.reduce(0) { $0 + $1.body.count }) { share in
            if !requests.isEmpty { requests[0].hold(share) }
            return await server.respond(toAtomic: requests, isDryRun: isDryRun)
        }
        switch response {
        case .executed(let responses): return (zip(ids, responses).map { outcome($0, $1) }, nil)
        case .refused(let index, let error): return (.refused(ids, at: index, error), error)
        }
    }
}

extension BulkOutcome {
    /// Returns the outcome of all attempts, of which this is the last.
    fileprivate func following(_ verdict: Repetition.Verdict) -> BulkOutcome {
        switch verdict {
        case .asResponded, .again: self
        case .deleted: BulkOutcome(id: id, code: 200)
        case .notDone(let error): BulkOutcome(id: id, error)
        case .unknown(let error): BulkOutcome(id: id, error, effect: .unknown)
        }
    }

    /// The outcome of an executed operation, with as much of the object as the client wants.
    init(id: UInt64, _ response: ObjectResponse, _ view: View, _ encoding: ObjectEncoding) {
        switch response.result {
        case .failure(let error): self.init(id: id, error)
        case .success(let outcome):
            self.init(id: id, code: response.result.httpStatus)
            guard view != .none else { return }
            do throws(APIError) { try describe(outcome, view, encoding) } catch {
                // The write has happened, so its outcome stays a success.
                warnings.append("the object cannot be shown: \(error.message)")
            }
        }
        warnings += response.warnings
    }

    private mutating func describe(
        _ outcome: Outcome, _ view: View, _ encoding: ObjectEncoding
    ) throws(APIError) {
        switch outcome {
        case .object(let stored, _):
            do throws(ProtobufError) {
                let header = try ObjectHeader(stored.bytes)
                (namespace, name, uid) = (header.namespace, header.name, header.uid)
            } catch { throw .internalError("\(error)") }
            if stored.revision != .none { resourceVersion = "\(stored.revision)" }
            if view == .object { object = try stored.encoded(as: encoding.response(for: stored.type)) }
        case .tree(let tree, _):
            if view == .object { object = ObjectCodec.encode(tree, encoding.mediaType) }
        case .list, .watch: break
        }
    }
}

extension ObjectEncoding {
    fileprivate var mediaType: MediaType {
        switch self {
        case .protobuf: .protobuf
        case .json: .json
        case .yaml: .yaml
        }
    }

    /// Custom resources have no protobuf form, and are JSON instead.
    func response(for type: MessageType) -> ResponseFormat.Encoding {
        switch self {
        case .protobuf: type.isCustom ? .json : .protobuf
        case .json: .json
        case .yaml: .yaml
        }
    }
}
