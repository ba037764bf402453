extension BootstrapPolicy {
    /// What users and components may do with PodGroups and Workloads, if these are served. Source: Kubernetes v1.36.
    static let podGroupRoles = """
        further system:aggregate-to-view
          read scheduling.k8s.io: workloads,podgroups,podgroups/status
        further system:aggregate-to-edit
          write scheduling.k8s.io: workloads,podgroups
        further system:kube-scheduler
          read scheduling.k8s.io: podgroups
          patch,update scheduling.k8s.io: podgroups/status
        controller podgroup-protection-controller
          read,update scheduling.k8s.io: podgroups
          read core: pods
        """

    /// What the controller of device claims may do in addition, if PodGroups have claims.
    static let podGroupClaimRoles = """
        further system:controller:resource-claim-controller
          read scheduling.k8s.io: podgroups
          patch,update scheduling.k8s.io: podgroups/status
        """

    /// What the controller of Jobs may do in addition, if Jobs have Workloads.
    static let jobWorkloadRoles = """
        further system:controller:job-controller
          create,read scheduling.k8s.io: workloads,podgroups
        """
}
