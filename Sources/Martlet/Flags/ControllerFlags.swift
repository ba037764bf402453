import ArgumentParser
import CommandSupport
import Controllers
import ControlPlane
import Kubernetes
import Wire

/// Flags of `martlet serve` for its controllers. Most have the names of kube-controller-manager's.
struct ControllerFlags: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Controllers to enable: * enables those that are on by default in Kubernetes, foo enables the"
                + " controller named foo, and -foo disables it."))
    var controllers = Self.defaultNames
    @Option(help: "Maximum validity of issued certificates, and the default if a request has no expirationSeconds.")
    var clusterSigningDuration = "8760h"
    @Option(help: "Number of terminated pods above which the oldest are deleted; 0 disables the deletion.")
    var terminatedPodGcThreshold = 12_500
    @Option(help: "Time without a heartbeat after which a node is marked as unreachable.")
    var nodeMonitorGracePeriod = "50s"
    @Option(help: "Time after which a new node that has not reported its status is marked as unreachable.")
    var nodeStartupGracePeriod = "1m"
    @Option(help: "Number of failed nodes per second, in each zone, whose pods are evicted.")
    var nodeEvictionRate = NodeEvictionRates().normal
    @Option(
        help: ArgumentHelp(
            "Eviction rate in unhealthy zones (see --unhealthy-zone-threshold). It is 0 in zones of at most"
                + " --large-cluster-size-threshold nodes."))
    var secondaryNodeEvictionRate = NodeEvictionRates().reduced
    @Option(help: "Number of nodes above which an unhealthy zone uses --secondary-node-eviction-rate.")
    var largeClusterSizeThreshold = NodeEvictionRates().largeZoneThreshold
    @Option(help: "Fraction of a zone's nodes (at least three) that must be NotReady for the zone to be unhealthy.")
    var unhealthyZoneThreshold = NodeEvictionRates().unhealthyThreshold
    @Option(
        help: ArgumentHelp(
            "Whether a volume stays attached to an unhealthy node that has not unmounted it after six minutes."))
    var disableForceDetachOnTimeout: Bool = false
    @Option(help: "Whether claims get new volumes from the provisioners of their storage classes.")
    var enableDynamicProvisioning: Bool = true
    @Option(help: "Whether storage classes of kubernetes.io/host-path get directories of the node, for tests.")
    var enableHostpathProvisioner: Bool = false
    @Option(help: "Maximum number of endpoints in an EndpointSlice.")
    var maxEndpointsPerSlice: Int = ControllerSettings().sliceEndpointsMax
    @Option(help: "Maximum number of addresses of an Endpoints subset that are mirrored to EndpointSlices.")
    var mirroringMaxEndpointsPerSubset: Int = ControllerSettings().mirroredAddressesMax
    @Option(help: "Time without a use after which a generated service account token Secret is invalidated.")
    var legacyServiceAccountTokenCleanUpPeriod: String = "8760h"
    @Option(help: "Fraction by which a metric may differ from its target without scaling.")
    var horizontalPodAutoscalerTolerance: Double = AutoscalerSettings().tolerance
    @Option(help: "Time for which an autoscaler does not scale down below one of its recommendations.")
    var horizontalPodAutoscalerDownscaleStabilization: String = "5m"
    @Option(help: "Time after a pod's start in which autoscalers use only CPU samples from while it was ready.")
    var horizontalPodAutoscalerCpuInitializationPeriod: String = "5m"
    @Option(help: "Time after a pod's start in which autoscalers treat changes of its readiness as part of the start.")
    var horizontalPodAutoscalerInitialReadinessDelay: String = "30s"
    @Option(help: "Whether to allocate a pod CIDR to each node from --cluster-cidr.")
    var allocateNodeCidrs = false
    @Option(
        help: ArgumentHelp(
            "Whether to record a route to each simulated node's pod CIDR, and report it in the node's status."
                + " Requires --allocate-node-cidrs."))
    var configureCloudRoutes = false
    @Option(help: "IPv4 CIDR for pods, followed by an IPv6 CIDR for dual-stack: 10.244.0.0/16,fd00:10:244::/48.")
    var clusterCidr: String?
    @Option(name: [.long, .customLong("node-cidr-mask-size-ipv4")], help: "Mask size of each node's IPv4 pod CIDR.")
    var nodeCidrMaskSize = 24
    @Option(help: "Mask size of each node's IPv6 pod CIDR.")
    var nodeCidrMaskSizeIpv6 = 64
    @Option(
        help: ArgumentHelp(
            "Set to external if a separate cloud controller manager runs. Default: the built-in local cloud,"
                + " if --load-balancer-cidr is set or nodes are simulated."))
    var cloudProvider: String?
    @Option(
        help: ArgumentHelp(
            "IPv4 CIDR for Services of type LoadBalancer, such as 192.0.2.0/24. Default with simulated nodes:"
                + " \(Self.simulatedLoadBalancers)."))
    var loadBalancerCidr: String?
    @Option(help: "Whether Services of type LoadBalancer get the addresses of the nodes.")
    var nodeLoadBalancers: Bool = false

    static let defaultNames = "*,bootstrap-signer-controller,token-cleaner-controller"
    /// Part of the network of simulated nodes that none of them uses.
    static let simulatedLoadBalancers = "172.31.255.0/24"

    /// - Parameter runsCloud: False for `--disable cloud`.
    /// - Throws: ``SettingError`` naming the flag.
    func settings(hasSimulatedNodes: Bool, runsCloud: Bool) throws(SettingError) -> ControllerSettings {
        var settings = ControllerSettings()
        do throws(UnknownController) {
            settings.controllers = try ControllerSet.names(controllers.split(separator: ",").map { String($0) })
        } catch { throw SettingError("--controllers", "\(error)") }
        settings.certificateDuration = try Duration(
            flag: "--cluster-signing-duration", clusterSigningDuration, example: "8760h",
            minimum: .atLeast(.seconds(600), text: "10m"))
        guard terminatedPodGcThreshold >= 0 else {
            throw SettingError("--terminated-pod-gc-threshold", "takes no negative number")
        }
        settings.endedPodsMax = terminatedPodGcThreshold
        settings.nodeMonitorGrace = try Duration(
            flag: "--node-monitor-grace-period", nodeMonitorGracePeriod, example: "50s",
            minimum: .atLeast(.seconds(1), text: "1s"))
        settings.nodeStartupGrace = try Duration(
            flag: "--node-startup-grace-period", nodeStartupGracePeriod, example: "1m",
            minimum: .atLeast(.seconds(1), text: "1s"))
        settings.nodeEvictionRates = try evictionRates()
        settings.forcesDetach = !disableForceDetachOnTimeout
        settings.provisionsVolumes = enableDynamicProvisioning
        settings.provisionsHostPaths = enableHostpathProvisioner
        settings.sliceEndpointsMax = try Self.sliceSize(maxEndpointsPerSlice, "--max-endpoints-per-slice")
        settings.mirroredAddressesMax = try Self.sliceSize(
            mirroringMaxEndpointsPerSubset, "--mirroring-max-endpoints-per-subset")
        settings.legacyTokenUnusedMax = try Duration(
            flag: "--legacy-service-account-token-clean-up-period", legacyServiceAccountTokenCleanUpPeriod,
            example: "8760h",
            minimum: .atLeast(.zero, text: "0s"))
        settings.autoscalers = try autoscalers()
        settings.nodeNetworks = try nodeNetworks()
        settings.hasCloudRoutes = configureCloudRoutes
        if configureCloudRoutes, runsCloud, settings.nodeNetworks == nil {
            throw SettingError("--configure-cloud-routes", "needs --allocate-node-cidrs and --cluster-cidr")
        }
        let balancers = try Self.range(loadBalancerCidr, "--load-balancer-cidr")
        if nodeLoadBalancers, balancers != nil || hasSimulatedNodes || cloudProvider == "external" {
            throw SettingError(
                "--node-load-balancers", "is not for --load-balancer-cidr, --cloud-provider=external or simulated nodes"
            )
        }
        settings.hasNodeLoadBalancers = nodeLoadBalancers && runsCloud
        switch cloudProvider {
        case nil, "":
            let simulated = hasSimulatedNodes ? IPv4Range(Self.simulatedLoadBalancers) : nil
            if runsCloud { settings.cloud = (balancers ?? simulated).map(LocalCloud.init) }
        case "external":
            if balancers != nil {
                throw SettingError("--load-balancer-cidr", "is not for --cloud-provider=external")
            }
        case let other?: throw SettingError("--cloud-provider", "takes external, not \"\(other)\"")
        }
        return settings
    }

    private static func sliceSize(_ count: Int, _ flag: String) throws(SettingError) -> Int {
        guard (1...1000).contains(count) else { throw SettingError(flag, "takes 1 to 1000") }
        return count
    }

    private func autoscalers() throws(SettingError) -> AutoscalerSettings {
        let prefix = "--horizontal-pod-autoscaler-"
        func period(_ text: String, _ name: String) throws(SettingError) -> Duration {
            let duration = try Duration(flag: prefix + name, text, example: "5m", minimum: .atLeast(.zero, text: "0s"))
            // Each autoscaler keeps its recommendations for the whole window.
            guard duration <= .seconds(24 * 3600) else { throw SettingError(prefix + name, "takes 24h at most") }
            return duration
        }
        guard horizontalPodAutoscalerTolerance.isFinite, horizontalPodAutoscalerTolerance >= 0 else {
            throw SettingError(prefix + "tolerance", "takes a fraction from 0 on, such as 0.1")
        }
        var settings = AutoscalerSettings()
        settings.tolerance = horizontalPodAutoscalerTolerance
        settings.downscaleWindow = try period(horizontalPodAutoscalerDownscaleStabilization, "downscale-stabilization")
        settings.cpuInitializationPeriod = try period(
            horizontalPodAutoscalerCpuInitializationPeriod, "cpu-initialization-period")
        settings.initialReadinessDelay = try period(
            horizontalPodAutoscalerInitialReadinessDelay, "initial-readiness-delay")
        return settings
    }

    private func evictionRates() throws(SettingError) -> NodeEvictionRates {
        for (rate, flag) in [
            (nodeEvictionRate, "--node-eviction-rate"), (secondaryNodeEvictionRate, "--secondary-node-eviction-rate"),
        ] where !(0...1_000_000).contains(rate) {
            throw SettingError(flag, "takes nodes per second, from 0 on")
        }
        guard (0...1).contains(unhealthyZoneThreshold) else {
            throw SettingError("--unhealthy-zone-threshold", "takes a share from 0 to 1")
        }
        guard largeClusterSizeThreshold >= 0 else {
            throw SettingError("--large-cluster-size-threshold", "takes no negative number")
        }
        var rates = NodeEvictionRates()
        (rates.normal, rates.reduced) = (nodeEvictionRate, secondaryNodeEvictionRate)
        (rates.largeZoneThreshold, rates.unhealthyThreshold) = (largeClusterSizeThreshold, unhealthyZoneThreshold)
        return rates
    }

    private func nodeNetworks() throws(SettingError) -> NodeNetworks? {
        let parts = clusterCidr?.split(separator: ",", omittingEmptySubsequences: false).map(String.init) ?? []
        let range = try Self.range(parts.first, "--cluster-cidr")
        guard allocateNodeCidrs else { return nil }
        guard let range else { throw SettingError("--allocate-node-cidrs", "needs --cluster-cidr") }
        guard var networks = NodeNetworks(range: range, bits: nodeCidrMaskSize) else {
            throw SettingError("--node-cidr-mask-size", "takes \(range.bits) to 30 in \(range)")
        }
        guard parts.count > 1 else { return networks }
        networks.ipv6 = IPv6NodeNetworks(parts[1], bits: nodeCidrMaskSizeIpv6)
        guard networks.ipv6 != nil, parts.count == 2 else {
            throw SettingError(
                "--cluster-cidr",
                "takes an IPv4 range and then an IPv6 range with 1 to 65536 networks of --node-cidr-mask-size-ipv6"
                    + " \(nodeCidrMaskSizeIpv6), such as 10.244.0.0/16,fd00:10:244::/48")
        }
        return networks
    }

    private static func range(_ text: String?, _ flag: String) throws(SettingError) -> IPv4Range? {
        guard let text else { return nil }
        guard let range = IPv4Range(text) else {
            throw SettingError(flag, "takes an IPv4 range such as 10.244.0.0/16, not \"\(text)\"")
        }
        return range
    }
}
