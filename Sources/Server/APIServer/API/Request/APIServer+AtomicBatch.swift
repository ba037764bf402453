public import APIErrors
import Authorization
import Registry
import StoreCore

/// The result of requests that are executed together or not at all.
public enum AtomicResponse: Sendable {
    /// All were executed. There is a response to each.
    case executed([ObjectResponse])
    /// None was executed, since the API refuses the request with this index; nil if it is not about one of them.
    case refused(index: Int?, APIError, warnings: [String] = [])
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
        await respond(toAtomic: requests, isDryRun: isDryRun, at: nil)
    }

    /// - Parameter given: Nil unless the requests are part of one that has a place.
    func respond(toAtomic requests: [ObjectRequest], isDryRun: Bool, at given: RequestSeats?) async -> AtomicResponse {
        var place: RequestSeats? = given
        var attemptsLeft: Int = Self.attemptsMax
        while attemptsLeft > 0 {
            let batch = AtomicBatch(over: registry.storage, registry.layout, isDryRun: isDryRun)
            defer { batch.end() }
            if let response = await attempt(requests, in: batch, at: &place, &attemptsLeft) { return response }
        }
        return .refused(index: nil, .overtaken)
    }

    /// Returns nil if others have changed the same objects meanwhile.
    private func attempt(
        _ requests: [ObjectRequest], in batch: AtomicBatch, at place: inout RequestSeats?, _ attemptsLeft: inout Int
    ) async -> AtomicResponse? {
        var executed: [ExecutedRequest] = []
        var results = HeldResults(memory: responseMemory)
        defer { extendLifetime(results) }
        do throws(APIError) {
            try await registry.confirmNewest()
            for (index, request) in requests.enumerated() {
                if Task.isCancelled { throw .timeout() }
                batch.begin(request: index)
                let result = await execute(request, in: batch, at: place)
                place = result.context.place
                if case .failure(let error) = result.result {
                    let warnings: [String] = await response(to: result).warnings
                    await refuse(executed, .failedDependency)
                    return .refused(index: index, error, warnings: warnings)
                }
                executed.append(result)
                if request.createsOrApplies, case .success(.object(let object, _)) = result.result {
                    try batch.offerAsOwner(object)
                }
                try batch.checkSize()
                try results.add(result)
            }
            while true {
                if let revisions = try await batch.commit() {
                    var responses: [ObjectResponse] = []
                    for request in executed { responses.append(await response(to: request.stored(at: revisions))) }
                    return .executed(responses)
                }
                attemptsLeft -= 1
                guard attemptsLeft > 0, try await repeatOutdated(requests, of: batch, at: place, &executed, &results)
                else { break }
            }
            await refuse(executed, .overtaken)
            return nil
        } catch {
            await refuse(executed, error)
            return .refused(index: nil, error)
        }
    }

    /// Repeats only the requests that have left a busy object unchanged. The whole batch may never fit between two
    /// renewals of a Lease.
    ///
    /// - Returns: Whether they still succeed and change nothing, so that the batch can be committed again.
    private func repeatOutdated(
        _ requests: [ObjectRequest], of batch: AtomicBatch, at place: RequestSeats?,
        _ executed: inout [ExecutedRequest], _ results: inout HeldResults
    ) async throws(APIError) -> Bool {
        try await registry.confirmNewest()
        let outdated: [Int] = try batch.outdatedRequests()
        guard !outdated.isEmpty else { return false }
        let repetition: AtomicBatch = AtomicBatch(over: registry.storage, registry.layout)
        defer { repetition.end() }
        for index in outdated {
            if Task.isCancelled { throw .timeout() }
            await refuse([executed[index]], .overtaken)
            results.remove(executed[index])
            repetition.begin(request: index)
            executed[index] = await execute(requests[index], in: repetition, at: place)
            guard case .success = executed[index].result else { return false }
            try results.add(executed[index])
        }
        return try batch.adoptRevisions(of: repetition)
    }

    /// Ends requests that would have been executed, for the audit log and metrics.
    private func refuse(_ requests: [ExecutedRequest], _ error: APIError) async {
        for var request in requests {
            request.context.audit?.replace(with: error)
            request.result = .failure(error)
            _ = await response(to: request)
        }
    }
}

extension ObjectRequest {
    fileprivate var createsOrApplies: Bool {
        target.subresource == nil && (target.verb == "create" || mediaType == PatchKind.apply.rawValue)
    }
}

/// The objects that the requests of an atomic batch have returned, which stay in memory until it ends.
private struct HeldResults {
    /// A request that changes nothing returns its object too, so the store's limit does not bound them.
    private static let bytesMax: Int = 4 * StoreLimits.transactionBytesMax

    let memory: UserPool
    var bytes: Int = 0
    var share: UserPool.Share?

    mutating func remove(_ request: ExecutedRequest) {
        if case .success(.object(let object, _)) = request.result { bytes -= object.bytes.count }
    }

    /// - Throws: 413 above the limit of a batch, and 429 above that of its user.
    mutating func add(_ request: ExecutedRequest) throws(APIError) {
        guard case .success(.object(let object, _)) = request.result, let account = request.context.place?.account
        else { return }
        bytes += object.bytes.count
        guard bytes <= Self.bytesMax else {
            throw APIError(
                code: 413, reason: .requestEntityTooLarge,
                message: "the objects of the atomic batch exceed \(Self.bytesMax >> 20) MiB: divide it")
        }
        guard bytes >= ResponseDelivery.countedBytesMin else { return }
        share = memory.charge(bytes, to: account)
        guard !memory.isOverdrawn(account) else { throw .tooManyResponses }
    }
}

extension APIError {
    static let overtaken = APIError(
        code: 409, reason: .conflict,
        message: "others have changed the objects of the atomic batch at the same time: try again")
}

extension ExecutedRequest {
    func stored(at revisions: AtomicBatch.StoredRevisions) -> ExecutedRequest {
        guard case .success(.object(var object, let status)) = result else { return self }
        object.revision = revisions[object.revision]
        object.json = nil
        context.audit?.record(response: &object)
        var stored = self
        stored.result = .success(.object(object, status: status))
        return stored
    }
}
