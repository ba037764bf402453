import APIClient
import APIErrors
import Kubernetes
import Wire

/// Deletes nodes whose machines the cloud no longer has, and keeps new pods away from machines that are shut down.
public struct CloudNodeLifecycle: Controller {
    public static let name = "cloud-node-lifecycle-controller"
    public static let account = NodeController.name
    static let taint = "node.cloudprovider.kubernetes.io/shutdown"
    /// Interval between questions to the cloud about a node that is not ready.
    private static let period = Duration.seconds(5)

    private let context: ControllerContext
    private let loop: ObjectLoop<CoreV1.Node>

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ObjectLoop(context) { !$0.isReady || $0.isMarkedShutDown }
    }

    public func run() async {
        guard let cloud = context.settings.cloud else { return }
        await loop.run { node throws(APIError) in
            if node.isReady { return Decision(writes: Self.writes(node, nil)) }
            do throws(CloudError) {
                return Decision(
                    writes: Self.writes(node, try await cloud.instance(of: node)), requeueAfter: Self.period)
            } catch {
                throw .noResponse("error checking if node \(node.metadata.name) exists: \(error.message)")
            }
        }
    }

    /// - Parameter instance: What the cloud knows of the machine. Nobody asks it about nodes that are ready.
    static func writes(_ node: CoreV1.Node, _ instance: CloudInstance?) -> [Write] {
        guard !node.metadata.isBeingDeleted else { return [] }
        var changed = node
        if node.isReady {
            changed.spec.taints.removeAll(where: \.isOfShutdown)
        } else if let instance {
            guard instance.isShutDown, !node.isMarkedShutDown else { return [] }
            changed.spec.taints.append(CoreV1.Taint { ($0.key, $0.effect) = (taint, "NoSchedule") })
        } else {
            let note = EventNote(
                .normal, about: CoreV1.ObjectReference(to: node.tree), "DeletingNode",
                "Deleting node \(node.metadata.name) because it does not exist in the cloud provider")
            return [.announce(note), .delete(node.tree, DeleteOptions())]
        }
        return changed == node ? [] : [.update(changed.tree)]
    }
}

extension CoreV1.Node {
    fileprivate var isMarkedShutDown: Bool { spec.taints.contains(where: \.isOfShutdown) }
}

extension CoreV1.Taint {
    fileprivate var isOfShutdown: Bool { key == CloudNodeLifecycle.taint && effect == "NoSchedule" }
}
