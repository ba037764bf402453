import APIClient
import APIErrors
import CommandSupport
import Controllers
import Encodings
import KubeClient
import Kubernetes
import SetupNetwork
import SetupNodes
import Wire

/// Reads the cluster that a machine is to join. The token goes only to a server whose CA has one of the hashes.
struct ClusterDiscovery: Sendable {
    private static let timeout: Duration = .seconds(30)

    let server: ServerURL
    let token: String
    /// `sha256:HEX`
    let hashes: [String]

    func cluster() async throws -> DiscoveredCluster {
        let offered: JoinCommand = try await request(cluster: "insecure-skip-tls-verify: true", Self.joinCommand)
        let pinned: [String] = offered.authorities.filter { hashes.contains($0.hash) }.map(\.pem)
        guard !pinned.isEmpty else {
            throw CommandError(
                "the CA of \(server.authority) has another hash: check the address, and copy the command again")
        }
        // Kubelets have certificates of this CA too, but not for this name.
        let authority: String = Base64.encode(Array(pinned.joined().utf8))
        let trust = "certificate-authority-data: \"\(authority)\", tls-server-name: kubernetes.default.svc"
        let command: JoinCommand = try await request(cluster: trust, Self.joinCommand)
        return try await request(cluster: trust, user: "token: \"\(token)\"") { client in
            let map = try await client.get(CoreV1.ConfigMap.self, namespace: "kube-system", name: "kubeadm-config")
            let networking: Value = try Value(yaml: Array((map.data["ClusterConfiguration"] ?? "").utf8)).field(
                "networking")
            let nodes: [CoreV1.Node] = try await client.list(CoreV1.Node.self)
            return DiscoveredCluster(
                given: server, command: command, pods: networking.text("podSubnet"),
                services: networking.text("serviceSubnet"),
                readyNodes: nodes.filter(\.isReady).map(\.metadata.name),
                realNodes: nodes.compactMap { BalancingNode($0) })
        }
    }

    private static func joinCommand(_ client: HTTPAPIClient) async throws -> JoinCommand {
        try JoinCommand(
            clusterInfo: try await client.get(CoreV1.ConfigMap.self, namespace: "kube-public", name: "cluster-info"))
    }

    private func request<Answer: Sendable>(
        cluster: String, user: String = "", _ body: @escaping @Sendable (HTTPAPIClient) async throws -> Answer
    ) async throws -> Answer {
        let text = """
            current-context: c
            contexts: [{name: c, context: {cluster: c, user: c}}]
            clusters: [{name: c, cluster: {server: "https://\(server.authority)", \(cluster)}}]
            users: [{name: c, user: {\(user)}}]
            """
        do {
            return try await HTTPAPIClient.using(
                try Kubeconfig(yaml: Array(text.utf8), folder: "/"), timeout: Self.timeout, body)
        } catch let error as APIError {
            switch (error.code, user.isEmpty) {
            case (401, false):
                throw CommandError("the token is invalid or has expired: create one with martlet token create")
            case (403, false):
                throw CommandError(
                    "the cluster is not prepared for this command: run martlet setup again on its first machine, or "
                        + "apply share/martlet/setup/nodes.yaml with kubectl")
            case (401, true), (403, true), (404, _):
                throw CommandError("\(server.authority) does not let nodes discover it: \(error.message)")
            default:
                throw CommandError(
                    "\(server.authority) cannot be reached (\(error.message)): check the address, and that its firewall "
                        + "admits this machine to port \(server.port)")
            }
        }
    }
}

/// What a verified cluster has told a machine that is to join it.
struct DiscoveredCluster: Sendable {
    /// The address in the user's command.
    var given: ServerURL
    var command: JoinCommand
    var pods: String?
    var services: String?
    var readyNodes: [String]
    var realNodes: [BalancingNode]

    /// Returns the lines `pods CIDR` and `endpoint HOST:PORT`, or problems.
    ///
    /// - Parameters:
    ///   - ownAuthority: The CAs of the cluster that the machine has joined before, in PEM.
    ///   - addresses: This machine's.
    func plan(node: String, ownAuthority: [UInt8]?, networks: [IPv4Range], addresses: [String]) throws -> [String] {
        var problems: [String] = []
        if let ownAuthority {
            if Set(try JoinCommand.authorities(pem: ownAuthority).map(\.hash)).isDisjoint(
                with: command.authorities.map(\.hash))
            {
                problems.append("this machine is a node of another cluster: run martlet setup --remove first")
            }
        } else {
            if readyNodes.contains(node) {
                problems.append(
                    "the cluster has a node \(node) already: change this machine's host name, or run kubectl delete node \(node)"
                )
            }
            for other in realNodes where other.isReady && other.name != node {
                guard let shared = other.addresses.first(where: { addresses.contains($0) }) else { continue }
                problems.append(
                    "the node \(other.name) has the address \(shared), which this machine has too: run martlet setup "
                        + "--node-ip ADDRESS there, with an address that this machine reaches")
            }
            for (kind, range) in [("pod", pods), ("Service", services)] {
                guard let network = SetupSettings.overlap(of: range, with: networks) else { continue }
                problems.append(
                    "the cluster's \(kind) CIDR overlaps this machine's network \(network): change that network")
            }
        }
        if pods.flatMap({ IPv4Range($0) }) == nil {
            problems.append(
                "the cluster needs --allocate-node-cidrs and one IPv4 --cluster-cidr: set them, or use kubeadm join")
        }
        if command.server.host == SetupSettings.endpoint, command.server.port != given.port {
            problems.append("nodes reach the cluster on port \(command.server.port): pass that port to --join")
        }
        guard problems.isEmpty else { return problems.map { "problem \($0)" } }
        return ["pods \(pods ?? "")", "endpoint \(command.server.authority)"]
    }
}
