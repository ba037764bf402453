import APIErrors
import Authorization
import Registry
import StoreCore

/// A request that is executed except for its ``DeferredWrite``. It has given its seats back.
package final class DeferredRequest: Sendable {
    /// The result of ``APIServer/begin(_:)``.
    package enum Beginning: Sendable {
        case responded(ObjectResponse)
        /// Has to be passed to ``APIServer/store(_:completion:)``, and then to ``APIServer/finish(_:after:)``.
        case deferred(DeferredRequest)
    }

    fileprivate let executed: ExecutedRequest
    fileprivate let write: DeferredWrite

    fileprivate init(_ executed: consuming ExecutedRequest, _ write: DeferredWrite) {
        self.executed = executed
        self.write = write
    }
}

extension APIServer {
    /// Executes a request as ``respond(to:)`` does, but returns before its write if it can.
    package func begin(_ request: ObjectRequest) async -> DeferredRequest.Beginning {
        let executed = await execute(request, mayDefer: true)
        guard let write = executed.context.deferred, write.isTaken else {
            return .responded(await response(to: executed))
        }
        executed.context.place?.seats?.release()
        return .deferred(DeferredRequest(executed, write))
    }

    /// Stores the writes of requests, which succeed or fail independently.
    ///
    /// - Parameter completion: Called once, on a thread of the store, which it must not hold up.
    package func store(_ requests: [DeferredRequest], completion: @escaping @Sendable ([DeferredWrite.Result]) -> Void)
    {
        registry.store(requests.map(\.write), completion: completion)
    }

    /// Stores the writes of requests that have begun with the same ``PendingWrites/current``, all or none.
    package func store(_ pending: PendingWrites) async -> [DeferredWrite.Result] { await registry.store(pending) }

    /// Concludes a request after the store has decided about its write.
    package func finish(_ request: DeferredRequest, after written: DeferredWrite.Result) async -> ObjectResponse {
        let result: Result<Outcome, APIError>
        do throws(APIError) {
            switch written {
            case .written(let revision):
                request.write.operation.receipt?.add(revision)
                var outcome: Outcome = try request.executed.result.get().stored(at: revision)
                await request.executed.context.audit?.ifLogged?.record(&outcome, of: request.write.operation)
                result = .success(outcome)
            case .refused:
                result = .success(try await executeAgain(request.write.operation, of: request.executed.context))
            case .failed(let error): throw error
            }
        } catch { result = .failure(error) }
        conclude(request.executed.context, result)
        return await response(to: request.executed.context, result)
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
