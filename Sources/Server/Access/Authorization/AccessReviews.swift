public import APIErrors
public import Authentication
public import Kubernetes
public import Wire

/// Evaluates the reviews of authorization.k8s.io, which return what a user may do.
public struct AccessReviews: Sendable {
    private let authorizer: Authorizer
    private let policy: RBACPolicy

    public init(authorizer: Authorizer, policy: RBACPolicy) {
        self.authorizer = authorizer
        self.policy = policy
    }

    /// Returns the response to a review that `caller` sent, or nil if `review` has another type.
    ///
    /// - Parameter namespace: The namespace in the request's path; empty if there is none.
    /// - Throws: 422 for an invalid review, 400 for a rules review without a namespace.
    public func evaluate(
        _ review: Message, caller: UserInfo, namespace: String = ""
    ) throws(APIError) -> Message? {
        if let review = AuthorizationV1.SelfSubjectAccessReview(review) {
            return try evaluate(review, caller: caller).tree
        }
        if let review = AuthorizationV1.SubjectAccessReview(review) {
            return try evaluate(review).tree
        }
        if var review = AuthorizationV1.LocalSubjectAccessReview(review) {
            if review.metadata.namespace.isEmpty { review.metadata.namespace = namespace }
            return try evaluate(review).tree
        }
        if let review = AuthorizationV1.SelfSubjectRulesReview(review) {
            return try evaluate(review, caller: caller).tree
        }
        return nil
    }

    /// Evaluates a SelfSubjectAccessReview.
    public func evaluate(
        _ review: AuthorizationV1.SelfSubjectAccessReview, caller: UserInfo
    ) throws(APIError) -> AuthorizationV1.SelfSubjectAccessReview {
        let question = Question(review.spec.resourceAttributes, review.spec.nonResourceAttributes)
        try Self.check(
            question.faults + ReviewedSelectors.faults(question.resource) + Self.faults(of: review.metadata))
        var answer = review
        answer.status = status(of: question, asking: caller)
        return answer
    }

    /// Evaluates a SubjectAccessReview.
    public func evaluate(
        _ review: AuthorizationV1.SubjectAccessReview
    ) throws(APIError) -> AuthorizationV1.SubjectAccessReview {
        let question = Question(review.spec.resourceAttributes, review.spec.nonResourceAttributes)
        try Self.check(
            question.faults + review.spec.subjectFaults
                + ReviewedSelectors.faults(question.resource) + Self.faults(of: review.metadata))
        var answer = review
        answer.status = status(of: question, asking: review.spec.subject)
        return answer
    }

    /// Evaluates a LocalSubjectAccessReview.
    public func evaluate(
        _ review: AuthorizationV1.LocalSubjectAccessReview
    ) throws(APIError) -> AuthorizationV1.LocalSubjectAccessReview {
        let question = Question(review.spec.resourceAttributes, review.spec.nonResourceAttributes)
        var faults =
            question.faults + review.spec.subjectFaults
            + ReviewedSelectors.faults(question.resource)
        faults += Self.faults(of: review.metadata, hasNamespace: true)
        if let asked = question.resource, asked.namespace != review.metadata.namespace {
            faults.append(
                .invalid(
                    "spec.resourceAttributes.namespace", asked.namespace.quoted,
                    "must match metadata.namespace"))
        }
        if let asked = question.path {
            faults.append(
                .invalid(
                    "spec.nonResourceAttributes", asked.internalJSON,
                    "disallowed on this kind of request"))
        }
        try Self.check(faults)
        var answer = review
        answer.status = status(of: question, asking: review.spec.subject)
        return answer
    }

    /// Evaluates a SelfSubjectRulesReview.
    public func evaluate(
        _ review: AuthorizationV1.SelfSubjectRulesReview, caller: UserInfo
    ) throws(APIError) -> AuthorizationV1.SelfSubjectRulesReview {
        guard !review.spec.namespace.isEmpty else { throw .badRequest("no namespace on request") }
        let held = policy.rules(of: caller, in: review.spec.namespace)
        for rule in held.rules { try Budget.chargeRequest(bytes: rule.responseBytes) }
        var answer = review
        answer.status.resourceRules = held.rules.filter { !$0.resources.isEmpty }.map { rule in
            AuthorizationV1.ResourceRule {
                $0.verbs = rule.verbs
                $0.apiGroups = rule.apiGroups
                $0.resources = rule.resources
                $0.resourceNames = rule.resourceNames
            }
        }
        answer.status.nonResourceRules = held.rules.filter { !$0.nonResourceURLs.isEmpty }
            .map { rule in
                AuthorizationV1.NonResourceRule {
                    $0.verbs = rule.verbs
                    $0.nonResourceURLs = rule.nonResourceURLs
                }
            }
        let problems = authorizer.problemsOfRules(of: caller)
        if !problems.isEmpty { answer.status.incomplete = true }
        let faults = problems + held.faults
        if !faults.isEmpty { answer.status.evaluationError = RBACPolicy.list(faults) }
        return answer
    }

