public import APIErrors
import Authentication
public import Monitoring
public import Threads

/// Authorizes requests: asks each authorizer in turn until one allows or denies the request.
public struct Authorizer: Sendable {
    /// The authorizers of `--authorization-mode` that decide in this process and have no settings.
    public enum Mode: String, Sendable, CaseIterable {
        case rbac = "RBAC"
        /// Nodes may access their own objects and those that their pods need.
        case node = "Node"
        case alwaysAllow = "AlwaysAllow"
        case alwaysDeny = "AlwaysDeny"
    }

    private let chain: AuthorizerChain
    /// The steps of a chain that does not change. Spares each request a lock.
    private let fixedSteps: [AuthorizerChain.Step]?
    private let nodes: NodeAuthorizer

    /// - Parameter relations: How nodes are related to the stored objects.
    public init(modes: [Mode] = [.node, .rbac], relations: any NodeRelations = NoRelations()) {
        self.init(AuthorizerChain(modes.map(AuthorizerChain.Entry.mode)), relations: relations)
    }

    public init(_ chain: AuthorizerChain, relations: any NodeRelations = NoRelations()) {
        self.chain = chain
        fixedSteps = chain.canChange ? nil : chain.steps
        nodes = NodeAuthorizer(relations: relations)
    }

    /// The same authorizers with other node relations.
    public func withNodeRelations(_ relations: any NodeRelations) -> Authorizer {
        Authorizer(chain, relations: relations)
    }

    private var steps: [AuthorizerChain.Step] { fixedSteps ?? chain.steps }

    /// Whether an authorizer outside of this process may have to be asked.
    public var mayWait: Bool { chain.canChange || steps.contains { $0.external != nil } }

    public var families: [MetricFamily] { chain.families }

    // MARK: Decisions

    /// Whether the request is allowed as far as is known without asking anybody. Builds no reasons.
    ///
    /// - Complexity: O(rules of the user); about a microsecond for a user with few roles.
    public func allowsAtOnce(_ asked: Attributes, under policy: RBACPolicy) -> Bool {
        if asked.user.isMaster { return true }
        for step in steps {
            let isAllowed: Bool
            switch step.entry {
            case .mode(.rbac): isAllowed = policy.allows(asked)
            case .mode(.node): isAllowed = nodes.verdict(on: asked).decision == .allow
            case .mode(.alwaysAllow): isAllowed = true
            case .mode(.alwaysDeny): isAllowed = false
            case .policies(let policies): isAllowed = policies.allows(asked)
            case .external(let external):
                guard let known = external.knownVerdict(on: asked), known.decision != .deny else { return false }
                isAllowed = known.decision == .allow
            }
            if isAllowed {
                step.decisions.allowed.increment()
                return true
            }
        }
        return false
    }

    /// Returns the decision with its reason. Members of `system:masters` may do anything.
    ///
    /// The calling thread waits if somebody outside of this process has to be asked.
    public func verdict(on asked: Attributes, under policy: RBACPolicy) -> Verdict {
        var decision = Decision(asked)
        for step in steps where decision.isOpen {
            decision.add(
                verdict(of: step, on: asked, under: policy) ?? step.external?.waitForVerdict(on: asked), of: step)
        }
        return decision.verdict
    }

    /// The same without holding up a thread.
    ///
    /// - Parameter seats: Paused while somebody outside of this process is asked.
    public func decision(
        on asked: Attributes, under policy: RBACPolicy, pausing seats: (any Pausable)? = nil
    ) async -> Verdict {
        var decision = Decision(asked)
        for step in steps where decision.isOpen {
            if let verdict = verdict(of: step, on: asked, under: policy) {
                decision.add(verdict, of: step)
            } else {
                seats?.pause()
                defer { seats?.resume() }
                decision.add(await step.external?.verdict(on: asked), of: step)
            }
        }
        return decision.verdict
    }

    /// Throws 403 if the request is not allowed, and 500 if that could not be decided. May wait like
    /// ``verdict(on:under:)``.
    public func permit(_ asked: Attributes, under policy: RBACPolicy) throws(APIError) {
        if allowsAtOnce(asked, under: policy) { return }
        try asked.check(verdict(on: asked, under: policy))
    }

    /// What the authorizers have said so far.
    private struct Decision {
        private(set) var verdict: Verdict
        private var reasons: [String] = []
        private var errors: [String] = []

        init(_ asked: Attributes) { verdict = Verdict(asked.user.isMaster ? .allow : .noOpinion) }

        var isOpen: Bool { verdict.decision == .noOpinion }

        mutating func add(_ next: Verdict?, of step: AuthorizerChain.Step) {
            guard let next else { return }
            switch next.decision {
            case .allow:
                step.decisions.allowed.increment()
                verdict = next
            case .deny:
                step.decisions.denied.increment()
                verdict = next
            case .noOpinion:
                if !next.reason.isEmpty { reasons.append(next.reason) }
                if !next.error.isEmpty { errors.append(next.error) }
                verdict = Verdict(
                    .noOpinion, reason: reasons.joined(separator: "\n"),
                    error: errors.count < 2 ? errors.first ?? "" : "[\(errors.joined(separator: ", "))]")
            }
        }
    }

    /// Returns nil if somebody has to be asked.
    private func verdict(
        of step: AuthorizerChain.Step, on asked: Attributes, under policy: RBACPolicy
    ) -> Verdict? {
        switch step.entry {
        case .mode(.rbac): policy.verdict(on: asked)
        case .mode(.node): nodes.verdict(on: asked)
        case .mode(.alwaysAllow): Verdict(.allow)
        case .mode(.alwaysDeny): Verdict(.noOpinion, reason: "Everything is forbidden.")
        case .policies(let policies): policies.verdict(on: asked)
        case .external(let external): external.knownVerdict(on: asked)
        }
    }

    /// Why a list of a user's rules has not all of them.
    func problemsOfRules(of user: UserInfo) -> [String] {
        steps.compactMap { step in
            switch step.entry {
            case .mode(.node):
                user.nodeName == nil ? nil : "node authorizer does not support user rule resolution"
            case .external: "webhook authorizer does not support user rule resolution"
            case .policies: "ABAC authorizer does not support user rule resolution"
            case .mode: nil
            }
        }
    }
}

extension Attributes {
    /// Throws 403 if the request is not allowed, and 500 if that could not be decided.
    public func check(_ verdict: Verdict) throws(APIError) {
        if verdict.decision == .allow { return }
        guard verdict.error.isEmpty else { throw .failure("Internal Server Error: \(verdict.error)") }
        throw forbidden(reason: verdict.reason).triggered(by: .authorization)
    }
}

extension UserInfo {
    /// Whether the user is in `system:masters`, which no rule restricts.
    package var isMaster: Bool { groups.contains(Group.masters) }
}
