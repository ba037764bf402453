import APIClient
import APIErrors
import Kubernetes
import Synchronization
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

    private static let policyName = "default"

    private let policies: Reflector
    private let pods: Informer
    private let nodes: Informer
    private let isWanted = Atomic<Bool>(false)

    init(_ informers: InformerSet) {
        policies = informers.reflector(ResourceAddress(MartletSchedulingV1.SchedulingPolicy.messageType))
        pods = informers.informer(CoreV1.Pod.messageType, .node)
        nodes = informers.informer(CoreV1.Node.messageType)
    }

    /// Follows the policy until the task is cancelled. Other API servers than Martlet's may not have it.
    func run() async {
        await policies.runOrReportEmpty { [self] effect throws(APIError) in
            switch effect {
            case .page(let policies, let isFirst, _):
                if isFirst { isWanted.store(false, ordering: .relaxed) }
                for policy in policies { try follow(policy, exists: true) }
            case .put(let policy): try follow(policy, exists: true)
            case .remove(let policy): try follow(policy, exists: false)
            case .advance: break
            }
        }
    }

    private func follow(_ object: StoredObject, exists: Bool) throws(APIError) {
        guard let policy = MartletSchedulingV1.SchedulingPolicy(try object.tree()),
            policy.metadata.name == Self.policyName
        else { return }
        isWanted.store(exists && policy.spec.rebalance?.mode == "Apply", ordering: .relaxed)
    }

    /// The nodes whose replicas are best deleted first; none while rebalancing is off.
    ///
    /// - Parameter replicas: All active pods of a set.
    func nodesToFree(_ replicas: @autoclosure () -> [CoreV1.Pod], wanted: Int) -> Set<String> {
        guard isWanted.load(ordering: .relaxed) else { return [] }
        let byNode = Dictionary(grouping: replicas().filter { !$0.spec.nodeName.isEmpty }, by: \.spec.nodeName)
        let hosts: [Host] = byNode.map { name, replicas in
            let tenants: Int = pods.views(CoreV1.Pod.self, .node, name).count(where: \.keepsNodeInUse)
            let zone: String? = nodes.view(CoreV1.Node.self, ObjectKey(name: name))?.metadata.label(
                "topology.kubernetes.io/zone")
            return Host(name: name, zone: zone, replicas: replicas.count, hasOnlyReplicas: tenants <= replicas.count)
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
    /// Static pods and those of DaemonSets end with their node.
    fileprivate var keepsNodeInUse: Bool {
        isActive && !["DaemonSet", "Node"].contains(metadata.controllerReference?.kind ?? "")
    }
}
