import APIErrors
import Kubernetes
import Monitoring
import Validation
import Wire

/// The admission plugins, which change or refuse writes before they are stored.
enum Admission {
    /// All plugins in Kubernetes' order. A new plugin needs its own file and an entry here. The flags accept only these names.
    ///
    /// Writes that follow a ``Recipe`` skip them. A plugin that has effects, or distinguishes callers or the values of a
    /// ``RecipeKind``'s variables, must refuse the ``Registry/rehearsal``.
    static let plugins: [any AdmissionPlugin] = [
        AlwaysAdmit(),
        NamespaceAutoProvision(),
        NamespaceLifecycle(),
        NamespaceExists(),
        LimitPodHardAntiAffinityTopology(),
        LimitRanger(),
        ServiceAccountPlugin(),
        NodeRestrictionPlugin(),
        TaintNodesByCondition(),
        AlwaysPullImages(),
        ImagePolicyWebhook(),
        PodSecurityPlugin(),
        PodNodeSelector(),
        PriorityPlugin(),
        DefaultTolerationSeconds(),
        PodTolerationRestriction(),
        EventRateLimit(),
        ExtendedResourceToleration(),
        DefaultStorageClass(),
        StorageObjectInUseProtection(),
        PodGroupProtection(),
        OwnerReferencesPermissionEnforcement(),
        PersistentVolumeClaimResize(),
        RuntimeClassPlugin(),
        CertificateApproval(),
        CertificateSigning(),
        ClusterTrustBundleAttest(),
        CertificateSubjectRestriction(),
        DefaultIngressClass(),
        DenyServiceExternalIPs(),
        PodTopologyLabels(),
        PodGroupWorkloadExists(),
        NodeDeclaredFeatureValidator(),
        JobValidation(),
        PodResizeValidator(),
        // Add new plugins above this line.
        MutatingAdmissionPolicyPlugin(),
        MutatingAdmissionWebhook(),
        ValidatingAdmissionPolicyPlugin(),
        ValidatingAdmissionWebhook(),
        ResourceQuotaPlugin(),
        AlwaysDeny(),
    ]

    /// Runs the mutating phase on an object that will be stored.
    ///
    /// If a policy or webhook changes the object, every plugin runs a second time, and so do the policies and webhooks
    /// whose reinvocationPolicy is IfNeeded.
    ///
    /// - Throws: 403 if a plugin refuses the object, 404 if its namespace does not exist, and errors of the store.
    static func mutate(_ request: inout AdmissionRequest) async throws(APIError) {
        let start = ContinuousClock.now
        do throws(APIError) { try await runMutating(&request) } catch {
            request.recordPhase(isMutating: true, isRejected: true, since: start)
            throw error
        }
        request.recordPhase(isMutating: true, isRejected: false, since: start)
    }

    private static func runMutating(_ request: inout AdmissionRequest) async throws(APIError) {
        let plugins = request.registry.admission.mutatingPlugins(for: request.object.type)
        try await run(plugins, on: &request)
        guard request.policyReinvocation.isNeeded || request.webhookReinvocation.isNeeded else { return }
        request.policyReinvocation.isRunning = true
        request.webhookReinvocation.isRunning = true
        try await run(plugins, on: &request)
    }

    private static func run(_ plugins: [any MutatingPlugin], on request: inout AdmissionRequest) async throws(APIError)
    {
        for plugin in plugins {
            // No webhook may see an incomplete object.
            try Budget.chargeRequest()
            try await plugin.mutate(&request)
        }
    }

    /// Runs the validating phase on a complete and valid object, or on a deletion.
    ///
    /// - Throws: As ``mutate(_:)``.
    static func validate(_ request: AdmissionRequest) async throws(APIError) {
        let start = ContinuousClock.now
        do throws(APIError) {
            for plugin in request.registry.admission.plugins(for: request.object.type) {
                try await plugin.validate(request)
                try Budget.chargeRequest()
            }
        } catch {
            request.recordPhase(isMutating: false, isRejected: true, since: start)
            throw error
        }
        request.recordPhase(isMutating: false, isRejected: false, since: start)
    }
}

extension AdmissionRequest {
    fileprivate func recordPhase(isMutating: Bool, isRejected: Bool, since start: ContinuousClock.Instant) {
        let duration: Duration = registry.rehearsal == nil ? start.duration(to: .now) : .zero
        recordPhase(isMutating: isMutating, isRejected: isRejected, taking: duration)
    }

    func recordPhase(isMutating: Bool, isRejected: Bool, taking duration: Duration) {
        let phase = AdmissionMetrics.Phase(isMutating: isMutating, operation: operationName, isRejected: isRejected)
        measure { $0.phases.observe(duration, phase) }
    }
}

/// The enabled plugins, with the webhooks and policies.
package final class AdmissionChain: Sendable {
    let settings: AdmissionSettings
    let metrics = AdmissionMetrics()
    let mutatingWebhooks = WebhookSource<AdmissionregistrationV1.MutatingWebhookConfiguration>()
    let validatingWebhooks = WebhookSource<AdmissionregistrationV1.ValidatingWebhookConfiguration>()
    let simulatedWebhooks = SimulatedWebhookWarnings()
    let mutatingPolicies = PolicySource<MutatingPolicy>()
    let validatingPolicies = PolicySource<ValidatingPolicy>()
    let defaultTolerations: EditPlan<Void>
    private let plugins: [any AdmissionPlugin]
    /// The plugins of each kind, so that a write runs only these.
    private let pluginsByType: [MessageType: [any AdmissionPlugin]]
    private let mutating: [any MutatingPlugin]
    private let mutatingByType: [MessageType: [any MutatingPlugin]]

    init(_ settings: AdmissionSettings) {
        self.settings = settings
        // The escalation check is not a plugin in Kubernetes, and no flag disables it.
        let plugins: [any AdmissionPlugin] = Admission.plugins.filter(settings.isEnabled) + [RoleEscalation()]
        var table: [MessageType: [any AdmissionPlugin]] = [:]
        for type in Schema.resourceTypes { table[type] = plugins.filter { $0.handles(type) } }
        self.plugins = plugins
        pluginsByType = table
        let mutating: [any MutatingPlugin] = plugins.compactMap { $0 as? any MutatingPlugin }
        self.mutating = mutating
        mutatingByType = table.keys.reduce(into: [:]) { all, type in all[type] = mutating.filter { $0.handles(type) } }
        defaultTolerations = settings.defaultTolerations.edits()
    }

    /// Whether a plugin is enabled.
    func has(_ plugin: (some AdmissionPlugin).Type) -> Bool { plugins.contains { type(of: $0) == plugin } }

    func plugins(for type: MessageType) -> [any AdmissionPlugin] {
        pluginsByType[type] ?? plugins.filter { $0.handles(type) }
    }

    func mutatingPlugins(for type: MessageType) -> [any MutatingPlugin] {
        mutatingByType[type] ?? mutating.filter { $0.handles(type) }
    }

    /// Loads the existing configurations and observes changes.
    func follow(_ registry: Registry) throws(APIError) {
        try mutatingWebhooks.follow(registry)
        try validatingWebhooks.follow(registry)
        try mutatingPolicies.follow(registry)
        try validatingPolicies.follow(registry)
    }
}

extension AdmissionChain {
    /// Whether policies or webhooks may evaluate expressions on any object.
    package var hasExpressions: Bool {
        !mutatingPolicies.active.isEmpty || !validatingPolicies.active.isEmpty || !mutatingWebhooks.table.isEmpty
            || !validatingWebhooks.table.isEmpty
    }
}
