import APIErrors
import Kubernetes
import StoreCore
import Validation
import Wire

/// Refuses objects that lack what the namespace's quotas demand. The limits are checked when the object is stored, and
/// here for a dry run.
struct ResourceQuotaPlugin: AdmissionPlugin {
    func handles(_ type: MessageType) -> Bool {
        QuotaUsage.counts(type) && !type.isReview || type === CoreV1.Event.messageType
    }

    func mayAct(onWritesLike request: AdmissionRequest) -> Bool {
        !request.registry.quotas.current(in: request.namespace).isEmpty
            || !request.registry.admission.settings.limitedResources.isEmpty
    }

    func validates(_ write: WriteClass) -> Bool { write.verb != .delete && write.subresource != "status" }

    func validate(_ request: AdmissionRequest) async throws(APIError) {
        if case .batch = request.registry.storage { try await request.registry.countQuotasOfBatch(for: request) }
        let quotas = request.registry.quotas.current(in: request.namespace)
        if request.object.type === CoreV1.Event.messageType { return try limitEvents(request, by: quotas) }
        let limited = request.registry.admission.settings.limitedResources
        guard !quotas.isEmpty || !limited.isEmpty,
            QuotaRequirements.concern(request.object, old: request.old, subresource: request.subresource)
        else { return }
        for quota in quotas.sorted(by: { $0.metadata.name.precedes($1.metadata.name) }) {
            if let why = QuotaRequirements.refusal(of: request.object, by: quota) { throw request.refusal(why) }
        }
        let registry = request.registry
        if !limited.isEmpty {
            switch LimitedResource.refusal(
                of: request.object, old: request.old, limits: limited, quotas: quotas, now: registry.environment.now())
            {
            case nil: break
            case .resources(let names): throw request.refusal("insufficient quota to consume: \(names)")
            case .scopes(let scopes): throw .failure("insufficient quota to match these scopes: \(scopes)")
            }
        }
        // What writes, counts.
        guard !registry.writes(request.operation) else { return }
        let changes = registry.usage(from: request.old, to: request.object, request.operation)
        var found: [[UInt8]?] = []
        do throws(StoreError) {
            for change in changes { found.append(try registry.storage.get(change.key)?.value) }
        } catch { throw APIError(store: error) }
        if let why = Registry.refusal(of: changes, by: found) { throw request.refusal(why).triggered(by: .quota) }
    }
}

extension ResourceQuotaPlugin {
    /// Kubernetes has no quota for Events. They are counted in the store and not in a quota's status, since they are many, and
    /// expire without a request. Concurrent creates can therefore exceed the limit.
    private func limitEvents(_ request: AdmissionRequest, by quotas: [CoreV1.ResourceQuota]) throws(APIError) {
        let name: String = "count/events"
        for quota in quotas where request.old == nil {
            guard let limit = quota.spec.hard[name], quota.includes(request.object) else { continue }
            let storage: ObjectStorage = request.registry.storage
            let events = request.registry.hub.range(of: request.object.type, namespace: request.namespace)
            let used: Int
            do throws(StoreError) { used = try storage.count(events, at: storage.revision) } catch {
                throw APIError(store: error)
            }
            guard used < limit.units else {
                throw request.refusal(
                    "exceeded quota: \(quota.metadata.name), requested: \(name)=1, used: \(name)=\(used), limited: \(name)=\(limit.text)"
                ).triggered(by: .quota)
            }
        }
    }
}
