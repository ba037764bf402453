import APIErrors
import Kubernetes
import Monitoring
import Synchronization
import Validation
import Wire

/// The admission plugins, which change or refuse writes before they are stored.
enum Admission {
    /// All plugins in Kubernetes' order. A new plugin needs its own file and an entry here. The flags accept only these names.
    ///
    /// Writes that follow a ``Recipe`` skip each ``ReusablePlugin``.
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

    /// Runs only the checks of the mutating phase, for an object that has been mutated before. Calls no policy or webhook.
    ///
    /// - Throws: As ``mutate(_:)``.
    static func checkWithoutMutating(_ request: AdmissionRequest) async throws(APIError) {
        var discarded = request
        try await run(request.plan.mutating.filter { !($0 is any DynamicPlugin) }, on: &discarded)
    }

    private static func runMutating(_ request: inout AdmissionRequest) async throws(APIError) {
        let plugins = request.registry.rehearsal?.mutatingPlugins(for: request) ?? request.plan.mutating
        try await run(plugins, on: &request)
        guard request.policyReinvocation.isNeeded || request.webhookReinvocation.isNeeded else { return }
        request.policyReinvocation.isRunning = true
        request.webhookReinvocation.isRunning = true
        try await run(plugins, on: &request)
    }

    private static func run(_ plugins: [any MutatingPlugin], on request: inout AdmissionRequest) async throws(APIError)
    {
        var clock = PluginClock(request, isMutating: true, count: plugins.count)
        defer { clock.publish() }
        for plugin in plugins {
            // No webhook may see an incomplete object.
            try Budget.chargeRequest()
            do throws(APIError) { try await plugin.mutate(&request) } catch {
                clock.record(plugin, isRejected: true)
                throw error
            }
            clock.record(plugin, isRejected: false)
        }
    }

    /// Runs the validating phase on a complete and valid object, or on a deletion.
    ///
    /// - Throws: As ``mutate(_:)``.
    static func validate(_ request: AdmissionRequest) async throws(APIError) {
        try await validate(
            request, by: request.registry.rehearsal?.validatingPlugins(for: request) ?? request.plan.validating)
    }

    static func validate(_ request: AdmissionRequest, by plugins: [any AdmissionPlugin]) async throws(APIError) {
        let start = ContinuousClock.now
        do throws(APIError) {
            var clock = PluginClock(request, isMutating: false, count: plugins.count)
            defer { clock.publish() }
            for plugin in plugins {
                do throws(APIError) { try await plugin.validate(request) } catch {
                    clock.record(plugin, isRejected: true)
                    throw error
                }
                clock.record(plugin, isRejected: false)
                try Budget.chargeRequest()
            }
        } catch {
            request.recordPhase(isMutating: false, isRejected: true, since: start)
            throw error
        }
        // Otherwise the phase goes on for each write, and is counted then.
        guard request.registry.rehearsal?.hasPerWritePlugins != true else { return }
        request.recordPhase(isMutating: false, isRejected: false, since: start)
    }
}

/// Times the plugins of one phase, which run one after the other.
private struct PluginClock {
    /// Nil in a rehearsal.
    private let metrics: AdmissionMetrics?
    private let isMutating: Bool
    private let operation: String
    private var last: ContinuousClock.Instant = .now
    private var measured: [(duration: Duration, properties: AdmissionMetrics.PluginRun)] = []

    init(_ request: borrowing AdmissionRequest, isMutating: Bool, count: Int) {
        metrics = request.registry.rehearsal == nil ? request.registry.admission.metrics : nil
        operation = request.operationName
        self.isMutating = isMutating
        measured.reserveCapacity(count)
    }

    func publish() { metrics?.plugins.observe(all: measured) }

    mutating func record(_ plugin: some AdmissionPlugin, isRejected: Bool) {
        let now: ContinuousClock.Instant = .now
        let phase = AdmissionMetrics.Phase(isMutating: isMutating, operation: operation, isRejected: isRejected)
        measured.append((last.duration(to: now), .init(plugin: ObjectIdentifier(type(of: plugin)), phase: phase)))
        last = now
    }
}

extension AdmissionRequest {
    fileprivate func recordPhase(isMutating: Bool, isRejected: Bool, since start: ContinuousClock.Instant) {
        let duration: Duration = registry.rehearsal == nil ? start.duration(to: .now) : .zero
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
    let mutatingPolicies = PolicySource<MutatingPolicy>()
    let validatingPolicies = PolicySource<ValidatingPolicy>()
    let defaultTolerations: EditPlan<Void>
    let plugins: [any AdmissionPlugin]
    let enforcesQuotas: Bool
    let requiresNamespaces: Bool
    private let plans: Mutex<(generation: UInt64, byClass: [WriteClass: WritePlan])> = Mutex((0, [:]))

    init(_ settings: AdmissionSettings) {
        self.settings = settings
        // The escalation check is not a plugin in Kubernetes, and no flag disables it.
        plugins = Admission.plugins.filter(settings.isEnabled) + [RoleEscalation()]
        enforcesQuotas = settings.isEnabled(ResourceQuotaPlugin())
        requiresNamespaces = settings.isEnabled(NamespaceLifecycle())
        defaultTolerations = settings.defaultTolerations.edits()
    }

    /// O(1), except for the first write of a class after a change of the configuration.
    func plan(for write: WriteClass, _ registry: Registry) -> WritePlan {
        let generation: UInt64 = registry.hub.generation
        if let known = plans.withLock({ $0.generation == generation ? $0.byClass[write] : nil }) { return known }
        let plan: WritePlan = Budget.suspended { WritePlan(write, self, registry.resources.current) }
        plans.withLock { plans in
            if plans.generation < generation { plans = (generation, [:]) }
            if plans.generation == generation { plans.byClass[write] = plan }
        }
        return plan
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
