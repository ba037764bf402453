import Posix
import SetupNetwork

/// What earlier runs of `martlet setup` have recorded, one file for each fact.
struct SetupRecords {
    var pods: String?
    var services: String?
    /// False if another controller has given Services their addresses.
    var hasLoadBalancers: Bool = false
    /// Whether a cluster's data exists.
    var hasData: Bool = false
    /// Whether the machine may have routes to pods.
    var hasNode: Bool = false
    /// Whether the node has got its pod CIDR.
    var isJoined: Bool = false
    /// From `--node-ip`.
    var nodeAddress: String?
}

extension SetupRecords {
    init(state: String, dataDirectory: String) throws(FileError) {
        pods = try Files.lines(of: "\(state)/kept/cluster-cidr").first
        services = try Files.lines(of: "\(state)/kept/service-cluster-ip-range").first
        hasLoadBalancers = try Files.lines(of: "\(state)/kept/node-load-balancers") == ["true"]
        nodeAddress = try Files.lines(of: "\(state)/changes/node-ip").first
        hasData = Files.exists("\(dataDirectory)/admin.kubeconfig")
        hasNode = ["joined", "nodes"].contains { Files.exists("\(state)/changes/\($0)") }
        isJoined = Files.exists("\(state)/changes/joined")
    }
}
