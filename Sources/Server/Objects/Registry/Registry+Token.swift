import APIErrors
import Authentication
public import Kubernetes
import Wire

extension Registry {
    /// Issues a token for a service account, bound to a pod, secret or node if the request names one.
    func requestToken(_ operation: Operation) async throws(APIError) -> Outcome {
        guard operation.verb == .create else { throw .methodNotAllowed }
        var proposal: Proposal = try proposal(in: operation)
        guard var sent = AuthenticationV1.TokenRequest(try inNamespace(proposal.object, operation)) else {
            throw .badRequest("the body is no TokenRequest")
        }
        sent.spec.expirationSeconds = sent.spec.expirationSeconds ?? TokenRequests.lifetimeSecondsDefault
        proposal.object = sent.tree
        await recordOwners(of: &proposal.object, OwnedWrite(sent: proposal.sent), operation)
        var admission = admissionRequest(proposal, operation)
        try await Admission.mutate(&admission)
        var main = operation
        main.subresource = nil
        let stored: EncodedObject = try get(main)
        if operation.isAuthorized(before: stored.revision) { try await authorizeAgain(operation) }
        let account = CoreV1.ServiceAccount(unchecked: try stored.tree()).metadata
        let request = try tokens.completed(
            AuthenticationV1.TokenRequest(unchecked: admission.object), for: account, now: environment.now())
        admission.object = request.tree
        try await Admission.validate(admission)
        var binding = TokenRequests.Binding()
        if let bound = try tokens.boundObject(of: request) {
            try look(up: bound, in: account.namespace, into: &binding)
            try await authorizeAgain(operation)
        }
        let id = environment.makeUID()
        let answer = try tokens.issue(request, for: account, binding: binding, now: environment.now(), id: id)
        if let asked = request.spec.expirationSeconds, let given = answer.spec.expirationSeconds, given < asked {
            operation.warnings.add("requested expiration of \(asked) seconds shortened to \(given) seconds")
        }
        operation.audit?.annotate("authentication.kubernetes.io/issued-credential-id", "JTI=\(id)")
        return .tree(answer.tree, status: 201)
    }

    private func look(
        up bound: TokenRequests.BoundObject, in namespace: String,
        into binding: inout TokenRequests.Binding
    ) throws(APIError) {
        switch bound.what {
        case .pod:
            let pod: CoreV1.Pod = try existing(namespace, bound.name)
            binding.pod = pod
            if !pod.spec.nodeName.isEmpty {
                let node: CoreV1.Node? = try find(namespace: nil, name: pod.spec.nodeName)
                binding.node = node?.metadata
            }
        case .secret:
            let secret: CoreV1.Secret = try existing(namespace, bound.name)
            binding.secret = secret.metadata
        case .node:
            let node: CoreV1.Node = try existing(nil, bound.name)
            binding.node = node.metadata
        case .serviceAccount: break
        }
    }

    func existing<Kind: MessageView>(
        _ namespace: String?, _ name: String
    ) throws(APIError) -> Kind {
        guard let found: Kind = try find(namespace: namespace, name: name) else {
            throw .notFound(GroupResource(Kind.messageType), name)
        }
        return found
    }

    /// Returns the object that a token depends on, for its verification.
    public func found(
        _ what: ServiceAccountTokens.Bound, namespace: String, name: String
    ) throws(APIError) -> ServiceAccountTokens.Found? {
        switch what {
        case .serviceAccount:
            return try header(CoreV1.ServiceAccount.messageType, namespace: namespace, name: name).map { .init($0) }
        case .pod: return try header(CoreV1.Pod.messageType, namespace: namespace, name: name).map { .init($0) }
        case .node: return try header(CoreV1.Node.messageType, namespace: nil, name: name).map { .init($0) }
        case .secret:
            let secret: CoreV1.Secret? = try find(namespace: namespace, name: name)
            return secret.map { .init($0) }
        }
    }

    /// Returns the Secret of a bootstrap token, for its verification.
    public func bootstrapSecret(_ name: String) throws(APIError) -> CoreV1.Secret? {
        try find(namespace: BootstrapToken.namespace, name: name)
    }
}

extension ServiceAccountTokens.Found {
    fileprivate init(_ header: ObjectHeader) { self.init(uid: header.uid, deletedAt: header.deletionTimestamp) }

    fileprivate init(_ secret: CoreV1.Secret) {
        let metadata: MetaV1.ObjectMeta = secret.metadata
        self.init(
            uid: metadata.uid, deletedAt: metadata.deletionTimestamp, token: secret.data["token"] ?? [],
            labels: metadata.labels)
        revokedThrough = Int64(metadata.generation)
    }
}
