import APIErrors
import Authorization
import Registry
import StoreCore

/// What ``APIServer/process(_:decode:)`` keeps of an operation that may leave its write to the entry point.
final class Deferral: Sendable {
    let write = DeferredWrite()
    /// As it is executed again if the store refuses the write.
    fileprivate let operation: Operation
    fileprivate let logged: WriteLog.Pending?

    init(of operation: Operation, _ logged: WriteLog.Pending?) {
        self.operation = operation
        self.logged = logged
    }
}

/// A request that is executed except for its write. It has given its seats back.
package final class WritingRequest: Sendable {
    fileprivate let executed: ExecutedRequest
    fileprivate let deferral: Deferral

    fileprivate init(_ executed: consuming ExecutedRequest, _ deferral: Deferral) {
        self.executed = executed
        self.deferral = deferral
    }
}

package enum BegunRequest: Sendable {
    case responded(ObjectResponse)
    /// Has to be passed to ``APIServer/store(_:completion:)``, and then to ``APIServer/finish(_:after:)``.
    case writing(WritingRequest)
}

extension APIServer {
    /// Executes a request as ``respond(to:)`` does, but returns before its write if it can.
    package func begin(_ request: ObjectRequest) async -> BegunRequest {
        let executed = await execute(request, mayDefer: true)
        guard let deferral = executed.context.deferral, deferral.write.isTaken else {
            return .responded(await response(to: executed))
        }
        executed.context.place?.seats?.release()
        return .writing(WritingRequest(executed, deferral))
    }

    /// Stores the writes of requests, which succeed or fail independently.
    ///
    /// - Parameter completion: Called once, on a thread of the store, which it must not hold up.
    package func store(_ requests: [WritingRequest], completion: @escaping @Sendable ([DeferredWrite.Result]) -> Void) {
        registry.store(requests.map(\.deferral.write), completion: completion)
    }

    /// Stores the writes of requests that have begun with the same ``PendingWrites/current``, all or none.
    package func store(_ pending: PendingWrites) async -> [DeferredWrite.Result] { await registry.store(pending) }

    /// Executes an operation with the result that it has after the pending writes.
    func executeInOrder(
        _ operation: Operation, by handler: OperationHandler, _ record: AuditRecord?
    ) async throws(APIError) -> Outcome {
        guard let pending = PendingWrites.current, !pending.isEmpty else {
            return try await execute(operation, by: handler, record)
        }
        if let deferred = operation.deferred {
            let outcome: Outcome? = try await pending.runAhead { () async throws(APIError) in
                defer { record?.record(patchOf: operation) }
                return try await execute(operation, by: handler, nil)
            }
            if var outcome {
                if !deferred.isTaken { await record?.record(&outcome, of: operation) }
                return outcome
            }
        }
        await pending.flush(pending)
        return try await execute(operation, by: handler, record)
    }

    /// Takes the steps of ``process(_:decode:)`` that follow the write.
    package func finish(_ request: WritingRequest, after written: DeferredWrite.Result) async -> ObjectResponse {
        let deferral = request.deferral
        var outcome: Outcome
        do throws(APIError) {
            switch written {
            case .written(let revision):
                deferral.operation.receipt?.add(revision)
                outcome = try request.executed.result.get().stored(at: revision)
                await request.executed.context.audit?.ifLogged?.record(&outcome, of: deferral.operation)
            case .refused: outcome = try await executeAgain(deferral.operation, of: request.executed.context)
            case .failed(let error): throw error
            }
        } catch {
            record(error, of: request.executed.context, deferral.logged)
            return await response(to: request.executed.context, .failure(error))
        }
        writes?.end(deferral.logged, of: request.executed.context, error: nil, registry)
        return await response(to: request.executed.context, .success(outcome))
    }

    private func executeAgain(_ operation: Operation, of request: RequestContext) async throws(APIError) -> Outcome {
        let record = request.audit?.ifLogged
        return try await traced(as: request.activity) { () async throws(APIError) in
            try await onSuitableThread(operation, isCrowded: false, on: request.threads) {
                [self] (operation) async throws(APIError) in
                try await execute(operation, by: .registry(.objects), record)
            }
        }
    }

    /// Returns when the object of a successful write applies to later writes. Quotas and CRDs need a controller for that.
    package func waitUntilEnforced(_ target: RequestTarget, name: String) async {
        guard target.subresource == nil else { return }
        if target.resource == "resourcequotas", target.group.isEmpty, let namespace = target.namespace {
            await registry.waitForQuotas(in: namespace)
        } else if target.resource == "customresourcedefinitions", target.group == "apiextensions.k8s.io" {
            await registry.waitForDefinition(name)
        }
    }

    package func overlap(group: String, resource: String) -> Overlap {
        registry.overlap(group: group, resource: resource)
    }
}

extension Outcome {
    /// The outcome with the revision of its write in place of the provisional one.
    fileprivate func stored(at revision: Revision) -> Outcome {
        guard case .object(var object, let status) = self else { return self }
        object.revision = revision
        return .object(object, status: status)
    }
}
