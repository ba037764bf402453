import APIClient
import APIErrors
import Authorization
import Encodings
import Kubernetes
import Scheduler
import Synchronization
import Threads
import Transport
import Wire

/// Computes simulations and explanations in the console, for a cluster or a user that lacks Martlet's scheduling API.
///
/// It only lists objects. A response is `{"status": ..., "unreadable": [...]}`, with the status of a SchedulingSimulation
/// or a PodPlacement, and the resources that the user may not list.
final class LocalForecasts: Sendable {
    static let pathPrefix = "/local/"
    private static let bodyBytesMax = 1 << 20
    /// Explanations reuse a listing for this multiple of the time that it took, which limits the load on the API server.
    private static let reuseFactor = 10

    private struct Listing: Sendable {
        var task: Task<Result<ClusterListing, APIError>, Never>
        /// Nil while the task runs.
        var expiry: ContinuousClock.Instant?
    }

    private let client: any APIClient
    private let pluginDirectory: String
    private let latest = Mutex<Listing?>(nil)

    init(client: any APIClient, pluginDirectory: String) {
        self.client = client
        self.pluginDirectory = pluginDirectory
    }

    func respond(to request: HTTPRequest) async -> HTTPResponse {
        let path = request.target.prefix { $0 != "?" }
        do throws(APIError) {
            switch (request.method, path.dropFirst(Self.pathPrefix.count)) {
            case (.post, "schedulingsimulations"): return try await simulate(request)
            case (.get, "podplacements"):
                return try await explain(QueryParameters(request.target.dropFirst(path.count + 1)))
            default: throw .unknownPath
            }
        } catch { return .failure(error.code, error.message) }
    }

    private func simulate(_ request: HTTPRequest) async throws(APIError) -> HTTPResponse {
        let object: Message
        do {
            object = try ObjectCodec.decode(try await request.body.collect(upTo: Self.bodyBytesMax), .json).object
        } catch { throw .badRequest("the request body cannot be read: \(error)") }
        guard let simulation = MartletSchedulingV1.SchedulingSimulation(object) else {
            throw .badRequest("the request body is not a SchedulingSimulation")
        }
        // The page shows the result as that of the cluster at the time of its request.
        let listing = try await listing(mayReuse: false)
        let status = try await compute(on: listing) { cluster throws(APIError) in
            try cluster.simulate(simulation.spec).tree
        }
        return Self.response(status, listing)
    }

    private func explain(_ query: QueryParameters) async throws(APIError) -> HTTPResponse {
        let namespace = query["namespace"] ?? ""
        let name = query["name"] ?? ""
        // The pod may be newer than the listing.
        for mayReuse in [true, false] {
            let listing = try await listing(mayReuse: mayReuse)
            let status = try await compute(on: listing) { $0.explain(namespace: namespace, name: name)?.tree }
            if let status { return Self.response(status, listing) }
        }
        throw .notFound(GroupResource(resource: "pods"), name)
    }

    private static func response(_ status: Message, _ listing: ClusterListing) -> HTTPResponse {
        let fields = ValueMap([
            ("status", .message(status)), ("unreadable", .list(listing.unreadable.map { .string($0) })),
        ])
        return HTTPResponse(
            status: 200, headers: ["content-type": "application/json"], body: .bytes(Value.map(fields).json))
    }

    /// Returns the cluster's objects. Concurrent requests share one listing.
    private func listing(mayReuse: Bool) async throws(APIError) -> ClusterListing {
        let task = latest.withLock { latest in
            if let latest, latest.expiry.map({ mayReuse && .now < $0 }) ?? true { return latest.task }
            let task = Task { await list() }
            latest = Listing(task: task)
            return task
        }
        return try await task.value.get()
    }

    private func list() async -> Result<ClusterListing, APIError> {
        let start = ContinuousClock.now
        defer { latest.withLock { $0?.expiry = .now + start.duration(to: .now) * Self.reuseFactor } }
        do throws(APIError) { return .success(try await ClusterListing(from: client)) } catch { return .failure(error) }
    }

    /// Runs a question on its own thread, because it may compute for seconds.
    private func compute<Answer: Sendable>(
        on listing: ClusterListing, _ question: @escaping @Sendable (StoredCluster) throws(APIError) -> Answer
    ) async throws(APIError) -> Answer {
        let result: Result<Answer, APIError> = await withCheckedContinuation { continuation in
            let isStarted = startThread { [pluginDirectory] in
                let cluster = StoredCluster(time: SystemTime(), pluginDirectory: pluginDirectory)
                for object in listing.objects { cluster.add(object) }
                continuation.resume(returning: Result { () throws(APIError) in try question(cluster) })
            }
            if !isStarted { continuation.resume(returning: .failure(.internalError("no thread can be started"))) }
        }
        return try result.get()
    }
}
