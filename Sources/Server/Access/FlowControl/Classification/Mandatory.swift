extension PriorityLevel {
    /// The level of administrators, while there is no object for it.
    static let exempt = PriorityLevel(name: "exempt", uid: "", limit: .exempt, shares: 0)

    /// The level of what no other flow schema matches, while there is no object for it.
    static let catchAll = PriorityLevel(name: "catch-all", uid: "", limit: .limited(nil), shares: 5)
}

extension FlowSchema {
    static let exempt = FlowSchema(
        name: "exempt", level: "exempt", precedence: 1, distinguisher: nil, subjects: [.group("system:masters")])

    static let catchAll = FlowSchema(
        name: "catch-all", level: "catch-all", precedence: 10_000, distinguisher: .user, subjects: [.everyone])

    /// A flow schema for everything that some subjects request.
    private convenience init(
        name: String, level: String, precedence: Int, distinguisher: Distinguisher?, subjects: [Subject]
    ) {
        let everything = ResourceRule(
            verbs: ["*"], groups: ["*"], resources: ["*"], isForCluster: true, namespaces: ["*"])
        self.init(
            name: name, uid: "", level: level, precedence: precedence, distinguisher: distinguisher,
            rules: [Rule(subjects: subjects, resources: [everything], paths: [PathRule(verbs: ["*"], paths: ["*"])])])
    }
}
