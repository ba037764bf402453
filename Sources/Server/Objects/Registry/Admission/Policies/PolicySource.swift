import APIErrors
import Kubernetes
import Synchronization
import Wire

/// The compiled expressions of a policy.
protocol PolicyExpressions: Sendable {
    associatedtype Policy: PolicyObject
    associatedtype Binding: PolicyBindingObject
    init(_ policy: Policy)
}

/// A policy that has bindings.
final class ActivePolicy<Expressions: PolicyExpressions>: Sendable {
    let name: String
    /// Nil for a policy that an earlier version of the program accepted without any.
    let resources: MatchedResources?
    let parameterKind: ParameterKind?
    let ignoresFailures: Bool
    private let policy: Expressions.Policy
    private let compiled = Mutex<Expressions?>(nil)

    fileprivate init(_ policy: Expressions.Policy) {
        let spec = policy.spec
        name = policy.metadata.name
        resources = spec.matchConstraints.map(MatchedResources.init)
        parameterKind = spec.paramKind.map(ParameterKind.init)
        ignoresFailures = spec.failurePolicy == "Ignore"
        self.policy = policy
    }

    /// The expressions, compiled when the first request needs them.
    var expressions: Expressions {
        compiled.withLock { compiled in
            if let compiled { return compiled }
            let new = Budget.suspended { Expressions(policy) }
            compiled = new
            return new
        }
    }

    func scopes(with bindings: [PolicyBinding]) -> [RequestScope] {
        // A missing kind of parameters fails a request, whatever the bindings select.
        let selectors: [RequestSelector?] = parameterKind == nil ? bindings.map(\.resources?.selector) : [nil]
        return selectors.map { RequestScope(selectors: [resources?.selector, $0].compactMap { $0 }) }
    }

    /// Whether this is the same generation of the same policy.
    fileprivate func isCurrent(_ metadata: MetaV1.ObjectMeta) -> Bool {
        let own = policy.metadata
        return own.uid == metadata.uid && own.generation == metadata.generation
    }
}

struct PolicyBinding: Sendable {
    let name: String
    /// Nil for all requests that the policy applies to.
    let resources: MatchedResources?
    let parameters: ParameterReference?
    /// `Deny`, `Warn` and `Audit`, for a validating policy.
    let actions: [String]

    /// Whether it belongs to a validating policy, and only audits or warns.
    var onlyReports: Bool { !actions.isEmpty && !actions.contains("Deny") }

    fileprivate init(_ binding: some PolicyBindingObject) {
        let spec = binding.spec
        name = binding.metadata.name
        resources = spec.matchResources.map(MatchedResources.init)
        parameters = spec.paramRef.map(ParameterReference.init)
        actions = spec.validationActions
    }
}

/// The policies of one kind, synchronized with the store.
final class PolicySource<Expressions: PolicyExpressions>: Sendable {
    typealias Entry = (policy: ActivePolicy<Expressions>, bindings: [PolicyBinding])

    private struct Table {
        var generation = 0
        var entries: [Entry] = []
    }

    private let policies = ObservedObjects<Expressions.Policy>()
    private let bindings = ObservedObjects<Expressions.Binding>()
    /// Counts changes. Observers do nothing else, since writers wait for them.
    private let generation = Atomic<Int>(0)
    private let table = Mutex(Table())

    /// Loads the existing objects and observes changes.
    func follow(_ registry: Registry) throws(APIError) {
        try policies.follow(registry)
        try bindings.follow(registry)
        registry.hub.observe([Expressions.Policy.messageType, Expressions.Binding.messageType]) { [weak self] _ in
            self?.generation.add(1, ordering: .releasing)
        }
        generation.add(1, ordering: .releasing)
    }

    /// The policies that have bindings, by name.
    var active: [Entry] {
        let now = generation.load(ordering: .acquiring)
        return table.withLock { table in
            if table.generation != now { table = Table(generation: now, entries: entries(after: table.entries)) }
            return table.entries
        }
    }

    /// - Parameter old: The previous entries, whose policies stay compiled if they have not changed.
    private func entries(after old: [Entry]) -> [Entry] {
        let known = Dictionary(old.map { ($0.policy.name, $0.policy) }) { one, _ in one }
        let bindings = Dictionary(grouping: bindings.current, by: \.spec.policyName)
        return policies.current.sorted { $0.metadata.name.precedes($1.metadata.name) }.compactMap { policy in
            guard let own = bindings[policy.metadata.name] else { return nil }
            let before = known[policy.metadata.name].flatMap { $0.isCurrent(policy.metadata) ? $0 : nil }
            return (
                before ?? ActivePolicy(policy),
                own.sorted { $0.metadata.name.precedes($1.metadata.name) }.map(PolicyBinding.init)
            )
        }
    }
}
