import APIErrors
import Authentication
import Kubernetes
import StoreCore
import Wire

// A quota limits by its status, which a controller derives from its spec. No controller runs inside an atomic batch,
// and hundreds of operations of another batch could pass before the controller has seen the quota.

extension Registry {
    /// Returns when each quota's status has the limits of its spec, or after ``Environment/quotaWaitMax``.
    package func waitForQuotas(in namespace: String) async {
        await waitForController { quotas.current(in: namespace).contains { $0.spec.hard != $0.status.hard } }
    }

    /// Returns when a CRD is served or its names are rejected, or after ``Environment/quotaWaitMax``.
    package func waitForDefinition(_ name: String) async {
        await waitForController {
            // The operations on its objects report a CRD that cannot be read.
            let found: ApiextensionsV1.CustomResourceDefinition? = try? find(namespace: nil, name: name)
            guard let found else { return false }
            let conditions = found.status.conditions
            guard conditions.isTrue("Established") else {
                return conditions.isEmpty || conditions.isTrue("NamesAccepted")
            }
            return hub.progress.offered.number < Int64(found.metadata.resourceVersion) ?? 0
        }
    }

    private func waitForController(while isPending: () -> Bool) async {
        let end: ContinuousClock.Instant = .now + environment.quotaWaitMax
        var pause: Duration = .milliseconds(1)
        while ContinuousClock.now < end, isPending() {
            // The client has abandoned the call.
            do { try await environment.sleep(pause) } catch { return }
            pause = min(pause * 2, .milliseconds(50))
        }
    }

    /// Writes the status of the quotas whose limits the batch has set, if they concern the object of a request.
    func countQuotasOfBatch(for request: AdmissionRequest) async throws(APIError) {
        // Objects come back as they were, even if their quota had been lowered below them.
        if case .undelete = request.origin { return }
        let type: MessageType = CoreV1.ResourceQuota.messageType
        guard let resource = type.resource, request.old?.type !== type, writes(request.operation) else { return }
        for var quota in quotas(for: request.operation) where quota.spec.hard != quota.status.hard {
            let hard: [String: Quantity] = quota.spec.hard
            let names: [String] = Array(hard.keys) + Array(quota.status.hard.keys)
            guard names.contains(where: { QuotaUsage.covers($0, for: request.object.type) }),
                let written = try find(type, resource, namespace: request.namespace, name: quota.metadata.name),
                AtomicBatch.isPending(written.revision)
            else { continue }
            let used: [String: Quantity] = try await Budget.suspended { [quota] () async throws(APIError) in
                try await usage(of: quota, request.operation)
            }
            quota.status.hard = hard
            quota.status.used = used
            let key: [UInt8] = layout.key(type, resource, namespace: request.namespace, name: quota.metadata.name)
            let bytes: [UInt8] = EncodedObject(quota.tree, revision: .none).bytes
            do throws(StoreError) { _ = try await storage.put(key, bytes, expecting: written.revision) } catch {
                throw APIError(store: error)
            }
        }
    }

    /// Returns what is used of the limits in a quota's spec. Counts objects only for limits that are new.
    private func usage(of quota: CoreV1.ResourceQuota, _ operation: Operation) async throws(APIError) -> [String:
        Quantity]
    {
        let hard: [String: Quantity] = quota.spec.hard
        var used: [String: Quantity] = quota.status.used.filter { hard[$0.key] != nil }
        let uncounted: [String] = hard.keys.filter { used[$0] == nil }
        let now: Timestamp = environment.now()
        for type in storedTypes where QuotaUsage.counts(type) {
            let names: [String] = uncounted.filter { QuotaUsage.covers($0, for: type) }
            guard !names.isEmpty else { continue }
            for name in names where used[name] == nil { used[name] = Quantity.zero }
            var all: Operation = Operation(caller: .system, verb: .list, of: type, namespace: operation.namespace)
            all.definition = resources.current.definition(of: type)
            try await listConverted(all).forEachObject { (stored) throws(APIError) in
                let object: Message = try stored.tree()
                guard quota.includes(object) else { return }
                let amounts: [String: Quantity] = QuotaUsage.of(
                    object, now: now, resources: deviceResources(of: object, isNew: false, operation))
                for name in names { used[name, default: .zero] += amounts[name] ?? .zero }
            }
        }
        return used
    }
}
