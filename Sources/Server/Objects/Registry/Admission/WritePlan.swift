import Validation
import Wire

/// The writes that have the same ``WritePlan``.
struct WriteClass: Hashable, Sendable {
    let verb: AdmissionRequest.Verb
    /// The resource's kind in the request's version.
    let servedType: MessageType
    /// The type that plugins see: the stored kind, or the body of a subresource.
    let objectType: MessageType
    let subresource: String?
    private let isOfScale: Bool

    init(_ verb: AdmissionRequest.Verb, _ operation: Operation, objectType: MessageType, isOfScale: Bool = false) {
        self.verb = verb
        self.objectType = objectType
        servedType = operation.servedType
        subresource = operation.subresource?.name
        self.isOfScale = isOfScale
    }

    var isCreation: Bool { verb == .create && subresource == nil }
    /// The subresource for webhooks and policies. Plugins see a write of `scale` as one of the object.
    var shownSubresource: String { isOfScale ? "scale" : subresource ?? "" }

    /// A kind has few classes, and comparing them is faster than hashing their texts.
    func hash(into hasher: inout Hasher) { hasher.combine(servedType) }
}

/// The admission steps of one resource, subresource and verb. Valid for one ``ConfigurationGeneration``.
final class WritePlan: Sendable {
    /// The policies and webhooks whose rules match. Their selectors and conditions are evaluated for each request.
    struct Matched: Sendable {
        let mutatingPolicies: [PolicySource<MutatingPolicy>.Entry]
        let validatingPolicies: [PolicySource<ValidatingPolicy>.Entry]
        let mutatingWebhooks: [WebhookTable.Match]
        let validatingWebhooks: [WebhookTable.Match]
    }

    let write: WriteClass
    /// The other kinds in which the resource's objects are served.
    let equivalents: [MessageType]
    let matched: Matched
    let mutating: [any MutatingPlugin]
    let validating: [any AdmissionPlugin]
    /// The scopes of all its policies and webhooks.
    fileprivate let scopes: [RequestScope]

    init(_ write: WriteClass, _ chain: AdmissionChain, _ catalog: ResourceCatalog) {
        let equivalents: [MessageType] = catalog.equivalents(of: write.servedType)
        func matches(_ resources: MatchedResources?) -> Bool { resources?.mayMatch(write, equivalents) ?? false }
        let matched: Matched = Matched(
            mutatingPolicies: chain.mutatingPolicies.active.filter { matches($0.policy.resources) },
            validatingPolicies: chain.validatingPolicies.active.filter { matches($0.policy.resources) },
            mutatingWebhooks: chain.mutatingWebhooks.table.matches(write, equivalents),
            validatingWebhooks: chain.validatingWebhooks.table.matches(write, equivalents))
        var plugins: [any AdmissionPlugin] = []
        var scopes: [RequestScope] = []
        for plugin in chain.plugins where plugin.handles(write.objectType) {
            let own: [RequestScope]? = (plugin as? any DynamicPlugin)?.scopes(in: matched)
            if own?.isEmpty != true { plugins.append(plugin) }
            scopes += own ?? []
        }
        self.write = write
        self.equivalents = equivalents
        self.matched = matched
        self.scopes = scopes
        mutating = plugins.compactMap { $0 as? any MutatingPlugin }.filter { $0.mutates(write) }
        validating = plugins.filter { $0.validates(write) }
    }
}

extension Registry {
    /// Whether an operation may call a webhook for admission or conversion.
    package func mayCallWebhooks(_ operation: Operation) -> Bool {
        if operation.definition?.custom?.webhook != nil { return true }
        return anyPlan(of: operation) { plan in
            (plan.matched.mutatingWebhooks + plan.matched.validatingWebhooks).contains {
                $0.scope.mayInclude(namespaceOf: operation, self)
            }
        }
    }

    /// Whether a policy or a webhook may apply to a write.
    package func mayEvaluateExpressions(_ operation: Operation) -> Bool {
        anyPlan(of: operation) { $0.scopes.contains { $0.mayInclude(namespaceOf: operation, self) } }
    }

    /// Whether one of the plans that an operation may follow passes a test.
    private func anyPlan(of operation: Operation, passes test: (WritePlan) -> Bool) -> Bool {
        func applies(to verb: AdmissionRequest.Verb) -> Bool {
            test(admission.plan(for: WriteClass(verb, operation, objectType: operation.type), self))
        }
        switch operation.verb {
        case .get, .list, .watch: return false
        // An eviction also updates its pod and a disruption budget.
        case .create: return operation.subresource?.name == "eviction" ? admission.hasExpressions : applies(to: .create)
        // These may create the object.
        case .update, .patch: return applies(to: .update) || operation.mayCreate && applies(to: .create)
        case .delete, .deletecollection: return applies(to: .delete)
        }
    }
}

extension Operation {
    /// Of an update or a patch.
    fileprivate var mayCreate: Bool {
        subresource == nil && (verb == .update ? type.traits.contains(.createdByUpdate) : write.patch == .apply)
    }
}
