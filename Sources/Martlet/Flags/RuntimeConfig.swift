import CommandSupport
import ControlPlane
import Kubernetes
import Wire

/// Reads `--runtime-config`, which enables and disables parts of the API.
///
/// Whatever their order, a resource's entry overrides its version's, that one its stage's, and that one `api/all`.
struct RuntimeConfig {
    /// The versions that are off by default and switched on.
    private(set) var versions: Set<String> = []
    /// The kinds that are switched off, apart from whole versions that are off by default.
    private(set) var disabled: Set<MessageType> = []
    /// The enabled versions and resources that Martlet does not have.
    private var unserved: [String] = []
    /// The entries that name no resource of a version that Martlet has.
    private var unmatched: [String] = []

    private static let flag = "--runtime-config"
    /// Kubernetes accepts `api/legacy`, which selects nothing.
    private static let stages: Set<String> = ["api/all", "api/ga", "api/beta", "api/alpha", "api/legacy"]

    /// The other versions that kube-apiserver v1.36 accepts, by group. It has no resources left in many of them.
    private static let otherVersions: [String: [String]] = [
        "admission.k8s.io": ["v1", "v1beta1"], "admissionregistration.k8s.io": ["v1alpha1", "v1beta1"],
        "apiextensions.k8s.io": ["v1beta1"], "apiregistration.k8s.io": ["v1beta1"], "apps": ["v1beta1", "v1beta2"],
        "authentication.k8s.io": ["v1alpha1", "v1beta1"], "authorization.k8s.io": ["v1beta1"], "batch": ["v1beta1"],
        "certificates.k8s.io": ["v1alpha1", "v1beta1"], "coordination.k8s.io": ["v1alpha2", "v1beta1"],
        "discovery.k8s.io": ["v1beta1"], "events.k8s.io": ["v1beta1"], "extensions": ["v1beta1"],
        "flowcontrol.apiserver.k8s.io": ["v1beta1", "v1beta2", "v1beta3"], "imagepolicy.k8s.io": ["v1alpha1"],
        "internal.apiserver.k8s.io": ["v1alpha1"], "networking.k8s.io": ["v1beta1"],
        "node.k8s.io": ["v1alpha1", "v1beta1"], "policy": ["v1beta1"],
        "rbac.authorization.k8s.io": ["v1alpha1", "v1beta1"], "resource.k8s.io": ["v1alpha3", "v1beta1", "v1beta2"],
        "scheduling.k8s.io": ["v1beta1"], "storage.k8s.io": ["v1alpha1", "v1beta1"],
    ]

    /// - Throws: ``SettingError`` naming the entry.
    init(_ text: String) throws(SettingError) {
        let entries: [String: Bool] = try Self.entries(text)
        guard !entries.isEmpty else { return }
        guard entries != ["api/all": false] else {
            throw SettingError(Self.flag, "disables every API: enable a version too, such as api/v1=true")
        }
        var known: Set<String> = Self.stages
        for type in Schema.resourceTypes {
            let keys: [String] = Self.keys(of: type)
            known.formUnion(keys)
            let isOptional: Bool = OptionalAPIs.feature(of: type) != nil
            let isOn: Bool = keys.compactMap { entries[$0] }.first ?? !isOptional
            if !isOn { disabled.insert(type) } else if isOptional { versions.insert(type.apiVersion) }
        }
        disabled = disabled.filter { OptionalAPIs.feature(of: $0) == nil || versions.contains($0.apiVersion) }
        for key in entries.keys.sorted() where !known.contains(key) {
            let parts: [String] = key.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
            guard (2...3).contains(parts.count), key == key.lowercased() else {
                throw SettingError(
                    Self.flag, "takes GROUP/VERSION or GROUP/VERSION/RESOURCE in lowercase, not \"\(key)\"")
            }
            if parts[0] != "api", known.contains("\(parts[0])/\(parts[1])") {
                unmatched.append(key)
            } else if Self.otherVersions[parts[0]]?.contains(parts[1]) == true {
                if entries[key] == true { unserved.append(key) }
            } else {
                throw SettingError(
                    Self.flag, "takes API versions of Kubernetes v\(KubernetesVersion.series), not \"\(key)\"")
            }
        }
    }

    /// In the keys, the core group has an empty name: `/v1/pods`.
    private static func entries(_ text: String) throws(SettingError) -> [String: Bool] {
        var entries: [String: Bool] = [:]
        for part in text.filter({ !$0.isWhitespace }).split(separator: ",") {
            let halves: [String] = part.split(separator: "=", maxSplits: 1).map { String($0) }
            guard var key = halves.first else { continue }
            let given: String = halves.count > 1 ? halves[1] : "true"
            guard let isOn = FeatureGateList.bool(given) else {
                throw SettingError(flag, "takes true or false for \(key), not \"\(given)\"")
            }
            for core in ["v1", "api/v1"] where "\(key)/".hasPrefix("\(core)/") {
                key = "/v1\(key.dropFirst(core.count))"
            }
            entries[key] = isOn
        }
        return entries
    }

    /// The keys that select a kind, the most specific first.
    private static func keys(of type: MessageType) -> [String] {
        let version = "\(type.group)/\(type.version)"
        let own: [String] = ["\(version)/\(type.resource?.name ?? "")", version]
        // In Kubernetes, these would be extensions, which have no stage.
        if type.group.hasSuffix("martlet.dev") || type.group == "metrics.k8s.io" { return own }
        let stage: String = ["alpha", "beta"].first { type.version.contains($0) } ?? "ga"
        return own + ["api/\(stage)", "api/all"]
    }

    /// For a migration, after which the clients of such a version would fail.
    func checkAllServed() throws(SettingError) {
        guard !unserved.isEmpty else { return }
        throw SettingError(
            Self.flag, "enables \(unserved.joined(separator: ", ")), which Martlet does not serve: stop using it first")
    }

    /// Returns the features that have an effect: those whose API is served.
    func effective(_ features: Features) -> Features {
        var features = features
        for (version, feature) in OptionalAPIs.versions where !versions.contains(version) {
            features[feature.rawValue] = false
        }
        return features
    }

    /// Returns a sentence for each entry that has no effect.
    func warnings(_ features: Features) -> [String] {
        (unserved + unmatched).map { "\(Self.flag): \($0) has no effect, as Martlet does not serve it" }
            + gateWarnings(features)
    }

    /// Returns what has no effect because of the other flag, for each version.
    private func gateWarnings(_ features: Features) -> [String] {
        OptionalAPIs.versions.sorted { $0.key < $1.key }.compactMap { version, feature in
            guard features.has(feature) != versions.contains(version) else { return nil }
            let (given, missing) = ("--feature-gates=\(feature.rawValue)=true", "--runtime-config=\(version)=true")
            return features.has(feature)
                ? "\(given) has no effect without \(missing)" : "\(missing) has no effect without \(given)"
        }
    }
}
