internal import Wire

extension Library {
    /// Kubernetes' functions of the variable `authorizer`.
    static let authorization = Library(
        signatures: """
            .path(authorizer, string) pathCheck
            .group(authorizer, string) groupCheck
            .serviceAccount(authorizer, string, string) authorizer
            .resource(groupCheck, string) resourceCheck
            .subresource(resourceCheck, string) resourceCheck
            .namespace(resourceCheck, string) resourceCheck
            .name(resourceCheck, string) resourceCheck
            .fieldSelector(resourceCheck, string) resourceCheck
            .labelSelector(resourceCheck, string) resourceCheck
            .check(pathCheck, string) decision
            .check(resourceCheck, string) decision
            .allowed(decision) bool
            .reason(decision) string
            .errored(decision) bool
            .error(decision) string
            """,
        functions: [
            "path": step(.user, then: .path, isRequired: true) { $0.path = $1 },
            "group": step(.user, then: .group) { $0.group = $1 },
            "resource": step(.group, then: .resource, isRequired: true) { $0.resource = $1 },
            "subresource": step(.resource, then: .resource) { $0.subresource = $1 },
            "namespace": step(.resource, then: .resource) { $0.namespace = $1 },
            "name": step(.resource, then: .resource) { $0.name = $1 },
            "fieldSelector": step(.resource, then: .resource) { $0.fieldSelector = $1 },
            "labelSelector": step(.resource, then: .resource) { $0.labelSelector = $1 },
            "serviceAccount": { (a) throws(EvaluationError) in
                guard case .authorization(var question) = a[0], question.stage == .user else { throw .noSuchOverload }
                let (namespace, name) = (try text(a[1]), try text(a[2]))
                guard Syntax.dnsSubdomain(name).isEmpty else { throw EvaluationError("Invalid service account name") }
                guard Syntax.dnsLabel(namespace).isEmpty else {
                    throw EvaluationError("Invalid service account namespace")
                }
                question.subject.account = AuthorizationQuestion.Account(namespace: namespace, name: name)
                return .authorization(question)
            },
            "check": { (a) throws(EvaluationError) in
                guard case .authorization(let question) = a[0], question.stage == .path || question.stage == .resource
                else { throw .noSuchOverload }
                var subject = question.subject
                subject.verb = try text(a[1])
                return .decision(question.decide(subject))
            },
            "allowed": { (a) throws(EvaluationError) in .bool(try decision(a[0]).isAllowed) },
            "reason": { (a) throws(EvaluationError) in .string(try decision(a[0]).reason) },
            "errored": { (a) throws(EvaluationError) in .bool(try !decision(a[0]).error.isEmpty) },
            "error": { (a) throws(EvaluationError) in .string(try decision(a[0]).error) },
        ])

    private static func decision(_ value: CELValue) throws(EvaluationError) -> AuthorizationDecision {
        guard case .decision(let decision) = value else { throw .noSuchOverload }
        return decision
    }

    /// A function that adds one text to a question.
    private static func step(
        _ stage: AuthorizationQuestion.Stage, then next: AuthorizationQuestion.Stage, isRequired: Bool = false,
        _ set: @escaping @Sendable (inout AuthorizationQuestion.Subject, String) -> Void
    ) -> Function.Evaluate {
        { (a) throws(EvaluationError) in
            guard case .authorization(var question) = a[0], question.stage == stage else { throw .noSuchOverload }
            let text = try text(a[1])
            if isRequired, text.allSatisfy(\.isWhitespace) {
                throw EvaluationError("\(next == .path ? "path" : "resource") must not be empty")
            }
            set(&question.subject, text)
            question.stage = next
            return .authorization(question)
        }
    }
}
