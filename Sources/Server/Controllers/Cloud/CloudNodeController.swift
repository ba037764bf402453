import APIClient
import APIErrors
import Kubernetes
import Wire

/// Gives new nodes their provider ID and the labels of their zone, and then removes the taint that kubelets set with
/// `--cloud-provider=external`.
public struct CloudNodeController: Controller {
    public static let name = "cloud-node-controller"
    public static let account = NodeController.name
    static let taint = "node.cloudprovider.kubernetes.io/uninitialized"

    private let context: ControllerContext
    private let loop: ObjectLoop<CoreV1.Node>

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ObjectLoop(context, where: \.awaitsCloud)
    }

    public func run() async {
        guard let cloud = context.settings.cloud else { return }
        await loop.run { node throws(APIError) in
            guard node.awaitsCloud else { return Decision() }
            let instance: CloudInstance?
            do throws(CloudError) { instance = try await cloud.instance(of: node) } catch {
                throw .noResponse("failed to get instance metadata: \(error.message)")
            }
            return Decision(writes: instance.map { [Self.write(node, $0)] } ?? [])
        }
    }

    static func write(_ node: CoreV1.Node, _ instance: CloudInstance) -> Write {
        var known = node
        if known.spec.providerID.isEmpty, !instance.providerID.isEmpty { known.spec.providerID = instance.providerID }
        known.metadata.labels[TopologyLabel.zone] = instance.zone
        known.metadata.labels[TopologyLabel.region] = instance.region
        known.spec.taints.removeAll { $0.key == taint }
        let note = EventNote(
            .normal, about: CoreV1.ObjectReference(to: node.tree), "Synced", "Node synced successfully")
        return .update(known.tree, [note])
    }
}

extension CoreV1.Node {
    var awaitsCloud: Bool {
        if metadata.isBeingDeleted { return false }
        if spec.taints.contains(where: { $0.key == CloudNodeController.taint }) { return true }
        guard spec.providerID.isEmpty else { return false }
        return isSimulated || metadata.label(TopologyLabel.zone) == nil || metadata.label(TopologyLabel.region) == nil
    }
}
