import APIClient
import APIErrors
import Kubernetes
import Wire

/// Counts what the objects of a namespace use of its quotas.
///
/// The API server keeps the numbers up to date with each write. This controller sets them for a new or changed quota,
/// and repairs them where that is not enough: after writes through members of earlier versions, for pods that their
/// node does not end in time, for deleted claims that stood for a pod's resources, and after a change of the status by
/// others. kube-apiserver subtracts nothing, so a separate controller manager also counts after each release.
public struct ResourceQuotaController: Controller {
    public static let name = "resourcequota-controller"
    /// All quotas are counted again after this time.
    static let period = Duration.seconds(300)
    /// A quota is counted again so long after its status was written: objects that were created meanwhile are not in
    /// the first count, and writes to them did not know the status.
    static let confirmationDelay = Duration.seconds(1)
    /// With ``ControllerSettings/releasesQuotas``, a quota is counted again so often while one of its limits is reached.
    static let exhaustedPeriod: Duration = .seconds(5)
    /// Conflicts in a row after which a write of the status fails.
    private static let attemptsMax: Int = 100
    private static let pageSize: Int = 500

    private let context: ControllerContext
    private let loop: ControllerLoop
    /// Applies changed limits, which must not wait for a count.
    private let limitLoop: ControllerLoop
    private let podLoop: ControllerLoop
    private let quotas: Informer
    private let pods: Informer

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context, hasBudget: false)
        limitLoop = ControllerLoop(context, queue: "resourcequota_limits")
        podLoop = ControllerLoop(context, queue: "resourcequota_pods")
        let quotas = context.informers.informer(CoreV1.ResourceQuota.messageType, .namespace)
        self.quotas = quotas
        pods = context.informers.informer(CoreV1.Pod.messageType)
        let time = context.time
        loop.ignoresReads(of: pods).reconciles(quotas) { change in
            let states = [change.old, change.new].compactMap { $0.flatMap(CoreV1.ResourceQuota.init) }
            if states.count < 2 || states[0].spec != states[1].spec { return true }
            return context.settings.releasesQuotas && states[1].isExhausted && !states[0].isExhausted
        }
        limitLoop.reconciles(quotas) { change in
            guard let new = change.new.flatMap(CoreV1.ResourceQuota.init) else { return false }
            return change.old.flatMap(CoreV1.ResourceQuota.init)?.spec != new.spec && new.withChangedLimits != nil
        }
        loop.watches(pods, only: .podsBeingDeleted) { change in
            guard change.new == nil, let pod = change.old.flatMap(CoreV1.Pod.init),
                pod.timeInQuotas(at: time.now).map({ $0 < .zero }) == true
            else { return [] }
            return quotas.keys(in: pod.metadata.namespace)
        }
        if !context.settings.optionalAPIs.isWhollyDisabled(ResourceV1.ResourceClaim.messageType) {
            loop.watches(context.informers.informer(ResourceV1.ResourceClaim.messageType)) { change in
                let wasForPod =
                    change.new == nil && change.old.flatMap(ResourceV1.ResourceClaim.init)?.podOfResources != nil
                return wasForPod ? quotas.keys(in: change.key.namespace) : []
            }
        }
        if context.settings.releasesQuotas { followReleases() }
        podLoop.ignoresReads(of: quotas).reconciles(pods, only: .podsBeingDeleted) { change in
            let isEnding = change.new?.objectMeta.isBeingDeleted == true
            return isEnding && !quotas.keys(in: change.key.namespace).isEmpty
        }
    }

    /// Follows the kinds whose objects use amounts. Others are only counted, and refused only by an exhausted quota.
    private func followReleases() {
        let types = [
            CoreV1.Pod.messageType, CoreV1.Service.messageType, CoreV1.PersistentVolumeClaim.messageType,
            ResourceV1.ResourceClaim.messageType,
        ]
        for type in types {
            loop.watches(context.informers.informer(type), after: .milliseconds(200)) {
                [quotas, time = context.time] change in
                guard let old = change.old, case let keys = quotas.keys(in: change.key.namespace), !keys.isEmpty else {
                    return []
                }
                let now: Timestamp = time.now
                return change.new.map { QuotaUsage.of($0, now: now) } == QuotaUsage.of(old, now: now) ? [] : keys
            }
        }
    }

    public func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask {
                for await case .kind(let name, let types) in context.kinds.changes() where !types.isEmpty {
                    for quota in quotas.objects().compactMap(CoreV1.ResourceQuota.init)
                    where quota.spec.hard["count/\(name)"] != nil {
                        loop.add(ObjectKey(of: quota.tree))
                    }
                }
            }
            group.addTask { await loop.tick(every: Self.period) { quotas.keys } }
            group.addTask {
                await limitLoop.run { key throws(APIError) in
                    _ = try await updateStatus(key) { $0.withChangedLimits }
                    return nil
                }
            }
            group.addTask {
                await podLoop.run { key throws(APIError) in
                    guard let pod = pods.view(CoreV1.Pod.self, key),
                        let rest = pod.timeInQuotas(at: context.time.now)
                    else { return nil }
                    if rest >= .zero { return rest + .seconds(1) }
                    for quota in quotas.keys(in: key.namespace) { loop.add(quota) }
                    return nil
                }
            }
            await context.kinds.waitUntilComplete()
            await loop.run { key throws(APIError) in try await reconcile(key) }
            group.cancelAll()
        }
    }

    private func reconcile(_ key: ObjectKey) async throws(APIError) -> Duration? {
        guard let quota = quotas.view(CoreV1.ResourceQuota.self, key) else { return nil }
        let result: QuotaCount = try await count(quota)
        // A changed spec has enqueued the key again.
        let isRepaired: Bool = try await updateStatus(key) { current in
            current.metadata.uid == quota.metadata.uid && current.spec == quota.spec ? result.repaired(current) : nil
        }
        if isRepaired { return Self.confirmationDelay }
        return context.settings.releasesQuotas && quota.isExhausted ? Self.exhaustedPeriod : nil
    }

    /// Changes the newest state of a quota, since that of the informer is outdated in a busy namespace.
    ///
    /// - Returns: False if the quota is gone, or `change` has returned nil.
    private func updateStatus(
        _ key: ObjectKey, _ change: (CoreV1.ResourceQuota) -> CoreV1.ResourceQuota?
    ) async throws(APIError) -> Bool {
        var attemptCount: Int = 0
        while true {
            attemptCount += 1
            do throws(APIError) {
                guard let current = try await read(key), let changed = change(current) else { return false }
                _ = try await context.client.updateStatus(changed)
                return true
            } catch {
                if error.isNotFound { return false }
                guard error.isConflict, attemptCount < Self.attemptsMax else { throw error }
            }
        }
    }

    /// The controller's role may list quotas, but not get them.
    ///
    /// - Parameter revision: Nil for the newest state.
    private func read(_ key: ObjectKey, at revision: ResourceVersion? = nil) async throws(APIError) -> CoreV1
        .ResourceQuota?
    {
        let address = ResourceAddress(CoreV1.ResourceQuota.messageType, namespace: key.namespace)
        let options = ListOptions(
            selection: Selection(fields: "metadata.name=\(key.name)"), resourceVersion: revision,
            isExact: revision != nil)
        guard let item = try await context.client.list(address, options).items.first else { return nil }
        return CoreV1.ResourceQuota(try item.tree())
    }

    private func count(_ quota: CoreV1.ResourceQuota) async throws(APIError) -> QuotaCount {
        var count: QuotaCount = QuotaCount()
        let custom = context.kinds.custom.filter { $0.resource?.isNamespaced == true && $0.serves("list") }
        let limited = Set(quota.spec.hard.keys)
        for type in Self.countedTypes + custom where !context.settings.optionalAPIs.isWhollyDisabled(type) {
            let names = limited.filter { QuotaUsage.covers($0, for: type) }
            guard !names.isEmpty else { continue }
            for name in names { count.counted[name, default: .zero] += .zero }
            let resources =
                type === ResourceV1.ResourceClaim.messageType
                ? try await deviceResources(quota.metadata.namespace) : nil
            let address = ResourceAddress(type, namespace: quota.metadata.namespace)
            var page: ObjectList = try await context.client.list(address, ListOptions(limit: Self.pageSize))
            let recorded: [String: Quantity] = try await usage(of: quota, at: page.resourceVersion)
            for name in names { count.recorded[name] = recorded[name] }
            while true {
                for item in page.items {
                    let object = try item.tree()
                    guard quota.includes(object) else { continue }
                    let amounts = QuotaUsage.of(object, now: context.time.now, resources: resources)
                    for (name, amount) in amounts where names.contains(name) {
                        count.counted[name, default: .zero] += amount
                    }
                }
                guard let token = page.continuation else { break }
                page = try await context.client.list(address, ListOptions(limit: Self.pageSize, continuation: token))
            }
        }
        return count
    }

    /// Returns what a quota said at the revision of a list that was made after `known` was read.
    ///
    /// A revision outside of the quota's own since then needs no history, or belongs to another store, such as an
    /// extension server's.
    private func usage(
        of known: CoreV1.ResourceQuota, at revision: ResourceVersion
    ) async throws(APIError) -> [String: Quantity] {
        let key: ObjectKey = ObjectKey(of: known.tree)
        guard let current = try await read(key) else { return [:] }
        guard let first = ResourceVersion(known.metadata.resourceVersion), first <= revision,
            let last = ResourceVersion(current.metadata.resourceVersion), revision < last
        else { return current.status.used }
        return try await read(key, at: revision)?.status.used ?? [:]
    }

    /// The resources that devices stand for. What a pod asked for does not count again in its claim.
    private func deviceResources(_ namespace: String) async throws(APIError) -> DeviceResources {
        var resources: [String: String] = [:]
        for deviceClass in try await context.client.list(ResourceV1.DeviceClass.self) {
            resources[deviceClass.metadata.name] = deviceClass.spec.extendedResourceName
        }
        return DeviceResources(
            ofClass: { [resources] in resources[$0] },
            podOf: { [pods] claim in
                guard let owner = claim.podOfResources,
                    let pod = pods.view(CoreV1.Pod.self, ObjectKey(namespace: namespace, name: owner.name)),
                    pod.metadata.uid == owner.uid,
                    pod.status.extendedResourceClaimStatus?.resourceClaimName == claim.metadata.name
                else { return nil }
                return pod
            })
    }

    /// Built-in kinds, each in one version. Pods are last, so that their revision counts for the resources that claims use too.
    private static let countedTypes: [MessageType] = {
        var seen: Set<String> = []
        let types: [MessageType] = Schema.resourceTypes.filter { type in
            guard let resource = type.resource, QuotaUsage.counts(type), resource.verbs.contains("list")
            else { return false }
            return seen.insert("\(resource.name).\(type.group)").inserted
        }
        return types.filter { $0 !== CoreV1.Pod.messageType } + [CoreV1.Pod.messageType]
    }()
}

extension CoreV1.ResourceQuota {
    /// Whether objects have used up one of its limits.
    fileprivate var isExhausted: Bool {
        let hard = status.hard
        return status.used.contains { name, amount in
            !amount.isZero && hard[name].map { amount.compare($0) >= 0 } == true
        }
    }
}

extension Informer {
    fileprivate func keys(in namespace: String) -> [ObjectKey] {
        objects(.namespace, namespace).map(ObjectKey.init(of:))
    }
}
