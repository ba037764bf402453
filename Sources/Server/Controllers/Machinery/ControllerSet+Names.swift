/// Controllers by their name in Kubernetes.
private struct NamedControllers: Sendable {
    let name: String
    /// Its name before v1.27, which is still accepted; empty if it has none.
    let alias: String
    var isOnByDefault = true
    /// Those that do its work. None if its API is off by default and not served.
    let controllers: [any Controller.Type]

    init(_ name: String, alias: String = "", isOnByDefault: Bool = true, _ controllers: any Controller.Type...) {
        (self.name, self.alias, self.isOnByDefault, self.controllers) = (name, alias, isOnByDefault, controllers)
    }
}

extension ControllerSet {
    /// - Source: cmd/kube-controller-manager/names, and the aliases in cmd/kube-controller-manager/app.
    private static let named = [
        NamedControllers(
            "serviceaccount-token-controller", alias: "serviceaccount-token", ServiceAccountTokenController.self),
        NamedControllers("endpoints-controller", alias: "endpoint", EndpointsController.self),
        NamedControllers("endpointslice-controller", alias: "endpointslice", EndpointSliceController.self),
        NamedControllers("endpointslice-mirroring-controller", alias: "endpointslicemirroring", EndpointsMirror.self),
        NamedControllers(
            "replicationcontroller-controller", alias: "replicationcontroller", ReplicationControllerController.self),
        NamedControllers("pod-garbage-collector-controller", alias: "podgc", PodCollector.self),
        NamedControllers("resourcequota-controller", alias: "resourcequota", ResourceQuotaController.self),
        NamedControllers("namespace-controller", alias: "namespace", NamespaceController.self),
        NamedControllers("serviceaccount-controller", alias: "serviceaccount", ServiceAccountController.self),
        NamedControllers("garbage-collector-controller", alias: "garbagecollector", GarbageCollector.self),
        NamedControllers("daemonset-controller", alias: "daemonset", DaemonSetController.self),
        NamedControllers("job-controller", alias: "job", JobController.self),
        NamedControllers("deployment-controller", alias: "deployment", DeploymentController.self),
        NamedControllers("replicaset-controller", alias: "replicaset", ReplicaSetController.self),
        NamedControllers(
            "horizontal-pod-autoscaler-controller", alias: "horizontalpodautoscaling",
            HorizontalPodAutoscalerController.self),
        NamedControllers("disruption-controller", alias: "disruption", DisruptionController.self),
        NamedControllers("statefulset-controller", alias: "statefulset", StatefulSetController.self),
        NamedControllers("cronjob-controller", alias: "cronjob", CronJobController.self),
        NamedControllers("certificatesigningrequest-signing-controller", alias: "csrsigning", CertificateSigner.self),
        NamedControllers(
            "certificatesigningrequest-approving-controller", alias: "csrapproving", CertificateApprover.self),
        NamedControllers("certificatesigningrequest-cleaner-controller", alias: "csrcleaner", CertificateCleaner.self),
        NamedControllers("podcertificaterequest-cleaner-controller"),
        NamedControllers("ttl-controller", alias: "ttl", NodeTTLController.self),
        NamedControllers(
            "bootstrap-signer-controller", alias: "bootstrapsigner", isOnByDefault: false, BootstrapSigner.self),
        NamedControllers("token-cleaner-controller", alias: "tokencleaner", isOnByDefault: false, TokenCleaner.self),
        NamedControllers("node-ipam-controller", alias: "nodeipam", NodeNetworkController.self),
        NamedControllers("node-lifecycle-controller", alias: "nodelifecycle", NodeController.self),
        NamedControllers("taint-eviction-controller", TaintEviction.self),
        NamedControllers("device-taint-eviction-controller", DeviceTaintEviction.self),
        NamedControllers(
            "service-lb-controller", alias: "service", LoadBalancerController.self, NodeLoadBalancerController.self),
        NamedControllers("node-route-controller", alias: "route", RouteController.self),
        NamedControllers("cloud-node-controller", alias: "cloud-node", CloudNodeController.self),
        NamedControllers("cloud-node-lifecycle-controller", alias: "cloud-node-lifecycle", CloudNodeLifecycle.self),
        NamedControllers("persistentvolume-binder-controller", alias: "persistentvolume-binder", VolumeBinder.self),
        NamedControllers(
            "persistentvolume-attach-detach-controller", alias: "attachdetach", AttachDetachController.self),
        NamedControllers(
            "persistentvolume-expander-controller", alias: "persistentvolume-expander", VolumeExpander.self),
        NamedControllers(
            "clusterrole-aggregation-controller", alias: "clusterrole-aggregation", ClusterRoleAggregation.self),
        NamedControllers("persistentvolumeclaim-protection-controller", alias: "pvc-protection", ClaimProtection.self),
        NamedControllers("persistentvolume-protection-controller", alias: "pv-protection", VolumeProtection.self),
        NamedControllers("volumeattributesclass-protection-controller", AttributesClassProtection.self),
        NamedControllers("podgroup-protection-controller", PodGroupProtection.self),
        NamedControllers("ttl-after-finished-controller", alias: "ttl-after-finished", TTLAfterFinished.self),
        NamedControllers(
            "root-ca-certificate-publisher-controller", alias: "root-ca-cert-publisher", RootCertificatePublisher.self),
        NamedControllers("kube-apiserver-serving-clustertrustbundle-publisher-controller"),
        NamedControllers("ephemeral-volume-controller", alias: "ephemeral-volume", EphemeralVolumes.self),
        NamedControllers("storageversion-garbage-collector-controller", alias: "storage-version-gc"),
        NamedControllers("resourceclaim-controller", alias: "resource-claim-controller", ResourceClaimController.self),
        NamedControllers("resourcepoolstatusrequest-controller"),
        NamedControllers(
            "legacy-serviceaccount-token-cleaner-controller", alias: "legacy-service-account-token-cleaner",
            LegacyTokenCleaner.self),
        NamedControllers("validatingadmissionpolicy-status-controller", PolicyStatusController.self),
        NamedControllers("service-cidr-controller", ServiceRangeController.self),
        NamedControllers("storage-version-migrator-controller", alias: "svm", StorageMigrationController.self),
        NamedControllers("selinux-warning-controller", isOnByDefault: false, VolumeLabelController.self),
    ]

