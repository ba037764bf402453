import APIErrors
internal import Kubernetes

/// A feature gate that changes a rule. The server has its default; offline validation has the state in its target.
enum RuleGate: String {
    case comparingTolerations = "TaintTolerationComparisonOperators"
    case hostNetworkInUserNamespace = "UserNamespacesHostNetworkSupport"
    case mutableJobResources = "MutablePodResourcesForSuspendedJobs"
    case mutableVolumeAffinity = "MutablePVNodeAffinity"
    case preferSameTraffic = "PreferSameTrafficDistribution"
    case relaxedServiceNames = "RelaxedServiceNameValidation"
    case scaleToZero = "HPAScaleToZero"
    case seLinuxMount = "SELinuxMount"
    case strictAddresses = "StrictIPCIDRValidation"
}

extension ErrorCollector {
    func isOn(_ gate: RuleGate) -> Bool { context.optionalAPIs.features[gate.rawValue] }

    /// Runs a rule that applies while a gate is on.
    mutating func with(_ gate: RuleGate, _ rule: (inout ErrorCollector) -> Void) {
        if isOn(gate) { hinting({ $0.featureGate = gate.rawValue }, rule) }
    }

    /// Runs a rule that applies while a gate is off.
    mutating func without(_ gate: RuleGate, _ rule: (inout ErrorCollector) -> Void) {
        if !isOn(gate) { hinting({ $0.featureGate = gate.rawValue }, rule) }
    }
}
