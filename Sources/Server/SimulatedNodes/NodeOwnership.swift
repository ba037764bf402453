public import APIClient
public import Kubernetes
public import Logging
import Synchronization
import Wire

/// Tells the Nodes that a process may simulate from real ones.
///
/// A node can rewrite its own Node, so a Node that has been real stays real until it is deleted.
public final class NodeOwnership: Sendable {
    private struct State {
        /// The UIDs of the real Nodes.
        var real: Set<String> = []
        /// Whether the cluster has had a Node that did not claim to be simulated.
        var isMixed = false
        var isListed = false
        var clusterCount = 0
    }

    private let state = Mutex(State())

    public init() {}

    /// Whether a server runs the pods of a node, or takes turns in that with other members.
    ///
    /// A created node counts only in a cluster where every node is simulated, so that no annotation makes a difference.
    ///
    /// - Parameter count: The number of nodes that the server's flags ask for.
    public func simulatesPods(on node: CoreV1.Node, count: Int, namePrefix: String) -> Bool {
        guard isRegistered(node) else { return state.withLock { $0.isListed && !$0.isMixed } && mayAdopt(node) }
        let name: String = node.metadata.name
        guard let number = Int(name.dropFirst(namePrefix.count)), name == "\(namePrefix)\(number)" else { return false }
        return number > 0 && number <= max(count, state.withLock { $0.clusterCount })
    }

    /// Watches the Nodes for a member of a cluster, whichever member runs them, until the task is cancelled.
    public func follow(_ count: ClusterNodeCount, client: any APIClient, time: any TimeSource, logger: Logger) async {
        let nodes = Informer(CoreV1.Node.messageType, client: client, time: time, logger: logger)
        nodes.onChange { [self] in notice($0) }
        await withDiscardingTaskGroup { group in
            group.addTask { await nodes.run() }
            await nodes.waitUntilSynced()
            if nodes.isSynced { completeList() }
            await count.follow { [self] number in state.withLock { $0.clusterCount = number } }
        }
    }

    /// Returns whether the cluster has got its first real node.
    @discardableResult
    func notice(_ change: ObjectChange) -> Bool {
        let old: String? = change.old?.objectMeta.uid
        let new: CoreV1.Node? = change.new.flatMap { CoreV1.Node($0) }
        return state.withLock { state in
            if let old, old != new?.metadata.uid { state.real.remove(old) }
            guard let new else { return false }
            let isReal: Bool = new.hasRealKubelet
            // The taint outlasts a restart of the process, and no node can remove it.
            if isReal || !new.claimsSimulation || new.hasSimulationTaint { state.isMixed = true }
            return isReal && state.real.insert(new.metadata.uid).inserted && state.real.count == 1
        }
    }

    /// Call when all Nodes have been noticed.
    func completeList() { state.withLock { $0.isListed = true } }

    var hasRealNodes: Bool { state.withLock { !$0.real.isEmpty } }

    /// Whether a simulated node has registered the Node.
    func isRegistered(_ node: CoreV1.Node) -> Bool { node.hasSimulatedProviderID && !isReal(node) }

    /// Whether a client has created the Node for a server to simulate.
    func mayAdopt(_ node: CoreV1.Node) -> Bool {
        let own: Bool? = node.metadata.annotation(CoreV1.Node.simulatedAnnotation).map { $0 == "true" }
        return (own ?? node.isForKWOK) && !node.hasSimulatedProviderID && !isReal(node)
    }

    func isReal(_ node: CoreV1.Node) -> Bool {
        node.hasRealKubelet || state.withLock { $0.real.contains(node.metadata.uid) }
    }
}

extension CoreV1.Node {
    /// Begins the provider IDs, runtime versions and container IDs of simulated nodes.
    static let simulatedScheme: String = "simulated://"

    /// Keeps ordinary pods off the simulated nodes of a cluster with real ones.
    static let simulationTaint = CoreV1.Taint {
        $0.key = CoreV1.Node.simulatedAnnotation
        $0.value = "true"
        $0.effect = "NoSchedule"
    }

    var hasSimulationTaint: Bool {
        spec.taints.contains { $0.key == Self.simulationTaint.key && $0.effect == Self.simulationTaint.effect }
    }

    /// A kubelet reports its version, and its container runtime as `NAME://VERSION`. The manifest of a simulated node
    /// may have a version too.
    fileprivate var hasRealKubelet: Bool {
        let runtime: String = status.nodeInfo.containerRuntimeVersion
        if runtime.contains("://") { return !runtime.hasPrefix(Self.simulatedScheme) }
        let version: String = status.nodeInfo.kubeletVersion
        return !version.isEmpty && !version.hasSuffix(NodeTemplate.versionSuffix) && !claimsSimulation
    }

    fileprivate var hasSimulatedProviderID: Bool { spec.providerID == Self.simulatedScheme + metadata.name }
    fileprivate var isForKWOK: Bool { metadata.annotation("kwok.x-k8s.io/node") == "fake" }
    fileprivate var claimsSimulation: Bool { isSimulated || isForKWOK }
}
