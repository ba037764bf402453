import Kubernetes
import Wire

extension BuiltInObject {
    /// The namespaces of the system; nodes renew their leases in `kube-node-lease`.
    static let namespaces = ["default", "kube-system", "kube-public", "kube-node-lease"].map { name in
        BuiltInObject(CoreV1.Namespace { $0.metadata.name = name })
    }
}
