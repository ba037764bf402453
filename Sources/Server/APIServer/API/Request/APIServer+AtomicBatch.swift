public import APIErrors
import Registry
import StoreCore

/// The result of requests that are executed together or not at all.
public enum AtomicResponse: Sendable {
    /// All were executed. There is a response to each.
    case executed([ObjectResponse])
    /// None was executed, since the API refuses the request with this index; nil if it is not about one of them.
    case refused(index: Int?, APIError)
}

extension APIError {
    /// The error for a request that is not executed because another one of the same batch is refused.
    public static let failedDependency = APIError(
        code: 424, reason: .unknown,
        message: "nothing was done, as another operation of the atomic batch was refused")
}

extension APIServer {
    /// How often requests are executed anew if others change the same objects meanwhile.
    private static let attemptsMax = 16

    /// Executes requests that write objects one after the other, and stores the result at once.
    ///
    /// Each object gets a revision of its own. Webhooks are called for each attempt. Together, the requests count as one
    /// in flight: the first one.
    public func respond(toAtomic requests: [ObjectRequest], isDryRun: Bool) async -> AtomicResponse {
        var requests = requests
        if let first = requests.first {
            let place = first.place == nil ? await admitted(first).place : first.place
            for index in requests.indices { requests[index].place = place }
        }
        for _ in 0..<Self.attemptsMax {
            if let response = await attempt(requests, isDryRun: isDryRun) { return response }
        }
        return .refused(index: nil, .overtaken)
    }

    /// Returns nil if others have changed the same objects meanwhile.
    private func attempt(_ requests: [ObjectRequest], isDryRun: Bool) async -> AtomicResponse? {
        let batch = AtomicBatch(over: registry.storage, registry.layout)
        defer { batch.end() }
        var executed: [ExecutedRequest] = []
        do throws(APIError) {
            try await registry.confirmNewest()
            for (index, request) in requests.enumerated() {
                if Task.isCancelled { throw .timeout() }
                let result = await execute(request, in: batch)
                if case .failure(let error) = result.result {
                    _ = await response(to: result)
                    await refuse(executed, .failedDependency)
                    return .refused(index: index, error)
                }
                executed.append(result)
            }
            guard let revisions = try await isDryRun ? AtomicBatch.StoredRevisions.none : batch.commit() else {
                await refuse(executed, .overtaken)
                return nil
            }
            var responses: [ObjectResponse] = []
            for request in executed { responses.append(await response(to: request.stored(at: revisions))) }
            return .executed(responses)
        } catch {
            await refuse(executed, error)
            return .refused(index: nil, error)
        }
    }

    /// Ends requests that would have been executed, for the audit log and metrics.
    private func refuse(_ requests: [ExecutedRequest], _ error: APIError) async {
        for var request in requests {
            request.record?.replace(with: error)
            request.result = .failure(error)
            _ = await response(to: request)
        }
    }
}

extension APIError {
    fileprivate static let overtaken = APIError(
        code: 409, reason: .conflict,
        message: "others have changed the objects of the atomic batch at the same time: try again")
}

extension ExecutedRequest {
    fileprivate func stored(at revisions: AtomicBatch.StoredRevisions) -> ExecutedRequest {
        guard case .success(.object(var object, let status)) = result else { return self }
        object.revision = revisions[object.revision]
        object.json = nil
        record?.record(response: &object)
        var stored = self
        stored.result = .success(.object(object, status: status))
        return stored
    }
}
