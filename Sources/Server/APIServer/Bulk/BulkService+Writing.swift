import Authentication
import GRPC
import Transport

extension BulkService {
    /// Executes one batch, and responds with one message.
    func write(_ call: GRPCCall, by caller: UserInfo) async throws(GRPCStatus) {
        let message = try await call.onlyMessage()
        let batch = try Self.batch(message)
        let (events, inbox) = AsyncStream<BatchRunner.Event>.makeStream()
        let runner = runner(for: call, read: {}) { result throws(GRPCStatus) in
            try await call.send(result.message(bytesMax: GRPCServer.messageBytesMax))
        }
        inbox.yield(.received(batch, bytes: message.count, caller))
        inbox.yield(.ended)
        let running = Task { await runner.result(events, inbox) }
        call.whenAbandoned { running.cancel() }
        try await running.value.get()
    }

    /// Executes batches as they arrive, and responds to each when it is finished.
    func submit(_ call: GRPCCall) async throws(GRPCStatus) {
        let (events, inbox) = AsyncStream<BatchRunner.Event>.makeStream()
        let (permits, permit) = AsyncStream<Void>.makeStream()
        let runner = runner(for: call, read: { permit.yield() }) { result throws(GRPCStatus) in
            for message in result.messages(bytesMax: GRPCServer.messageBytesMax) { try await call.send(message) }
        }
        let running = Task {
            defer { permit.finish() }
            return await runner.result(events, inbox)
        }
        call.whenAbandoned { running.cancel() }
        var end: GRPCStatus?
        do throws(GRPCStatus) {
            var messages = call.messages
            for await _ in permits {
                guard let message = try await messages.next() else { break }
                // Checked for each batch, since a token can expire.
                inbox.yield(.received(try Self.batch(message), bytes: message.count, try await caller(of: call)))
            }
        } catch { end = error }
        inbox.yield(.ended)
        let result = await running.value
        if let end { throw end }
        try result.get()
    }

    private func runner(
        for call: GRPCCall, read: @escaping @Sendable () -> Void,
        send: @escaping @Sendable (BatchResult) async throws(GRPCStatus) -> Void
    ) -> BatchRunner {
        BatchRunner(
            server: server, userAgent: call.metadata["user-agent"] ?? "", limits: limits, running: running, read: read,
            send: send)
    }

    private static func batch(_ message: [UInt8]) throws(GRPCStatus) -> Batch {
        let batch: Batch
        do throws(FieldReader.Failure) { batch = try Batch(message) } catch {
            throw GRPCStatus(.invalidArgument, "the batch cannot be read: \(error)")
        }
        let countMax = batch.isAtomic ? atomicOperationsMax : batchOperationsMax
        guard batch.operations.count <= countMax else {
            throw GRPCStatus(
                .resourceExhausted, "the batch has \(batch.operations.count) operations, and the limit is \(countMax)")
        }
        return batch
    }
}

extension BatchRunner {
    func result(
        _ events: AsyncStream<Event>, _ inbox: AsyncStream<Event>.Continuation
    ) async -> Result<Void, GRPCStatus> {
        await withDiscardingTaskGroup(returning: Result<Void, GRPCStatus>.self) { tasks in
            do throws(GRPCStatus) { return .success(try await run(events, inbox, &tasks)) } catch {
                return .failure(error)
            }
        }
    }
}
