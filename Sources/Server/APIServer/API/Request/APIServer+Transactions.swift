package import APIErrors
import Kubernetes
package import Registry
import StoreCore
import Synchronization
import Wire

/// Requests of this process's components that are stored together. Unlike in an atomic batch of a client, a request
/// that fails does not undo the others, and none is repeated.
package final class ComponentTransaction: Sendable {
    fileprivate let batch: AtomicBatch
    /// Each with the object that it has sent.
    fileprivate let requests: Mutex<[(executed: ExecutedRequest, body: Operation.Body)]> = Mutex([])

    fileprivate init(_ batch: AtomicBatch) { self.batch = batch }
}

extension APIServer {
    /// Returns nil if clients could tell a transaction from single writes. Otherwise ``commit(_:)`` must follow.
    package func beginTransaction() -> ComponentTransaction? {
        // The tools of test clusters attribute each revision to a request.
        guard writes == nil, faults == nil, registry.writesInSequence else { return nil }
        return ComponentTransaction(AtomicBatch(over: registry.storage, registry.layout))
    }

    /// As ``execute(_:)``, but the outcome has a provisional revision.
    ///
    /// - Throws: An error with the trigger `transaction` if the request has to be sent alone. It has not begun then.
    package func execute(_ operation: Operation, in transaction: ComponentTransaction) async throws(APIError) -> Outcome
    {
        // A webhook may read the earlier writes, and would be called again if the transaction is refused.
        guard !registry.mayCallWebhooks(operation) else {
            throw APIError.internalError("a transaction calls no webhook").triggered(by: .transaction)
        }
        let executed: ExecutedRequest = await execute(ofComponent: operation, in: transaction.batch)
        // Otherwise transactions could hold all seats while each waits for another one.
        executed.context.slot?.release()
        transaction.requests.withLock { $0.append((executed, operation.body)) }
        return try executed.result.get()
    }

    /// Stores the writes and concludes the requests.
    ///
    /// - Returns: Nil if the store has not confirmed the writes. The audit log has the reason.
    package func commit(_ transaction: ComponentTransaction) async -> AtomicBatch.StoredRevisions? {
        defer { transaction.batch.end() }
        let requests = transaction.requests.withLock { exchange(&$0, with: []) }
        do throws(APIError) {
            guard let revisions = try await transaction.batch.commit() else { throw .overtaken }
            for (executed, body) in requests {
                guard let record = executed.context.audit?.ifLogged else { continue }
                if case .tree(let sent) = body { record.correct(request: sent, revisions) }
                await record.answer(executed.stored(at: revisions).result)
            }
            return revisions
        } catch {
            for (executed, _) in requests {
                guard let record = executed.context.audit?.ifLogged else { continue }
                if case .success = executed.result { record.replace(with: error) }
                await record.answer(executed.result.flatMap { _ in .failure(error) })
            }
            return nil
        }
    }
}

extension AuditRecord {
    /// Replaces a provisional resourceVersion in the object that a request has sent.
    fileprivate func correct(request sent: Message, _ revisions: AtomicBatch.StoredRevisions) {
        guard let number = Int64(sent.metadata.resourceVersion), case let stored = revisions[Revision(number)],
            stored.number != number
        else { return }
        var object: Message = sent
        object.metadata.resourceVersion = String(stored.number)
        replace(request: object)
    }
}
