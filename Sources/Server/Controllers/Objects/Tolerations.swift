import Kubernetes
import Wire

/// The tolerations of a pod. Finds the one for a taint in constant time.
struct Tolerations {
    /// An empty key or effect, and a nil value, match all.
    private struct Pattern: Hashable {
        let key: String
        let value: String?
        let effect: String
    }

    private let all: [CoreV1.Toleration]
    private var firstIndexes: [Pattern: Int] = [:]

    init(_ tolerations: [CoreV1.Toleration]) {
        all = tolerations
        for (index, one) in tolerations.enumerated().reversed() where ["Exists", "Equal", ""].contains(one.operator) {
            firstIndexes[Pattern(key: one.key, value: one.operator == "Exists" ? nil : one.value, effect: one.effect)] =
                index
        }
    }

    /// Whether all taints with one of `effects` are tolerated.
    func tolerate(_ taints: [CoreV1.Taint], _ effects: Set<String>) -> Bool {
        taints.allSatisfy { !effects.contains($0.effect) || first(for: $0) != nil }
    }

    /// How long the pod may stay under a taint; nil if it may stay for ever. The first matching toleration decides.
    func time(under taint: CoreV1.Taint) -> Duration? {
        guard let toleration = first(for: taint) else { return .zero }
        return toleration.tolerationSeconds.map(Duration.tolerated)
    }

    private func first(for taint: CoreV1.Taint) -> CoreV1.Toleration? {
        let patterns: [Pattern] = [taint.effect, ""].flatMap { effect in
            [
                Pattern(key: taint.key, value: taint.value, effect: effect),
                Pattern(key: taint.key, value: nil, effect: effect), Pattern(key: "", value: nil, effect: effect),
            ]
        }
        return patterns.compactMap { firstIndexes[$0] }.min().map { all[$0] }
    }
}
