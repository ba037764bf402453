import APIErrors
import Authentication
import Kubernetes
import Store
public import StoreCore
import Validation
import Wire

// What is used of a quota changes in the transaction that writes or deletes the object. The store's leader adds the
// change to the newest state of the quota, or refuses the transaction above the limit. So concurrent writes at any
// members neither conflict with each other nor exceed a quota.

extension Registry {
    /// The function for ``StoreOptions/merge``: applies changes to a stored quota.
    public static func merged(_ quota: [UInt8], _ changes: [[UInt8]]) -> Merge.Result {
        do throws(ProtobufError) {
            if changes.count == 1, let update = try QuotaUpdate(change: changes[0]) {
                return try update.applied(to: quota)
            }
            switch try QuotaChange.apply(all: changes, to: quota) {
            case .unchanged: return .unchanged
            case .changed(let quota): return .put(quota)
            case .exceeded: return .refused
            }
        } catch {
            // A quota that cannot be read is reported where objects are read, and limits nothing.
            return .unchanged
        }
    }

    /// Repeats a write that has had a conflict as a ``QuotaUpdate``. Nil for other kinds, and if the conflict remains.
    func merge(
        overtaken new: Message, over current: CurrentObject, _ operation: Operation
    ) async throws(APIError) -> EncodedObject? {
        guard new.type === CoreV1.ResourceQuota.messageType, !new.metadata.isBeingDeleted,
            case .store(let store) = storage
        else { return nil }
        let read: CoreV1.ResourceQuotaStatus = CoreV1.ResourceQuota(unchecked: current.tree).status
        // Others who change the usage, such as kube-apiserver's admission, rely on the conflict. Without a limit, an
        // older leader would not refuse the merge.
        let controller: UserInfo = .serviceAccount(namespace: "kube-system", name: "resourcequota-controller")
        let isOfController: Bool = operation.caller.name == controller.name
        guard !read.hard.isEmpty, isOfController || CoreV1.ResourceQuota(unchecked: new).status.used == read.used
        else { return nil }
        let update = QuotaUpdate(old: current.stored.bytes, new: EncodedObject(new, revision: .none).bytes)
        guard max(update.old.count, update.new.count) <= QuotaUpdate.bytesMax else { return nil }
        do throws(StoreError) {
            return try await store.merge(update, at: key(operation, name: new.metadata.name))
        } catch {
            throw APIError(store: error)
        }
    }

    /// Returns how a write changes the quotas of the namespace.
    ///
    /// Nothing but a look-up if the namespace has no quota.
    ///
    /// - Parameters:
    ///   - old: Nil for a create.
    ///   - new: Nil for a deletion.
    func usage(from old: Message?, to new: Message?, _ operation: Operation) -> [Merge] {
        let quotas = quotas(for: operation)
        if quotas.isEmpty { return [] }
        let now = environment.now()
        guard let old, let new, QuotaUsage.isUnchanged(from: old, to: new, now: now) else {
            return changes(of: quotas, from: old, to: new, now: now, operation)
        }
        assert(changes(of: quotas, from: old, to: new, now: now, operation).isEmpty, "a skipped quota has changed")
        return []
    }

    /// The quotas that may count the object of an operation.
    func quotas(for operation: Operation) -> [CoreV1.ResourceQuota] {
        QuotaUsage.counts(operation.type) ? quotas.current(in: operation.namespace ?? "") : []
    }

    private func changes(
        of quotas: [CoreV1.ResourceQuota], from old: Message?, to new: Message?, now: Timestamp, _ operation: Operation
    ) -> [Merge] {
        guard let namespace = operation.namespace, let object = new ?? old,
            let resource = CoreV1.ResourceQuota.messageType.resource
        else { return [] }
        let isLimited = admission.enforcesQuotas && operation.subresource?.name != "status"
        let resources = deviceResources(of: object, isNew: old == nil, operation)
        let before = old.map { QuotaUsage.of($0, now: now, resources: resources) }
        let after = new.map { QuotaUsage.of($0, now: now, resources: resources) }
        return quotas.sorted { $0.metadata.name.precedes($1.metadata.name) }.compactMap { quota in
            let name = quota.metadata.name
            let isItself = object.type === CoreV1.ResourceQuota.messageType && object.metadata.name == name
            guard !isItself else { return nil }
            let change = QuotaChange(
                from: old.map(quota.includes) == true ? before ?? [:] : [:],
                to: new.map(quota.includes) == true ? after ?? [:] : [:], isLimited: isLimited)
            guard !change.amounts.isEmpty else { return nil }
            func limits(_ part: Message) -> Bool {
                guard case .map(let hard)? = part["hard"] else { return false }
                return change.amounts.keys.contains { hard[$0] != nil }
            }
            guard limits(quota.spec.tree) || limits(quota.status.tree) else { return nil }
            let key = layout.key(CoreV1.ResourceQuota.messageType, resource, namespace: namespace, name: name)
            return Merge(key, change.bytes)
        }
    }

    /// The resources that a claim's devices stand for; nil if they are left to the quota's controller. An object that
    /// cannot be read counts as absent, like a quota.
    func deviceResources(of object: Message, isNew: Bool, _ operation: Operation) -> DeviceResources? {
        guard let claim = ResourceV1.ResourceClaim(object) else { return nil }
        // What the claim counted beside its pod is not known when the pod has gone.
        guard claim.podOfResources == nil || isNew else { return nil }
        return DeviceResources(
            ofClass: { [self] name in
                let found: ResourceV1.DeviceClass? = try? find(namespace: nil, name: name)
                return found?.spec.extendedResourceName
            },
            podOf: { [self] claim in
                guard let owner = claim.podOfResources,
                    DeviceClaimAccess(registry: self, operation: operation).mayAllocate,
                    let pod: CoreV1.Pod = try? find(namespace: operation.namespace, name: owner.name)
                else { return nil }
                return pod.metadata.uid == owner.uid ? pod : nil
            })
    }

    /// Returns why the first of the quotas refuses its change; nil if none does.
    static func refusal(of changes: [Merge], by quotas: some Sequence<[UInt8]?>) -> String? {
        for (change, value) in zip(changes, quotas) {
            do throws(ProtobufError) {
                guard let value else { continue }
                if case .exceeded(let why) = try QuotaChange.apply(change.change, to: value) {
                    return why
                }
            } catch {
                continue  // As in `merged`.
            }
        }
        return nil
    }
}
