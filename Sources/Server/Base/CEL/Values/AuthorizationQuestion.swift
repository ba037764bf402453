/// A question about the rights of a user, which an expression builds step by step:
/// `authorizer.group('apps').resource('deployments').check('create')`.
public struct AuthorizationQuestion: Sendable {
    enum Stage: Sendable {
        case user, path, group, resource

        var type: CELType.OpaqueType {
            switch self {
            case .user: .authorizer
            case .path: .pathCheck
            case .group: .groupCheck
            case .resource: .resourceCheck
            }
        }
    }

    /// What is asked. Empty texts are not part of the question.
    public struct Subject: Hashable, Sendable {
        /// A service account; nil for the user of the request.
        public var account: Account?
        /// A path that is no resource, such as `/healthz`.
        public var path = ""
        public var group = ""
        public var resource = ""
        public var subresource = ""
        public var namespace = ""
        public var name = ""
        public var fieldSelector = ""
        public var labelSelector = ""
        public var verb = ""

        public init() {}
    }

    public struct Account: Hashable, Sendable {
        public let namespace: String
        public let name: String
    }

    public typealias Decide = @Sendable (Subject) -> AuthorizationDecision

    var stage = Stage.user
    var subject = Subject()
    let decide: Decide

    /// The value of the variable `authorizer`.
    public init(_ decide: @escaping Decide) { self.decide = decide }

    /// The value of the variable `authorizer.requestResource`.
    public init(resource: Subject, _ decide: @escaping Decide) {
        self.init(decide)
        (subject, stage) = (resource, .resource)
    }
}

/// The answer to an ``AuthorizationQuestion``.
public struct AuthorizationDecision: Hashable, Sendable {
    public let isAllowed: Bool
    public let reason: String
    /// Empty if the decision was made.
    public let error: String

    public init(isAllowed: Bool, reason: String = "", error: String = "") {
        self.isAllowed = isAllowed
        self.reason = reason
        self.error = error
    }
}
