public import Kubernetes
import Wire

extension BootstrapPolicy {
    /// The user that moves pods for the SchedulingPolicy. It creates pods only as dry runs, which need the same permission.
    static let rebalancerRoles = """
        clusterrole system:scheduling.martlet.dev:rebalancer
          create,delete,patch,read core: pods
          create core: pods/eviction
          patch,read core: nodes
          read core: namespaces,persistentvolumeclaims,persistentvolumes,replicationcontrollers,resourcequotas,services
          read apps: deployments,replicasets,statefulsets
          read autoscaling: horizontalpodautoscalers
          read discovery.k8s.io: endpointslices
          read policy: poddisruptionbudgets
          read storage.k8s.io: csidrivers,csinodes,csistoragecapacities,storageclasses,volumeattachments
          read resource.k8s.io: deviceclasses,resourceclaims,resourceslices
          list metrics.k8s.io: nodes,pods
          read scheduling.martlet.dev: schedulingpolicies
          patch,update scheduling.martlet.dev: schedulingpolicies/status
          events
        bind system:scheduling.martlet.dev:rebalancer to User:system:martlet-rebalancer
        """

    /// The scheduler's permissions in addition to Kubernetes' roles. Up to version 0.5.0, they included moving pods.
    public static let schedulerRole: String = "system:scheduling.martlet.dev:scheduler"

    /// Returns the stored ``schedulerRole`` without the rules for moves. Nil if it has none, or if an annotation disables
    /// corrections.
    public static func withoutMoves(_ stored: RbacV1.ClusterRole) -> RbacV1.ClusterRole? {
        var reader = PolicyTextReader()
        reader.read("clusterrole moves\n  create core: pods/eviction\n  create,patch core: pods\n  patch core: nodes")
        let moves: [PolicyRule] = reader.clusterRoles.flatMap(\.rules).map(PolicyRule.init)
        var role: RbacV1.ClusterRole = stored
        role.rules = stored.rules.filter { !RuleCover.covers(moves, PolicyRule($0)) }
        return role.rules.count < stored.rules.count && stored.metadata.annotations[autoUpdate] != "false" ? role : nil
    }
}
