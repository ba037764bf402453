extension FirewallTable {
    private static let hostPortPrefix: String = "CNI-HOSTPORT-"
    /// Those of setup, the kubelet and kube-proxy. A user's chain may start with `KUBE-` too.
    private static let clusterChains: Set<String> = [
        "MARTLET-FORWARD", "MARTLET-INPUT", "MARTLET-MASQUERADE", "KUBE-EXTERNAL-SERVICES", "KUBE-FIREWALL",
        "KUBE-FORWARD", "KUBE-IPTABLES-HINT", "KUBE-IPVS-FILTER", "KUBE-IPVS-OUT-FILTER", "KUBE-KUBELET-CANARY",
        "KUBE-LOAD-BALANCER", "KUBE-MARK-MASQ", "KUBE-NODE-PORT", "KUBE-NODEPORTS", "KUBE-POSTROUTING",
        "KUBE-PROXY-CANARY", "KUBE-PROXY-FIREWALL", "KUBE-SERVICES", "KUBE-SOURCE-RANGES-FIREWALL",
    ]
    /// kube-proxy appends a hash to these.
    private static let servicePrefixes: Set<String> = ["KUBE-EXT-", "KUBE-FW-", "KUBE-SEP-", "KUBE-SVC-", "KUBE-SVL-"]
    private static let hashLength: Int = 16

    private static func isOfCluster(_ chain: String) -> Bool {
        clusterChains.contains(chain) || servicePrefixes.contains(String(chain.dropLast(hashLength)))
    }

    static func mayBeOfCluster(_ chain: String) -> Bool { isOfCluster(chain) || chain.hasPrefix(hostPortPrefix) }

    /// The changes that remove the chains of the kubelet, kube-proxy and the pod network, and the jumps to them.
    var removal: [String] {
        let rules: [Rule] = chainNames.flatMap { self[$0] }
        var own: Set<String> = Set(chainNames.filter(Self.isOfCluster))
        own.formUnion(rules.filter(\.isOfPod).compactMap(\.target))
        // Podman shares these chains. The plugin creates them again for its next host port.
        if self["CNI-HOSTPORT-DNAT"].allSatisfy(\.isOfPod) {
            own.formUnion(chainNames.filter { $0.hasPrefix(Self.hostPortPrefix) })
        }
        let jumps: [Rule] = rules.filter { !own.contains($0.chain) && own.contains($0.target ?? "") }
        let deletions: [String] = jumps.map { "-D \($0.chain) \($0.text)" }
        return deletions + ["-F", "-X"].flatMap { verb in own.sorted().map { "\(verb) \($0)" } }
    }
}
