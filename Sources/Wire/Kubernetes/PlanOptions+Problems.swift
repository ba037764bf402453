internal import Wire

extension MartletSchedulingV1.PlanOptions {
    /// An invalid option of a policy, a simulation or `martlet scheduler advise`.
    public struct Problem: Sendable {
        public let field: String
        public let value: String
        /// What the field takes, as a noun phrase.
        public let expected: String
    }

    /// The values of `allow`.
    public static let permissions = ["CriticalPods", "EmptyDir", "Jobs", "SingleReplicas", "SoftRules"]

    /// `minAge` in seconds; nil if it is invalid.
    public var ageSecondsMin: Int64? {
        guard let minAge else { return 0 }
        guard let age = try? GoDuration(parsing: minAge), age.nanoseconds >= 0 else { return nil }
        return age.duration.components.seconds
    }

    public var problems: [Problem] {
        var problems: [Problem] = []
        func add(_ field: String, _ value: String, _ expected: String) {
            problems.append(Problem(field: field, value: value, expected: expected))
        }
        let selectors: KeyValuePairs<String, MetaV1.LabelSelector?> = [
            "nodeSelector": nodeSelector, "namespaceSelector": namespaceSelector, "podSelector": podSelector,
        ]
        for case (let field, let selector?) in selectors {
            do throws(SelectorError) { _ = try LabelSelector(object: selector.tree) } catch {
                add(field, "object", "a label selector: \(error)")
            }
        }
        if let minAge, ageSecondsMin == nil { add("minAge", minAge, "a non-negative duration such as 30m") }
        if let percent = headroomPercent, !(0...99).contains(percent) {
            add("headroomPercent", "\(percent)", "a number from 0 to 99")
        }
        if let percent = maxUsagePercent, !(20...100).contains(percent) {
            add("maxUsagePercent", "\(percent)", "a number from 20 to 100")
        }
        if let unknown = allow.first(where: { !Self.permissions.contains($0) }) {
            add("allow", unknown, "any of \(Self.permissions.joined(separator: ", "))")
        }
        return problems
    }
}