    /// All controllers.
    public static let all: [any Controller.Type] = named.flatMap { $0.controllers }

    /// The names that `--controllers` accepts. A name has no effect if Martlet does not serve its controller's API.
    package static var choices: [(name: String, alias: String, isOnByDefault: Bool, hasEffect: Bool)] {
        named.map { ($0.name, $0.alias, $0.isOnByDefault, !$0.controllers.isEmpty) }
    }

    /// Returns the names of the controllers to run.
    ///
    /// - Parameter choice: As kube-controller-manager takes it: `*` for those that are on by default, `job-controller`,
    ///   `-job-controller`. The first word about a controller counts.
    public static func names(_ choice: [String]) throws(UnknownController) -> [String] {
        var choice = choice
        for index in choice.indices where choice[index] != "*" {
            let isLeftOut = choice[index].hasPrefix("-")
            let given = isLeftOut ? String(choice[index].dropFirst()) : choice[index]
            guard !given.isEmpty, let entry = named.first(where: { $0.name == given || $0.alias == given }) else {
                throw UnknownController(name: given)
            }
            choice[index] = (isLeftOut ? "-" : "") + entry.name
        }
        return named.filter { entry in
            let word = choice.first { $0 == entry.name || $0 == "-\(entry.name)" }
            return word.map { $0 == entry.name } ?? (entry.isOnByDefault && choice.contains("*"))
        }.flatMap { $0.controllers.map { $0.name } }
    }
}

/// A name that no controller has.
public struct UnknownController: Error, CustomStringConvertible {
    let name: String

    public var description: String { "\"\(name)\" is not in the list of known controllers" }
}
