import APIClient
import APIErrors
import KubeClient
import Kubernetes
import Timeouts
import Wire

extension RESTClient<ClusterConnection> {
    /// Calls `body` with a new client, and closes it.
    package static func using<Answer: Sendable>(
        _ config: Kubeconfig, timeout: Duration, _ body: @escaping @Sendable (HTTPAPIClient) async throws -> Answer
    ) async throws -> Answer {
        let client = try HTTPAPIClient(config, userAgent: "martlet-setup")
        let result: Result<Answer, any Error>? = await within(timeout) {
            do { return .success(try await body(client)) } catch { return .failure(error) }
        }
        await client.shutdown()
        guard let result else { throw APIError.noResponse("no response within \(timeout)") }
        return try result.get()
    }

    /// The IPv4 addresses of the API servers that are up on this port.
    package func serverAddresses(port: Int) async throws(APIError) -> [String] {
        let slices = try await list(
            DiscoveryV1.EndpointSlice.self, namespace: "default",
            Selection(labels: "kubernetes.io/service-name=kubernetes"))
        let addresses: [String] = slices.filter { $0.ports.contains { $0.port == port } }.flatMap(\.endpoints).flatMap(
            \.addresses)
        return Set(addresses.filter { IPAddress($0)?.isIPv6 == false }).sorted()
    }
}
