import APIClient
import APIErrors
import CommandSupport
import KubeClient
import Transport
import Wire

/// The connection to an API server, which is Martlet's or any other.
struct Cluster: Sendable {
    let kubeconfig: Kubeconfig
    let hasBulkService: Bool
    let client: HTTPAPIClient
    let discovered: DiscoveredResources = DiscoveredResources()

    static let userAgent = "martlet-wire"

    /// Runs `body` with a connection. An `APIError` that it throws becomes a ``CommandError``.
    ///
    /// - Parameter usesBulkService: False for one request per object, whatever the server has.
    static func connect(to kubeconfig: Kubeconfig, usesBulkService: Bool = true, _ body: (Cluster) async throws -> Void)
        async throws
    {
        let hasBulkService: Bool = usesBulkService ? try await BulkProbe.findsService(at: kubeconfig) : false
        let client: HTTPAPIClient
        do { client = try HTTPAPIClient(ofCommandWith: kubeconfig, userAgent: userAgent) } catch {
            throw CommandError(.usage, "--kubeconfig: \(error)")
        }
        do {
            try await body(Cluster(kubeconfig: kubeconfig, hasBulkService: hasBulkService, client: client))
        } catch {
            await client.shutdown()
            guard let error = error as? APIError else { throw error }
            throw CommandError(.unavailable, "\(kubeconfig.authority): \(error.message)")
        }
        await client.shutdown()
    }

    /// Returns the results of requests in the order of their items.
    static func concurrently<Item: Sendable, Output: Sendable>(
        _ items: [Item], _ request: @escaping @Sendable (Item) async throws -> Output
    ) async throws -> [Output] {
        try await withThrowingTaskGroup(of: (Int, Output).self) { group in
            var done: [(Int, Output)] = []
            for (index, item) in items.enumerated() {
                if index >= concurrentRequestsMax, let one = try await group.next() { done.append(one) }
                group.addTask { (index, try await request(item)) }
            }
            while let one = try await group.next() { done.append(one) }
            return done.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }

    func object(at target: String) async throws -> ValueMap {
        guard case .map(let object) = try await client.read(target) else { throw unreadable(target) }
        return object
    }

    func unreadable(_ what: String) -> CommandError {
        CommandError(.unavailable, "\(kubeconfig.authority): the response for \(what) is not what an API server sends")
    }
}

extension [UInt8] {
    /// Nil if the bytes are not a JSON object.
    var jsonObject: ValueMap? {
        do { return try Value(json: self).asMap } catch { return nil }
    }
}
