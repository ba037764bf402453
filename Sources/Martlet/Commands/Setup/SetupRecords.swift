import Posix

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
}

extension SetupRecords {
    init(state: String, dataDirectory: String) throws(FileError) {
        pods = try Self.lines(of: "\(state)/kept/cluster-cidr").first
        services = try Self.lines(of: "\(state)/kept/service-cluster-ip-range").first
        hasLoadBalancers = try Self.lines(of: "\(state)/kept/node-load-balancers") == ["true"]
        hasData = Files.exists("\(dataDirectory)/admin.kubeconfig")
        hasNode = ["joined", "nodes"].contains { Files.exists("\(state)/changes/\($0)") }
        isJoined = Files.exists("\(state)/changes/joined")
    }

    /// Returns none if the file does not exist.
    static func lines(of path: String) throws(FileError) -> [String] {
        guard Files.exists(path) else { return [] }
        return String(decoding: try Files.read(path), as: UTF8.self).split(separator: "\n").map(String.init)
    }

    /// Writes the file only if its lines change.
    static func write(_ lines: [String], to path: String) throws(FileError) {
        guard try Self.lines(of: path) != lines else { return }
        try Files.write(Array(lines.map { $0 + "\n" }.joined().utf8), to: path)
    }
}
