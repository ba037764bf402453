import Kubernetes
import Wire

/// Tolerations, indexed to find in constant time whether one of them includes another toleration.
struct TolerationSet {
    /// The taints that a toleration matches.
    private struct Pattern: Hashable {
        let key: String
        let effect: String
        /// Nil for any value.
        let value: String?
    }

    /// What an insertion and its lookups cost in a ``Budget``.
    static let stepsPerToleration: Int = 200

    private var members: Set<CoreV1.Toleration> = []
    /// The two members of each pattern that last longest. At least one of two differs from any given toleration.
    private var longest: [Pattern: [CoreV1.Toleration]] = [:]

    init(_ tolerations: [CoreV1.Toleration] = []) {
        for toleration in tolerations { insert(toleration) }
    }

    /// Leaves out each toleration that another one includes. Of equal ones, the first stays.
    ///
    /// Returns `all` if the budget is exceeded.
    static func merge(_ all: [CoreV1.Toleration]) -> [CoreV1.Toleration] {
        guard Budget.spend(steps: all.count * stepsPerToleration) else { return all }
        var later = TolerationSet()
        var candidates: [CoreV1.Toleration] = []
        for toleration in all.reversed() {
            if !later.hasOther(including: toleration) { candidates.append(toleration) }
            later.insert(toleration)
        }
        var earlier = TolerationSet()
        var merged: [CoreV1.Toleration] = []
        for toleration in candidates.reversed() where !earlier.includes(toleration) {
            merged.append(toleration)
            earlier.insert(toleration)
        }
        return merged
    }

    /// Whether a member tolerates every taint that `toleration` does, and as long.
    func includes(_ toleration: CoreV1.Toleration) -> Bool {
        members.contains(toleration) || hasOther(including: toleration)
    }

    private mutating func insert(_ new: CoreV1.Toleration) {
        guard members.insert(new).inserted, ["", "Equal", "Exists"].contains(new.operator) else { return }
        let pattern = Pattern(key: new.key, effect: new.effect, value: new.operator == "Exists" ? nil : new.value)
        longest[pattern] = Array((longest[pattern, default: []] + [new]).sorted { $0.seconds > $1.seconds }.prefix(2))
    }

    private func hasOther(including toleration: CoreV1.Toleration) -> Bool {
        [toleration.effect, ""].contains { effect in
            var patterns: [Pattern] = [toleration.key, ""].map { Pattern(key: $0, effect: effect, value: nil) }
            // Kubernetes does not treat an empty operator as Equal on this side.
            if toleration.operator == "Equal" {
                patterns.append(Pattern(key: toleration.key, effect: effect, value: toleration.value))
            }
            return patterns.contains { pattern in
                longest[pattern, default: []].contains { $0 != toleration && $0.seconds >= toleration.seconds }
            }
        }
    }
}

extension CoreV1.Toleration {
    /// Tolerates the `NoSchedule` taints with a key.
    static func noSchedule(_ key: String) -> CoreV1.Toleration {
        CoreV1.Toleration {
            $0.key = key
            $0.operator = "Exists"
            $0.effect = "NoSchedule"
        }
    }

    fileprivate var seconds: Int { effect == "NoExecute" ? tolerationSeconds ?? .max : .max }
}
