import Kubernetes
import Manifests
import Wire

/// The version and the feature gates of the cluster that manifests are meant for.
package struct Target: Sendable {
    package struct Version: Sendable, CustomStringConvertible {
        package let minor: Int
        package var description: String { "1.\(minor)" }
    }

    package struct Problem: Error, CustomStringConvertible {
        package let description: String
    }

    package let version: Version
    /// The gates that the user has set.
    private var given: [String: Bool] = [:]

    /// The version that the server implements, with its defaults.
    package static let standard: Target = Target(minor: KubernetesVersion.minor)
    package static let minors: ClosedRange<Int> = 33...37

    private init(minor: Int) { version = Version(minor: minor) }

    /// - Parameters:
    ///   - version: `1.34`, `v1.34.3` or `v1.34.3-gke.1`; nil for the standard one.
    ///   - featureGates: As for kube-apiserver.
    package init(version: String?, featureGates: String = "") throws(Problem) {
        let text = version ?? Self.standard.version.description
        let parts = text.trimmingPrefix("v").split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count > 1, parts[0] == "1", let minor = Int(parts[1]), Self.minors.contains(minor) else {
            throw Problem(
                description: "the Kubernetes version \"\(text)\" is not supported: "
                    + "use 1.\(Self.minors.lowerBound) to 1.\(Self.minors.upperBound)")
        }
        self.init(minor: minor)
        do { given = try FeatureGateList.values(featureGates) } catch {
            throw Problem(description: "\(error): write feature gates as NAME=true,NAME=false")
        }
        for (name, value) in given.sorted(by: { $0.key < $1.key }) {
            if let problem = problem(setting: name, to: value) { throw Problem(description: problem) }
        }
    }

    private func problem(setting name: String, to value: Bool) -> String? {
        guard let history = GateHistory.all[name] else {
            if !value, GateHistory.alwaysOn.contains(name) {
                return "manifests cannot be checked with \(name)=false: leave this feature gate out"
            }
            let known = FeatureGate.all.map(\.name) + GateHistory.unrelated + GateHistory.all.keys
            if known.contains(name) { return nil }
            let remedy = Spelling.closest(to: name, in: known).map { "did you mean \($0)?" } ?? "leave it out"
            return "unrecognized feature gate \(name): \(remedy)"
        }
        guard let stage = history.stage(in: version.minor) else {
            return "Kubernetes v\(version) does not have the feature gate \(name): it needs v1.\(history.since)"
        }
        return stage == .locked && !value
            ? "the feature gate \(name) is locked to true in Kubernetes v\(version): leave it out" : nil
    }

    /// Whether a gate of the ``GateHistory`` is on.
    func isOn(_ gate: String) -> Bool {
        switch GateHistory.all[gate]?.stage(in: version.minor) {
        case nil: false
        case .alpha: given[gate] ?? given["AllAlpha"] ?? false
        case .betaOff: given[gate] ?? given["AllBeta"] ?? false
        case .beta: given[gate] ?? given["AllBeta"] ?? true
        case .stable, .locked: given[gate] ?? true
        }
    }

    func isSwitchedOn(_ gate: String) -> Bool { given[gate] == true }

    /// The gates with which the server's rules are those of the target.
    var features: Features { GateHistory.all.keys.reduce(into: Features()) { $0[$1] = isOn($1) } }

    /// Returns the remedy for a finding that the other state of a gate would remove; nil for a gate that is gone.
    func advice(about gate: String) -> String? {
        guard let history = GateHistory.all[gate] else { return nil }
        guard history.since <= version.minor else {
            return "the feature gate \(gate) needs Kubernetes v1.\(history.since)"
        }
        return "if the cluster sets this gate, pass --feature-gates \(gate)=\(!isOn(gate))"
    }

    /// The built-in kinds that the target serves, as Helm names them: `apps/v1/Deployment`.
    package var versionedKinds: [String] {
        let constant = Schema.resourceTypes.filter {
            KindHistory.of(ObjectIdentity(apiVersion: $0.apiVersion, kind: $0.kind)) == nil
        }
        return constant.map { "\($0.apiVersion)/\($0.kind)" }
            + KindHistory.all.filter { $0.isServed(by: self) }.flatMap { row in
                row.kinds.map { "\(row.apiVersion)/\($0)" }
            }
    }

    /// The built-in API versions that the target serves, sorted.
    package var apiVersions: [String] {
        let constant = Schema.resourceTypes.filter { type in
            KindHistory.of(ObjectIdentity(apiVersion: type.apiVersion, kind: type.kind)) == nil
                && !type.group.hasSuffix("martlet.dev")
        }
        return Set(constant.map(\.apiVersion) + KindHistory.all.filter { $0.isServed(by: self) }.map(\.apiVersion))
            .sorted()
    }
}
