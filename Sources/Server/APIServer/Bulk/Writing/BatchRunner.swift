import GRPC

/// Executes the batches of one stream, and sends their results.
///
/// Its task is cancelled when the client abandons the call. When the server stops, what was begun is finished and
/// reported.
struct BatchRunner: Sendable {
    enum Event: Sendable {
        case received(OpenBatch)
        /// There are no more batches.
        case ended
        /// There may be finished operations.
        case finished
    }

    let execution: JobExecution
    /// Asks for another batch. Called once for each ``Event/received(_:)`` or ``Event/ended``.
    let read: @Sendable () -> Void
    let send: @Sendable (BatchResult) async throws(GRPCStatus) -> Void

    /// Returns when all results are sent. Fails with UNAVAILABLE if the client disconnects.
    func result(
        _ events: AsyncStream<Event>, _ inbox: AsyncStream<Event>.Continuation
    ) async -> Result<Void, GRPCStatus> {
        await withDiscardingTaskGroup(returning: Result<Void, GRPCStatus>.self) { tasks in
            tasks.addTask(executorPreference: execution.threads) { [execution] in
                await execution.workers.run { if execution.hasFinished { inbox.yield(.finished) } }
            }
            defer { execution.workers.close() }
            do throws(GRPCStatus) { return .success(try await run(events)) } catch { return .failure(error) }
        }
    }

    private func run(_ events: AsyncStream<Event>) async throws(GRPCStatus) {
        var limits = OperationSchedule.Limits()
        if execution.isAnonymous { limits.runningMax = JobExecution.anonymousDenialsMax }
        var schedule = OperationSchedule(limits, overlap: execution.overlap)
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
            var steps: [OperationWorkers.Step] = []
            var answered: [Int] = []
            while let action = actions.popFirst() {
                switch action {
                case .read: read()
                case .run(let position):
                    guard let job = batches[position.batch]?.takeJob(at: position.index) else {
                        actions += schedule.finish(position)
                        continue
                    }
                    steps.append { [execution] in await execution.execute(job, at: position) }
                case .runInTurn(let positions):
                    let jobs = positions.compactMap { at in batches[at.batch]?.takeJob(at: at.index).map { ($0, at) } }
                    steps.append { [execution] in await execution.execute(inTurn: jobs) }
                case .answer(let number): answered.append(number)
                }
            }
            if !steps.isEmpty { execution.workers.add(exchange(&steps, with: [])) }
            for number in answered {
                await sendResult(of: number, isLast: true)
                batches[number] = nil
                actions += schedule.recordAnswer(to: number)
            }
            guard actions.isEmpty else { continue }
            for number in exchange(&large, with: []) where batches[number]?.holdsTooMuch == true {
                await sendResult(of: number, isLast: false)
            }
            if isEnded, schedule.isEmpty { break }
            guard let event = await iterator.next() else { break }
            switch event {
            case .received(let batch):
                batches[count] = batch
                actions += schedule.receive(
                    batch: count, operations: batch.dependences, bytes: batch.messageBytes,
                    waitsForAllBefore: batch.waitsForAllBefore)
                count += 1
            case .ended: isEnded = true
            case .finished:
                for (position, outcomes) in execution.takeFinished() {
                    batches[position.batch]?.record(outcomes, from: position.index, mayReduce: !execution.sendsParts)
                    if execution.sendsParts, outcomes.contains(where: { $0.share != nil }) {
                        large.insert(position.batch)
                    }
                    actions += schedule.finish(position)
                }
            }
        }
        if let failure { throw failure }
    }
}
