import APIClient
import Kubernetes
import Wire

/// Finds the nodes that a scale-down can free, while the SchedulingPolicy applies rebalancing.
final class NodeFreeing: Sendable {
    /// The replicas of a set on one node.
    struct Host: Equatable {
        var name: String
        var zone: String?
        var replicas: Int
        /// Whether no other pod keeps the node in use.
        var hasOnlyReplicas: Bool
    }

    private let pods: Informer
    private let nodes: Informer

    init(_ informers: InformerSet) {
        pods = informers.informer(CoreV1.Pod.messageType, .node)
        nodes = informers.informer(CoreV1.Node.messageType)
    }

    /// The nodes whose replicas are best deleted first.
    ///
    /// - Parameter replicas: All active pods of a set.
    func nodesToFree(_ replicas: [CoreV1.Pod], wanted: Int) -> Set<String> {
        let byNode = Dictionary(grouping: replicas.filter { !$0.spec.nodeName.isEmpty }, by: \.spec.nodeName)
        let hosts: [Host] = byNode.map { name, replicas in
            let tenants: Int = pods.views(CoreV1.Pod.self, .node, name).count(where: \.keepsNodeInUse)
            let zone: String? = nodes.view(CoreV1.Node.self, ObjectKey(name: name))?.metadata.label(
                "topology.kubernetes.io/zone")
            let own: Int = replicas.count(where: \.keepsNodeInUse)
            return Host(name: name, zone: zone, replicas: replicas.count, hasOnlyReplicas: tenants <= own)
        }
        return Self.nodesToFree(hosts, wanted: wanted)
    }

    /// Chooses as many nodes as possible whose replicas are all surplus. Several remaining replicas stay on several
    /// nodes, and in several zones if they were.
    static func nodesToFree(_ hosts: [Host], wanted: Int) -> Set<String> {
        var surplus: Int = hosts.reduce(-wanted) { $0 + $1.replicas }
        var hostsByZone: [String?: Int] = Dictionary(hosts.map { ($0.zone, 1) }, uniquingKeysWith: +)
        var chosen: Set<String> = []
        for host in hosts.filter(\.hasOnlyReplicas).sorted(by: { ($0.replicas, $0.name) < ($1.replicas, $1.name) }) {
            let isLastInZone: Bool = hostsByZone[host.zone] == 1
            let losesRedundancy: Bool = hosts.count - chosen.count <= 2 || isLastInZone && hostsByZone.count == 2
            guard host.replicas <= surplus, wanted < 2 || !losesRedundancy else { continue }
            surplus -= host.replicas
            hostsByZone[host.zone] = isLastInZone ? nil : hostsByZone[host.zone, default: 1] - 1
            chosen.insert(host.name)
        }
        return chosen
    }
}

extension CoreV1.Pod {
    var keepsNodeInUse: Bool {
        let tenancy = NodeTenancy(
            controllerKind: metadata.controllerReference?.kind,
            annotations: metadata.annotations)
        return isActive && tenancy.keepsNodeInUse
    }
}
