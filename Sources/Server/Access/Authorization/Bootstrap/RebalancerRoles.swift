public import Kubernetes
import Wire

extension BootstrapPolicy {
    /// The user that moves pods for the SchedulingPolicy. It creates pods only as dry runs. Some clusters let only
    /// those change a pod's owner who may delete it.
    static let rebalancerRoles = """
        clusterrole system:scheduling.martlet.dev:rebalancer
          create,delete,get,list,patch core: pods
          create core: pods/eviction
          get,patch core: nodes
          get core: replicationcontrollers
          get apps: replicasets,statefulsets
        bind system:scheduling.martlet.dev:rebalancer to User:system:martlet-rebalancer
        """

    /// The scheduler's permissions in addition to Kubernetes' roles. Up to version 0.5.0, they included moving pods.
    public static let schedulerRole: String = "system:scheduling.martlet.dev:scheduler"

    /// Returns the stored ``schedulerRole`` without the rules for moves. Nil if it has none, or if an annotation disables
    /// corrections.
    public static func withoutMoves(_ stored: RbacV1.ClusterRole) -> RbacV1.ClusterRole? {
        var reader = PolicyTextReader()
        reader.read(
            """
            clusterrole moves
              create core: pods/eviction
              create,patch core: pods
              patch core: nodes
              read autoscaling: horizontalpodautoscalers
            """)
        let moves: [PolicyRule] = reader.clusterRoles.flatMap(\.rules).map(PolicyRule.init)
        var role: RbacV1.ClusterRole = stored
        role.rules = stored.rules.filter { !RuleCover.covers(moves, PolicyRule($0)) }
        return role.rules.count < stored.rules.count && stored.metadata.annotations[autoUpdate] != "false" ? role : nil
    }
}
