import Kubernetes
import Wire

extension BuiltInObject {
    /// What lets nodes join with a bootstrap token: the roles and bindings that `kubeadm init` makes, by its names.
    ///
    /// Only the first start creates them, so an administrator can change or delete them.
    static let joinRoles: [BuiltInObject] = {
        let joining = subject("Group", "system:bootstrappers:kubeadm:default-node-token")
        let requests = "system:certificates.k8s.io:certificatesigningrequests"
        return [
            BuiltInObject(
                RbacV1.ClusterRole {
                    $0.metadata.name = "kubeadm:get-nodes"
                    $0.rules = [reading("nodes")]
                }),
            binding("kubeadm:get-nodes", of: "kubeadm:get-nodes", to: joining),
            binding("kubeadm:kubelet-bootstrap", of: "system:node-bootstrapper", to: joining),
            binding("kubeadm:node-autoapprove-bootstrap", of: "\(requests):nodeclient", to: joining),
            binding(
                "kubeadm:node-autoapprove-certificate-rotation", of: "\(requests):selfnodeclient",
                to: subject("Group", "system:nodes")),
        ] + clusterInfoAccess + kubeadmAccess(joining)
    }()

    /// Lets everybody read `cluster-info`, since a new node trusts nobody yet.
    private static let clusterInfoAccess = access(
        to: ClusterInfo.name, in: ClusterInfo.namespace, named: "kubeadm:bootstrap-signer-clusterinfo",
        for: [subject("User", "system:anonymous")])

    /// Lets new nodes read what `kubeadm join` needs to know of the cluster. Nodes read it again for an upgrade.
    private static func kubeadmAccess(_ joining: RbacV1.Subject) -> [BuiltInObject] {
        let namespace = KubeadmConfiguration.namespace
        let all = [joining, subject("Group", "system:nodes")]
        return access(to: "kubeadm-config", in: namespace, named: "kubeadm:nodes-kubeadm-config", for: all)
            + access(to: "kubelet-config", in: namespace, named: "kubeadm:kubelet-config", for: all)
            + access(to: "kube-proxy", in: namespace, named: "kube-proxy", for: [joining])
    }

    /// A role that may read one ConfigMap, and its binding of the same name.
    private static func access(
        to map: String, in namespace: String, named name: String, for subjects: [RbacV1.Subject]
    ) -> [BuiltInObject] {
        [
            BuiltInObject(
                RbacV1.Role {
                    ($0.metadata.namespace, $0.metadata.name) = (namespace, name)
                    $0.rules = [reading("configmaps", named: map)]
                }),
            BuiltInObject(
                RbacV1.RoleBinding {
                    ($0.metadata.namespace, $0.metadata.name) = (namespace, name)
                    $0.roleRef = role("Role", name)
                    $0.subjects = subjects
                }),
        ]
    }

    private static let group = "rbac.authorization.k8s.io"

    private static func reading(_ resource: String, named name: String? = nil) -> RbacV1.PolicyRule {
        RbacV1.PolicyRule {
            ($0.verbs, $0.apiGroups, $0.resources) = (["get"], [""], [resource])
            $0.resourceNames = [name].compactMap { $0 }
        }
    }

    private static func binding(_ name: String, of clusterRole: String, to subject: RbacV1.Subject) -> BuiltInObject {
        BuiltInObject(
            RbacV1.ClusterRoleBinding {
                $0.metadata.name = name
                $0.roleRef = role("ClusterRole", clusterRole)
                $0.subjects = [subject]
            })
    }

    private static func role(_ kind: String, _ name: String) -> RbacV1.RoleRef {
        RbacV1.RoleRef { ($0.apiGroup, $0.kind, $0.name) = (group, kind, name) }
    }

    private static func subject(_ kind: String, _ name: String) -> RbacV1.Subject {
        RbacV1.Subject { ($0.apiGroup, $0.kind, $0.name) = (group, kind, name) }
    }
}
