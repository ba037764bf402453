/// The stages of a feature gate in the versions for which manifests can be validated.
package struct GateHistory: Sendable {
    package enum Stage: String, Sendable { case alpha, betaOff, beta, stable, locked }

    /// By the minor version in which they begin. Versions before the oldest target count as that one.
    private var stages: [Int: Stage] = [:]

    /// Includes the gates that only later versions have.
    package static let all: [String: GateHistory] = FeatureGate.table.split(separator: "\n").reduce(into: [:]) {
        let words: [Substring] = $1.split(separator: " ")
        $0[String(words[0])] = GateHistory(words)
    }

    /// Reads the words of the form `35:beta`; nil if a row has none.
    init?(_ words: [Substring]) {
        for parts in words.map({ $0.split(separator: ":") }) where parts.count == 2 {
            guard let minor = Int(parts[0]), let stage = Stage(rawValue: String(parts[1])) else {
                preconditionFailure("a row of the feature gates is wrong: \(words)")
            }
            stages[minor] = stage
        }
        if stages.isEmpty { return nil }
    }

    package var since: Int { stages.keys.min() ?? 0 }

    /// Nil if the version does not have the gate.
    package func stage(in minor: Int) -> Stage? { stages.keys.lazy.filter { $0 <= minor }.max().flatMap { stages[$0] } }
}
