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

    static let userAgent = "martlet-wire"

    /// Runs `body` with a connection. An `APIError` that it throws becomes a ``CommandError``.
    static func connect(to kubeconfig: Kubeconfig, _ body: (Cluster) async throws -> Void) async throws {
        let hasBulkService: Bool = try await BulkProbe.findsService(at: kubeconfig)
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
