import Authentication
public import Authorization

/// The audit.k8s.io/v1 Policy: how much of which requests is logged.
public struct AuditPolicy: Sendable {
    /// How much an event has.
    public enum Level: String, Sendable, Comparable, CaseIterable {
        case none = "None"
        case metadata = "Metadata"
        case request = "Request"
        case requestResponse = "RequestResponse"

        private var rank: Int { Self.allCases.firstIndex(of: self) ?? 0 }

        public static func < (a: Level, b: Level) -> Bool { a.rank < b.rank }
    }

    /// When an event is logged.
    public enum Stage: String, Sendable, CaseIterable {
        case requestReceived = "RequestReceived"
        /// Only for requests that may last as long as the client likes, such as watches.
        case responseStarted = "ResponseStarted"
        case responseComplete = "ResponseComplete"
        /// Known to policies; this server never logs it.
        case panic = "Panic"
    }

    /// What applies to one request.
    public struct Decision: Sendable, Equatable {
        public var level = Level.none
        public var omittedStages: Set<Stage> = []
        public var omitsManagedFields = false

        public init() {}
    }

    struct Rule: Sendable {
        var level = Level.none
        var users: [String] = []
        var userGroups: [String] = []
        var verbs: [String] = []
        var resources: [GroupResources] = []
        var namespaces: [String] = []
        var nonResourceURLs: [String] = []
        var omittedStages: [Stage] = []
        /// Nil if the policy's own setting applies.
        var omitsManagedFields: Bool?
    }

    struct GroupResources: Sendable {
        var group = ""
        var resources: [String] = []
        var names: [String] = []
    }

    var rules: [Rule] = []
    var omittedStages: [Stage] = []
    var omitsManagedFields = false
    /// Fields of the file that a policy does not have, and that have no effect.
    public internal(set) var unknownFields: [String] = []

    /// Returns what the first rule that matches says. A request without such a rule is not logged.
    ///
    /// - Parameter asked: With the authenticated user, who may impersonate another one.
    public func decision(on asked: Attributes) -> Decision {
        var decision = Decision()
        guard let rule = rules.first(where: { $0.matches(asked) }) else { return decision }
        decision.level = rule.level
        decision.omittedStages = Set(omittedStages + rule.omittedStages)
        decision.omitsManagedFields = rule.omitsManagedFields ?? omitsManagedFields
        return decision
    }
}

extension AuditPolicy.Rule {
    func matches(_ asked: Attributes) -> Bool {
        guard users.isEmpty || users.contains(asked.user.name),
            userGroups.isEmpty || asked.user.groups.contains(where: userGroups.contains),
            verbs.isEmpty || verbs.contains(asked.verb)
        else { return false }
        if !namespaces.isEmpty || !resources.isEmpty {
            return asked.isResourceRequest && (namespaces.isEmpty || namespaces.contains(asked.namespace))
                && (resources.isEmpty || resources.contains { $0.matches(asked) })
        }
        if nonResourceURLs.isEmpty { return true }
        return !asked.isResourceRequest && nonResourceURLs.contains { Self.matches(asked.path, pattern: $0) }
    }

    private static func matches(_ path: String, pattern: String) -> Bool {
        pattern == path || pattern.hasSuffix("*") && path.hasPrefix(pattern.dropLast())
    }
}

extension AuditPolicy.GroupResources {
    func matches(_ asked: Attributes) -> Bool {
        guard group == "*" || group == asked.apiGroup else { return false }
        if resources.isEmpty { return true }
        guard names.isEmpty || names.contains(asked.name) else { return false }
        let full = asked.subresource.isEmpty ? asked.resource : "\(asked.resource)/\(asked.subresource)"
        return resources.contains { pattern in
            pattern == "*" || pattern == full || pattern == "\(asked.resource)/*"
                || !asked.subresource.isEmpty && pattern == "*/\(asked.subresource)"
        }
    }
}
