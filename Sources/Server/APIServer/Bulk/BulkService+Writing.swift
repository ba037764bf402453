import API
import GRPC
import Registry
import Transport

extension BulkService {
    /// Executes one batch, and responds with one message.
    func write(_ call: GRPCCall, _ account: CallAccount) async throws(GRPCStatus) {
        let (events, inbox) = AsyncStream<BatchRunner.Event>.makeStream()
        inbox.yield(.received(try await open(account.onlyMessage(of: call), account)))
        inbox.yield(.ended)
        try await call.sendMetadata()
        let runner = runner(for: account, sendsParts: false, read: {}) { result throws(GRPCStatus) in
            try await call.send(result.message(bytesMax: GRPCServer.messageBytesMax))
        }
        let running = Task(executorPreference: runner.execution.threads) { await runner.result(events, inbox) }
        call.whenAbandoned { running.cancel() }
        try await running.value.get()
    }

    /// Executes batches as they arrive, and responds to each when it is finished.
    func submit(_ call: GRPCCall, _ account: CallAccount) async throws(GRPCStatus) {
        try await call.sendMetadata()
        let (events, inbox) = AsyncStream<BatchRunner.Event>.makeStream()
        let (permits, permit) = AsyncStream<Void>.makeStream()
        let runner = runner(for: account, sendsParts: true, read: { permit.yield() }) { result throws(GRPCStatus) in
            for message in result.messages(bytesMax: GRPCServer.messageBytesMax) { try await call.send(message) }
        }
        let running = Task(executorPreference: runner.execution.threads) {
            defer { permit.finish() }
            return await runner.result(events, inbox)
        }
        call.whenAbandoned { running.cancel() }
        var end: GRPCStatus?
        do throws(GRPCStatus) {
            var messages = call.messages
            var isFirst: Bool = true
            for await _ in permits {
                guard let message = try await account.nextMessage(of: &messages) else { break }
                // A new call can reach another member. This one may be on a connection that is new already.
                guard isFirst || !server.isCutOff else { throw .cutOff }
                isFirst = false
                // Checked for each batch, since a token can expire.
                inbox.yield(.received(try await open(message, authenticate(call))))
            }
        } catch { end = error }
        inbox.yield(.ended)
        let result = await running.value
        if let end { throw end }
        try result.get()
    }

    private func runner(
        for account: CallAccount, sendsParts: Bool, read: @escaping @Sendable () -> Void,
        send: @escaping @Sendable (BatchResult) async throws(GRPCStatus) -> Void
    ) -> BatchRunner {
        BatchRunner(
            execution: JobExecution(server, for: account, sendsParts: sendsParts, running: running), read: read,
            send: send)
    }

    private func open(_ message: ReceivedMessage, _ account: CallAccount) async throws(GRPCStatus) -> OpenBatch {
        try await account.compute(on: message.bytes.count) { [server] () throws(GRPCStatus) in
            OpenBatch(try Self.batch(message.bytes), messageBytes: message.bytes.count, account, server)
        }
    }

    private static func batch(_ message: [UInt8]) throws(GRPCStatus) -> Batch {
        let batch: Batch
        do throws(FieldReader.Failure) { batch = try Batch(message) } catch {
            throw GRPCStatus(.invalidArgument, "the batch cannot be read: \(error)")
        }
        let countMax = batch.isAtomic ? atomicOperationsMax : batchOperationsMax
        guard batch.operationCount <= countMax else {
            throw GRPCStatus(
                .resourceExhausted, "the batch has \(batch.operationCount) operations, and the limit is \(countMax)")
        }
        guard batch.sharedTexts.allSatisfy({ $0.utf8.count <= sharedTextBytesMax }) else {
            throw GRPCStatus(
                .invalidArgument, "a default or an option of the batch exceeds \(sharedTextBytesMax) bytes")
        }
        guard batch.deliveryID.isEmpty || Set(batch.operations.map(\.id)).count == batch.operations.count else {
            throw GRPCStatus(.invalidArgument, "the batch has a delivery_id, so give each operation an id of its own")
        }
        return batch
    }
}

extension GRPCStatus {
    fileprivate static let cutOff: GRPCStatus = GRPCStatus(
        .unavailable, "this server is cut off from the cluster's storage: call again")
}
