/// The requirements of a long selector by key, so that a match costs one lookup per label of the object.
struct LabelTable: Hashable, Sendable {
    /// All requirements on one key.
    private struct Rule: Hashable {
        private(set) var isRequired: Bool = false
        /// Nil allows every value.
        private var allowed: Set<String>?
        private var excluded: Set<String> = []
        private var above: Int64?
        private var below: Int64?

        mutating func add(_ requirement: LabelSelector.Requirement) {
            let values = requirement.values
            switch requirement.operator {
            case .equals, .doubleEquals, .isIn: allowed = Set(values.filter { allowed?.contains($0) ?? true })
            case .notEquals, .isNotIn: excluded.formUnion(values)
            case .exists: break
            case .doesNotExist: allowed = []
            case .greaterThan: above = max(above ?? .min, requirement.bound ?? .max)
            case .lessThan: below = min(below ?? .max, requirement.bound ?? .min)
            }
            if !requirement.matches(ValueMap()) { isRequired = true }
        }

        func allows(_ value: String) -> Bool {
            guard allowed?.contains(value) ?? true, !excluded.contains(value) else { return false }
            guard above != nil || below != nil else { return true }
            guard let number = Int64(value) else { return false }
            return (above.map { number > $0 } ?? true) && (below.map { number < $0 } ?? true)
        }
    }

    /// Up to this number of keys and values, it is faster to check each requirement.
    private static let shortCountMax: Int = 32

    private let rules: [String: Rule]
    private let requiredCount: Int

    /// Nil for a short selector.
    init?(_ requirements: [LabelSelector.Requirement]) {
        guard requirements.reduce(0, { $0 + 1 + $1.values.count }) > Self.shortCountMax else { return nil }
        rules = requirements.reduce(into: [:]) { $0[$1.key, default: Rule()].add($1) }
        requiredCount = rules.values.count(where: \.isRequired)
    }

    func matches(_ labels: some LabelSource) -> Bool {
        var foundCount = 0
        let isAllowed = labels.allLabelsSatisfy { key, value in
            guard let rule = rules[key] else { return true }
            if rule.isRequired { foundCount += 1 }
            return rule.allows(value)
        }
        return isAllowed && foundCount == requiredCount
    }
}
