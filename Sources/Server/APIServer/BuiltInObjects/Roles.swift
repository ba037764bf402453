import APIClient
import APIErrors
import Authorization
import Kubernetes
import Wire

extension BuiltInObject {
    static let simulatedNodesRole: String = "martlet:simulated-nodes"

    /// The roles and bindings of Kubernetes, and those of the simulated nodes.
    ///
    /// - Parameters:
    ///   - optionalAPIs: The parts of the API that are switched on.
    ///   - simulatedNodes: The user that watches for all simulated nodes.
    static func roles(_ optionalAPIs: OptionalAPIs, simulatedNodes user: String) -> [BuiltInObject] {
        (BootstrapPolicy.objects(for: optionalAPIs) + policy(ofSimulatedNodes: user)).map { wanted in
            BuiltInObject(wanted, correction: { BootstrapPolicy.correction(of: $0, to: wanted) })
        }
    }

    /// The permissions of that user, in addition to those of a node.
    private static func policy(ofSimulatedNodes user: String) -> [Message] {
        let name: String = simulatedNodesRole
        let role = RbacV1.ClusterRole {
            $0.metadata.name = name
            $0.rules = [
                RbacV1.PolicyRule {
                    $0.apiGroups = [""]
                    $0.resources = ["pods", "nodes"]
                    $0.verbs = ["get", "list", "watch"]
                },
                RbacV1.PolicyRule {
                    $0.apiGroups = ["", "events.k8s.io"]
                    $0.resources = ["events"]
                    $0.verbs = ["create", "patch", "update"]
                },
            ]
        }
        let binding = RbacV1.ClusterRoleBinding {
            $0.metadata.name = name
            $0.roleRef.apiGroup = "rbac.authorization.k8s.io"
            $0.roleRef.kind = "ClusterRole"
            $0.roleRef.name = name
            $0.subjects = [
                RbacV1.Subject {
                    $0.apiGroup = "rbac.authorization.k8s.io"
                    $0.kind = "User"
                    $0.name = user
                }
            ]
        }
        return [role.tree, binding.tree]
    }
}

extension APIClient {
    /// The leader repeats this, because a member of version 0.5.0 adds the rules again when it starts. Such a member also
    /// adds them when it becomes the leader, so its scheduler can move pods.
    func removeMovesFromSchedulerRole() async throws(APIError) {
        do throws(APIError) {
            let stored = try await get(RbacV1.ClusterRole.self, name: BootstrapPolicy.schedulerRole)
            if let role = BootstrapPolicy.withoutMoves(stored) { _ = try await update(role) }
        } catch  where error.isNotFound || error.isConflict { return }
    }
}
