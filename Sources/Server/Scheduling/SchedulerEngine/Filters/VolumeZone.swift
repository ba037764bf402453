/// VolumeZone: the node is in the zone and region that the labels of the pod's volumes name.
extension VolumeDemand {
    private static let oldZone = "failure-domain.beta.kubernetes.io/zone"
    private static let oldRegion = "failure-domain.beta.kubernetes.io/region"
    private static let region = "topology.kubernetes.io/region"
    /// The labels of volumes and nodes that count.
    public static let zoneKeys = [oldZone, oldRegion, NodeDescription.zoneLabel, region]

    func matchesZone(of node: NodeDescription) -> Bool {
        // Nodes of a cluster with one zone need no such labels.
        guard !zones.isEmpty, Self.zoneKeys.contains(where: { node.labels[$0] != nil }) else { return true }
        return zones.allSatisfy { rule in
            let value = node.labels[rule.key] ?? node.labels[Self.today(rule.key)]
            return value.map(rule.values.contains) ?? false
        }
    }

    /// The key that replaced an old one.
    private static func today(_ key: String) -> String {
        switch key {
        case oldZone: NodeDescription.zoneLabel
        case oldRegion: region
        default: key
        }
    }
}
