import CommandSupport
import ControlPlane
import Kubernetes

/// Reads `--feature-gates`.
///
/// - Source: staging/src/k8s.io/component-base/featuregate/feature_gate.go, including the messages.
struct FeatureGates {
    private(set) var features = Features()
    /// What `AllAlpha` and `AllBeta` leave as it is; nil if nothing.
    private(set) var warning: String?

    /// The gates for all features of a stage that have no value of their own.
    private static let stages: [String: FeatureGate.Stage] = ["AllAlpha": .alpha, "AllBeta": .beta]

    /// - Throws: ``SettingError`` naming the gate.
    init(_ text: String) throws(SettingError) {
        let given: [String: Bool]
        do { given = try FeatureGateList.values(text) } catch { throw Self.problem(error.description) }
        try Self.refuse(
            given.compactMap { name, value in
                guard let gate = FeatureGate(named: name) else { return "unrecognized feature gate: \(name)" }
                return gate.isOnByDefault == value ? nil : gate.refusal(of: value)
            })
        for (name, value) in given { features[name] = value }
        var left: [String] = []
        for (name, stage) in Self.stages {
            guard let value = given[name] else { continue }
            for gate in FeatureGate.all where gate.stage == stage && given[gate.name] == nil {
                if gate.effect == .switch {
                    features[gate.name] = value
                } else if gate.effect == .none, gate.isOnByDefault != value {
                    left.append("\(gate.name)=\(gate.isOnByDefault)")
                }
            }
        }
        if !left.isEmpty {
            warning = "Martlet cannot switch all features. These stay as they are: \(left.joined(separator: ","))"
        }
        try Self.refuse(
            FeatureGate.all.compactMap { gate in
                let missing = gate.needs.filter { !features[$0] }
                guard features[gate.name], !missing.isEmpty else { return nil }
                return "\(gate.name) is enabled, but depends on features that are disabled: "
                    + "[\(missing.joined(separator: " "))]"
            })
    }

    private static func problem(_ what: String) -> SettingError { SettingError("--feature-gates", what) }

    private static func refuse(_ problems: [String]) throws(SettingError) {
        guard let first = problems.first else { return }
        throw problem(problems.count == 1 ? first : "[\(problems.sorted().joined(separator: ", "))]")
    }

}

extension FeatureGate {
    /// Why the gate can't get a value that is not its default; nil if it can.
    fileprivate func refusal(of value: Bool) -> String? {
        let change = "cannot set feature gate \(name) to \(value)"
        return switch effect {
        case .switch, .elsewhere: nil
        case .locked: "\(change), feature is locked to \(isOnByDefault)"
        case .none: "\(change), Martlet \(value ? "does not have this feature" : "cannot switch this feature off")"
        }
    }
}
