import APIErrors
import Kubernetes
import Registry
import Wire

/// Where the kubelet of a node is reached.
enum Kubelet: Equatable {
    case server(host: String, port: Int)
    /// The node is simulated: it runs nothing, and has no kubelet.
    case simulated

    /// kubelet's `--port`, for nodes that do not report one.
    private static let portDefault = 10250

    /// - Parameter types: The types of addresses, the preferred one first.
    /// - Throws: 500 if the node has no address of these types.
    init(of node: CoreV1.Node, preferring types: [String]) throws(APIError) {
        if node.isSimulated {
            self = .simulated
            return
        }
        let addresses = node.status.addresses
        let found = types.lazy.compactMap { type in addresses.first { $0.type == type }?.address }.first
        guard let found else {
            let known = addresses.map { "{\($0.type) \($0.address)}" }.joined(separator: " ")
            throw .failure("no preferred addresses found; known addresses: [\(known)]")
        }
        let port = node.status.daemonEndpoints.kubeletEndpoint.port
        self = .server(host: found, port: port > 0 ? port : Self.portDefault)
    }
}

/// Refuses addresses at which a client could reach what only this machine may reach.
///
/// - Throws: 400.
func checkIsProxyable(_ address: String) throws(APIError) {
    guard IPAddress(address)?.isGlobalUnicast == true else { throw .badRequest("address not allowed") }
}