    private func status(
        of question: Question, asking user: UserInfo
    ) -> AuthorizationV1.SubjectAccessReviewStatus {
        let verdict = authorizer.verdict(on: question.attributes(of: user), under: policy)
        return AuthorizationV1.SubjectAccessReviewStatus {
            $0.allowed = verdict.decision == .allow
            $0.denied = verdict.decision == .deny
            $0.reason = verdict.reason
            $0.evaluationError = ((verdict.error.isEmpty ? [] : [verdict.error]) + question.selectorProblems)
                .joined(separator: "; ")
        }
    }

    /// Rejects all metadata except the fields that the server clears in every create request.
    private static func faults(of metadata: MetaV1.ObjectMeta, hasNamespace: Bool = false) -> [APIError.Cause] {
        var others = metadata
        for field in ignoredMetadata { others.tree[field] = nil }
        guard !others.tree.isEmpty else { return [] }
        let shown = String(decoding: Value.message(metadata.tree).json, as: UTF8.self)
        return [.invalid("metadata", shown, hasNamespace ? "must be empty except for namespace" : "must be empty")]
    }

    private static let ignoredMetadata = [
        "namespace", "managedFields", "uid", "selfLink", "creationTimestamp", "deletionTimestamp",
        "deletionGracePeriodSeconds",
    ]

    private static func check(_ faults: [APIError.Cause]) throws(APIError) {
        guard !faults.isEmpty else { return }
        // Kubernetes omits the kind
        throw .invalid(GroupKind(group: "authorization.k8s.io", kind: ""), "", causes: faults)
    }
}

/// The attributes of a review: a resource or a path.
private struct Question {
    let resource: AuthorizationV1.ResourceAttributes?
    let path: AuthorizationV1.NonResourceAttributes?

    init(
        _ resource: AuthorizationV1.ResourceAttributes?,
        _ path: AuthorizationV1.NonResourceAttributes?
    ) {
        self.resource = resource
        self.path = path
    }

    var faults: [APIError.Cause] {
        switch (resource, path) {
        case (nil, nil):
            [
                .invalid(
                    "spec.resourceAttributes", "null",
                    "exactly one of nonResourceAttributes or "
                        + "resourceAttributes must be specified")
            ]
        case (.some, let path?):
            [
                .invalid(
                    "spec.nonResourceAttributes", path.internalJSON,
                    "cannot be specified in combination with resourceAttributes")
            ]
        default: []
        }
    }

    func attributes(of user: UserInfo) -> Attributes {
        guard let resource else {
            return Attributes(user: user, verb: path?.verb ?? "", path: path?.path ?? "")
        }
        var attributes = Attributes(
            user: user, verb: resource.verb, apiGroup: resource.group,
            apiVersion: resource.version.isEmpty ? "*" : resource.version, resource: resource.resource,
            subresource: resource.subresource, namespace: resource.namespace,
            name: resource.name)
        let selectors = ReviewedSelectors(resource)
        attributes.fieldRequirements = selectors.fields
        attributes.labelSelector = selectors.labels
        return attributes
    }

    /// The errors in the selectors.
    var selectorProblems: [String] { resource.map { ReviewedSelectors($0).problems } ?? [] }
}

extension AuthorizationV1.NonResourceAttributes {
    /// The text in Kubernetes' messages, which has the names of Go's fields.
    fileprivate var internalJSON: String {
        "{\"Path\":\(path.quoted),\"Verb\":\(verb.quoted)}"
    }
}

extension AuthorizationV1.SubjectAccessReviewSpec {
    fileprivate var subject: UserInfo {
        UserInfo(name: user, uid: uid, groups: groups, extra: extra)
    }

    fileprivate var subjectFaults: [APIError.Cause] {
        guard user.isEmpty, groups.isEmpty else { return [] }
        return [.invalid("spec.user", "\"\"", "at least one of user or group must be specified")]
    }
}
