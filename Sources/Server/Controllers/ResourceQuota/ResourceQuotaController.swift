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

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let podLoop: ControllerLoop
    private let writer: Writer
    private let quotas: Informer
    private let pods: Informer

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context, hasBudget: false)
        podLoop = ControllerLoop(context, queue: "resourcequota_pods")
        writer = Writer(context)
        let quotas = context.informers.informer(CoreV1.ResourceQuota.messageType, .namespace)
        self.quotas = quotas
        pods = context.informers.informer(CoreV1.Pod.messageType)
        let time = context.time
        loop.ignoresReads(of: pods).reconciles(quotas) { change in
            let states = [change.old, change.new].compactMap { $0.flatMap(CoreV1.ResourceQuota.init) }
            if states.count < 2 || states[0].spec != states[1].spec { return true }
            return context.settings.releasesQuotas && states[1].isExhausted && !states[0].isExhausted
        }
        loop.watches(pods, only: .podsBeingDeleted) { change in
            guard change.new == nil, let pod = change.old.flatMap(CoreV1.Pod.init),
                pod.timeInQuotas(at: time.now).map({ $0 < .zero }) == true
            else { return [] }
            return quotas.keys(in: pod.metadata.namespace)
        }
        loop.watches(context.informers.informer(ResourceV1.ResourceClaim.messageType)) { change in
            let wasForPod =
                change.new == nil && change.old.flatMap(ResourceV1.ResourceClaim.init)?.podOfResources != nil
            return wasForPod ? quotas.keys(in: change.key.namespace) : []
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

    /// A quota that changes while its objects are counted is a conflict, and is counted again.
    private func reconcile(_ key: ObjectKey) async throws(APIError) -> Duration? {
        guard let quota = quotas.view(CoreV1.ResourceQuota.self, key) else { return nil }
        let used = try await count(quota)
        guard let repaired = quota.repaired(used: used) else {
            return context.settings.releasesQuotas && quota.isExhausted ? Self.exhaustedPeriod : nil
        }
        try await writer.perform([.updatePart(repaired.tree, "status")])
        return Self.confirmationDelay
    }

    /// Returns the amounts of all resources of a quota whose kinds are served.
    private func count(_ quota: CoreV1.ResourceQuota) async throws(APIError) -> [String: Quantity] {
        var used: [String: Quantity] = [:]
        let custom = context.kinds.custom.filter { $0.resource?.isNamespaced == true && $0.serves("list") }
        let limited = Set(quota.spec.hard.keys)
        for type in Self.countedTypes + custom {
            let names = limited.filter { QuotaUsage.covers($0, for: type) }
            guard !names.isEmpty else { continue }
            for name in names { used[name, default: .zero] += .zero }
            let resources =
                type === ResourceV1.ResourceClaim.messageType
                ? try await deviceResources(quota.metadata.namespace) : nil
            let address = ResourceAddress(type, namespace: quota.metadata.namespace)
            var pages = Pager(address, of: context.client)
            while let page = try await pages.next() {
                for item in page {
                    let object = try item.tree()
                    guard quota.includes(object) else { continue }
                    let amounts = QuotaUsage.of(object, now: context.time.now, resources: resources)
                    for (name, amount) in amounts where names.contains(name) { used[name, default: .zero] += amount }
                }
            }
        }
        return used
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

    /// Built-in kinds, each in one version.
    private static let countedTypes: [MessageType] = {
        var seen: Set<String> = []
        return Schema.resourceTypes.filter { type in
            guard let resource = type.resource, QuotaUsage.counts(type), resource.verbs.contains("list")
            else { return false }
            return seen.insert("\(resource.name).\(type.group)").inserted
        }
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

    /// Returns the quota with a status that fits its spec and `used`; nil if it has that. Resources that could not be
    /// counted keep their amounts.
    func repaired(used counted: [String: Quantity]) -> CoreV1.ResourceQuota? {
        let hard = spec.hard
        let known = status.used
        let used = known.merging(counted) { $1 }.filter { hard[$0.key] != nil }
        let isCurrent =
            status.hard == hard && used.count == known.count
            && used.allSatisfy { known[$0.key]?.compare($0.value) == 0 }
        guard !isCurrent else { return nil }
        var repaired = self
        (repaired.status.hard, repaired.status.used) = (spec.hard, used)
        return repaired
    }
}

extension Informer {
    fileprivate func keys(in namespace: String) -> [ObjectKey] {
        objects(.namespace, namespace).map(ObjectKey.init(of:))
    }
}
