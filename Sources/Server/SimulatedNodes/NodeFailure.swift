import Kubernetes
import Wire

/// A failure that a node's annotations ask for. It lasts until the annotation is removed.
enum NodeFailure: Sendable {
    /// The node reports that it and its pods are not ready.
    case notReady
    /// The node writes nothing, as if it had lost its network.
    case unreachable

    init?(_ node: CoreV1.Node) {
        if node.metadata.annotation("simulated.martlet.dev/unreachable") == "true" {
            self = .unreachable
        } else if node.metadata.annotation("simulated.martlet.dev/ready") == "false" {
            self = .notReady
        } else {
            return nil
        }
    }
}
