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

        /// The index in `allCases`.
        var rank: Int {
            switch self {
            case .none: 0
            case .metadata: 1
            case .request: 2
            case .requestResponse: 3
            }
        }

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
        public var omittedStages: [Stage] = []
        public var omitsManagedFields = false

        public init() {}
    }

    struct Rule: Sendable {
        /// Includes the settings of the whole policy.
        var decision = Decision()
        var users: [String] = []
        var userGroups: [String] = []
        var verbs: [String] = []
        var resources: [GroupResources] = []
        var namespaces: [String] = []
        var nonResourceURLs: [String] = []
    }

    struct GroupResources: Sendable {
        var group = ""
        var resources: [ResourcePattern] = []
        var names: [String] = []
    }

    /// `*`, `pods`, `pods/log`, `pods/*` or `*/scale`.
    struct ResourcePattern: Sendable {
        let resource: String
        let subresource: String?
    }

    var rules: RuleIndex = RuleIndex([])
    /// Fields of the file that a policy does not have, and that have no effect.
    public internal(set) var unknownFields: [String] = []

    /// Returns what the first rule that matches says. A request without such a rule is not logged.
    ///
    /// - Parameter asked: With the authenticated user, who may impersonate another one.
    public func decision(on asked: Attributes) -> Decision {
        let candidates: [Rule] = rules.candidates(for: asked)
        for index in candidates.indices where candidates[index].matches(asked) { return candidates[index].decision }
        return Decision()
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
        pattern == path || pattern.hasSuffix("*") && path.hasPrefix(String(pattern.dropLast()))
    }
}

extension AuditPolicy.GroupResources {
    func matches(_ asked: Attributes) -> Bool {
        guard group == "*" || group == asked.apiGroup else { return false }
        if resources.isEmpty { return true }
        guard names.isEmpty || names.contains(asked.name) else { return false }
        return resources.contains { $0.matches(asked) }
    }
}

extension AuditPolicy.ResourcePattern {
    init(_ text: String) {
        let parts: [Substring] = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        self.init(resource: String(parts[0]), subresource: parts.count > 1 ? String(parts[1]) : nil)
    }

    func matches(_ asked: Attributes) -> Bool {
        guard let subresource else { return resource == "*" || asked.subresource.isEmpty && resource == asked.resource }
        if subresource == "*", resource == asked.resource { return true }
        return !subresource.isEmpty && subresource == asked.subresource
            && (resource == "*" || resource == asked.resource)
    }
}
