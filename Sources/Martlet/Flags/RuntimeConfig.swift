import ControlPlane
import Kubernetes
import Wire

/// Reads `--runtime-config`, which switches versions of the API on.
///
/// Versions that are on by default are always served, so that nothing but `true` is accepted for them.
struct RuntimeConfig {
    /// The versions that are off by default and switched on.
    private(set) var versions: Set<String> = []

    /// The names for several versions, and what these contain.
    private static let groups = ["api/all": "", "api/alpha": "alpha", "api/beta": "beta"]

    /// - Throws: ``SettingError`` naming the version.
    init(_ text: String) throws(SettingError) {
        let optional = OptionalAPIs.versions.keys.sorted()
        for part in text.split(separator: ",") {
            let halves = part.split(separator: "=", maxSplits: 1).map { String($0) }
            guard let version = halves.first else { continue }
            let given = halves.count > 1 ? halves[1] : "true"
            guard let isOn = FeatureGateList.bool(given) else {
                throw SettingError("--runtime-config", "takes true or false for \(version), not \"\(given)\"")
            }
            let meant = Self.groups[version].map { part in optional.filter { part.isEmpty || $0.contains(part) } }
            if let meant = meant ?? (optional.contains(version) ? [version] : nil), isOn || version != "api/all" {
                if isOn { versions.formUnion(meant) } else { versions.subtract(meant) }
            } else if meant == nil, !Schema.resourceTypes.contains(where: { $0.apiVersion == version }) {
                throw SettingError(
                    "--runtime-config", "knows \(optional.joined(separator: ", ")), not \"\(version)\"")
            } else if !isOn {
                throw SettingError("--runtime-config", "cannot switch off \(version)")
            }
        }
    }

    /// Returns the features that have an effect: those whose API is served.
    func effective(_ features: Features) -> Features {
        var features = features
        for (version, feature) in OptionalAPIs.versions where !versions.contains(version) {
            features[feature.rawValue] = false
        }
        return features
    }

    /// Returns what has no effect because of the other flag, for each version.
    func warnings(_ features: Features) -> [String] {
        OptionalAPIs.versions.sorted { $0.key < $1.key }.compactMap { version, feature in
            guard features.has(feature) != versions.contains(version) else { return nil }
            let (given, missing) = ("--feature-gates=\(feature.rawValue)=true", "--runtime-config=\(version)=true")
            return features.has(feature)
                ? "\(given) has no effect without \(missing)" : "\(missing) has no effect without \(given)"
        }
    }
}
