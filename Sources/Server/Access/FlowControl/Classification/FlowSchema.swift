/// Which requests belong to a priority level, and how they are divided into flows.
///
/// - Source: k8s.io/apiserver/pkg/util/flowcontrol/rule.go.
public final class FlowSchema: Sendable {
    public enum Distinguisher: Sendable { case user, namespace }

    public let name: String
    public let uid: String
    /// The name of the priority level.
    public let level: String
    /// Of several schemas that match, the one with the lowest number counts.
    public let precedence: Int
    /// Nil if all requests are one flow.
    public let distinguisher: Distinguisher?
    private let rules: [Rule]

    public init(
        name: String, uid: String, level: String, precedence: Int, distinguisher: Distinguisher?, rules: [Rule]
    ) {
        (self.name, self.uid, self.level, self.precedence) = (name, uid, level, precedence)
        (self.distinguisher, self.rules) = (distinguisher, rules)
    }

    func matches(_ request: RequestDigest) -> Bool { rules.contains { $0.matches(request) } }

    /// Returns the flow that a request belongs to.
    func flow(of request: RequestDigest) -> Flow {
        switch distinguisher {
        case nil: Flow(schema: name, distinguisher: "")
        case .user: Flow(schema: name, distinguisher: request.user)
        case .namespace: Flow(schema: name, distinguisher: request.namespace)
        }
    }

    /// What most requests that do not match lack.
    struct Condition {
        fileprivate var users = NameMarks()
        fileprivate var groups = NameMarks()
        fileprivate var isForResources = false
        fileprivate var isForPaths = false

        /// False if the schema does not match the request.
        func mayMatch(_ request: RequestDigest) -> Bool {
            (users.mayIntersect(request.userMark) || groups.mayIntersect(request.groupMarks))
                && (request.isResource ? isForResources : isForPaths)
        }
    }

    var condition: Condition {
        rules.reduce(into: Condition()) { condition, rule in
            condition.isForResources = condition.isForResources || !rule.resources.isEmpty
            condition.isForPaths = condition.isForPaths || !rule.paths.isEmpty
            for subject in rule.subjects {
                switch subject {
                case .user(let name): condition.users.insert(name)
                case .group(let name): condition.groups.insert(name)
                case .users, .everyone: condition.users = .all
                }
            }
        }
    }
}

extension FlowSchema {
    public enum Subject: Sendable, Equatable {
        case everyone
        case user(String)
        case group(String)
        case users(prefix: String)

        /// A service account, or all of a namespace by the name `*`.
        public static func serviceAccount(namespace: String, name: String) -> Subject {
            let prefix = "system:serviceaccount:\(namespace):"
            return name == "*" ? .users(prefix: prefix) : .user(prefix + name)
        }

        fileprivate func matches(_ request: RequestDigest) -> Bool {
            switch self {
            case .everyone: true
            case .user(let name): request.user == name
            case .group(let name): request.groups.contains(name)
            case .users(let prefix): request.user.hasPrefix(prefix)
            }
        }
    }

    /// Requests of some subjects for resources and paths.
    public final class Rule: Sendable {
        fileprivate let subjects: [Subject]
        fileprivate let resources: [ResourceRule]
        fileprivate let paths: [PathRule]

        public init(subjects: [Subject], resources: [ResourceRule], paths: [PathRule]) {
            (self.subjects, self.resources, self.paths) = (subjects, resources, paths)
        }

        fileprivate func matches(_ request: RequestDigest) -> Bool {
            guard subjects.contains(where: { $0.matches(request) }) else { return false }
            return request.isResource
                ? resources.contains { $0.matches(request) } : paths.contains { $0.matches(request) }
        }
    }

    /// A list of names, or all of them.
    private struct Names {
        let list: [String]
        let isEverything: Bool

        init(_ list: [String]) { (self.list, isEverything) = (list, list == ["*"]) }

        func contains(_ name: String) -> Bool { isEverything || list.contains(name) }
    }

    public final class ResourceRule: Sendable {
        private let verbs: Names
        private let groups: Names
        /// With subresources: `nodes/status`.
        private let resources: Names
        private let isForCluster: Bool
        private let namespaces: Names

        public init(verbs: [String], groups: [String], resources: [String], isForCluster: Bool, namespaces: [String]) {
            (self.verbs, self.groups, self.resources) = (Names(verbs), Names(groups), Names(resources))
            (self.isForCluster, self.namespaces) = (isForCluster, Names(namespaces))
        }

        fileprivate func matches(_ request: RequestDigest) -> Bool {
            guard verbs.contains(request.verb), groups.contains(request.group) else { return false }
            guard request.namespace.isEmpty ? isForCluster : namespaces.contains(request.namespace) else {
                return false
            }
            if request.subresource.isEmpty || resources.isEverything { return resources.contains(request.resource) }
            return resources.list.contains("\(request.resource)/\(request.subresource)")
        }
    }

    public final class PathRule: Sendable {
        private let verbs: Names
        private let paths: Names
        /// The beginnings of all paths below those named.
        private let prefixes: [String]

        public init(verbs: [String], paths: [String]) {
            (self.verbs, self.paths) = (Names(verbs), Names(paths))
            prefixes = paths.map { path in
                let prefix = path.hasSuffix("*") ? String(path.dropLast()) : path
                return prefix.hasSuffix("/") ? prefix : prefix + "/"
            }
        }

        fileprivate func matches(_ request: RequestDigest) -> Bool {
            guard verbs.contains(request.verb) else { return false }
            return paths.contains(request.path) || prefixes.contains(where: request.path.hasPrefix)
        }
    }
}
