import Forwarding
import KubeClient
import Posix
import Transport
import Wire

/// Reads an EgressSelectorConfiguration.
///
/// - Source: pkg/server/egressselector/config.go of k8s.io/apiserver.
enum EgressFile {
    /// Returns the proxy of the selection `cluster`; nil for direct connections.
    static func clusterProxy(in document: Value) throws -> (any TunnelProxy)? {
        let file = try ConfigurationMap(
            file: document, kind: "EgressSelectorConfiguration", group: "apiserver.k8s.io",
            versions: ["v1beta1", "v1alpha1"], fields: ["egressSelections"])
        var names: Set<String> = []
        var found: (any TunnelProxy)?
        for selection in try file.maps("egressSelections", fields: ["name", "connection"]) {
            let written: String = try selection.text("name")?.lowercased() ?? ""
            let name: String = written == "master" ? "controlplane" : written
            guard ["cluster", "controlplane", "etcd"].contains(name) else {
                throw selection.problem("name", "must be cluster, controlplane or etcd")
            }
            guard names.insert(name).inserted else { throw selection.problem("name", "\(name) appears twice") }
            guard let connection = try selection.map("connection", fields: ["proxyProtocol", "transport"]) else {
                throw selection.problem("connection", "is required")
            }
            guard let proxy = try proxy(of: connection) else { continue }
            guard name == "cluster" else {
                throw connection.problem("proxyProtocol", "must be Direct for \(name): only cluster can have a proxy")
            }
            found = proxy
        }
        return found
    }

    private static func proxy(of connection: ConfigurationMap) throws -> (any TunnelProxy)? {
        let transport: ConfigurationMap? = try connection.map("transport", fields: ["tcp", "uds"])
        let tcp: ConfigurationMap? = try transport?.map("tcp", fields: ["url", "tlsConfig"])
        let socket: String? = try transport?.map("uds", fields: ["udsName"]).map { try required("udsName", in: $0) }
        switch (try connection.text("proxyProtocol"), tcp, socket) {
        case ("Direct", nil, nil): return nil
        case ("Direct", _, _): throw connection.problem("transport", "must be left out for Direct")
        case ("GRPC", nil, let socket?): return KonnectivityProxy(socketPath: socket)
        case ("GRPC", _, _): throw connection.problem("transport", "must have uds, and no tcp, for GRPC")
        case ("HTTPConnect", let tcp?, nil): return try ConnectProxy(configuration(of: tcp))
        case ("HTTPConnect", nil, let socket?):
            var configuration = HTTPClientConfiguration(host: "localhost", port: 0, tls: nil)
            configuration.socketPath = socket
            return try ConnectProxy(configuration)
        case ("HTTPConnect", _, _): throw connection.problem("transport", "must have either tcp or uds")
        default: throw connection.problem("proxyProtocol", "must be Direct, HTTPConnect or GRPC")
        }
    }

    private static func configuration(of tcp: ConfigurationMap) throws -> HTTPClientConfiguration {
        let text: String = try required("url", in: tcp)
        let url: ServerURL
        do { url = try ServerURL(text) } catch { throw tcp.problem("url", "must have the form https://HOST:PORT") }
        let files: ConfigurationMap? = try tcp.map(
            "tlsConfig", fields: ["caBundle", "clientCert", "clientKey", "tlsServerName"])
        guard url.isSecure == (files != nil) else {
            throw tcp.problem("tlsConfig", url.isSecure ? "is required for https" : "must be left out for http")
        }
        let tls: ClientTLSConfiguration? = try files.map { files in
            let authorities: String = try files.text("caBundle") ?? ""
            return ClientTLSConfiguration(
                serverCAsPEM: authorities.isEmpty ? [] : try Files.read(authorities),
                certificateChainPEM: try Files.read(required("clientCert", in: files)),
                privateKeyPEM: try Files.read(required("clientKey", in: files)),
                serverName: try files.text("tlsServerName").flatMap { $0.isEmpty ? nil : $0 })
        }
        return HTTPClientConfiguration(host: url.host, port: url.port, tls: tls)
    }

    private static func required(_ field: String, in map: ConfigurationMap) throws(ConfigurationError) -> String {
        guard let text = try map.text(field), !text.isEmpty else { throw map.problem(field, "is required") }
        return text
    }
}
