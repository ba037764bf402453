import API
import APIClient
import Authentication
import Authorization
import Foundation
import InProcess
import Kubernetes
import Registry
import Store
import Synchronization
import Wire

/// An API server without sockets and with its own store, which defaults and validates written objects.
final class RealAPI: Sendable {
    let server: APIServer
    let store: Store
    private let directory: URL

    init(optionalAPIs: OptionalAPIs = OptionalAPIs()) throws {
        directory = FileManager.default.temporaryDirectory
            .appendingPathComponent("martlet-built-in-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        var options = StoreOptions()
        options.merge = Registry.merged
        store = try Store.open(directory: directory.path, options: options)
        let registry = try Registry(
            store: store,
            environment: Registry.Environment(
                now: { Timestamp(seconds: 1_700_000_000) }, makeUID: { UUID().uuidString },
                random: { 1 }, isTimeZone: { _ in true }),
            serviceRange: .standard, authorizer: Authorizer(),
            tokens: TokenRequests(issuer: "tests", audiences: ["tests"]) { _ in "a.b.c" }, optionalAPIs: optionalAPIs)
        server = APIServer(
            authenticator: Authenticator(),
            nonResourceEndpoints: NonResourceEndpoints(jsonWebKeys: "{}", issuer: "tests") {
                Timestamp(seconds: 0)
            },
            registry: registry,
            metrics: Metrics { Metrics.ProcessUsage(cpuSeconds: 0, residentBytes: 0) })
    }

    /// Acts as the server itself.
    var client: InProcessClient { InProcessClient(server: server, as: .system) }

    deinit {
        server.stop()
        store.close()
        try? FileManager.default.removeItem(at: directory)
    }
}
