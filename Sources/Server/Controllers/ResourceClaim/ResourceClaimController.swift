import APIClient
import APIErrors
import Kubernetes
import Wire

/// Makes the device claims that pods and PodGroups ask for with a template, reserves claims for pods that the scheduler did
/// not place, and ends the use of claims by pods that have ended and groups that are gone.
public struct ResourceClaimController: Controller {
    public static let name = "resource-claim-controller"
    /// Pods by the templates that they name.
    private static let template = ObjectIndex("claim-template", only: .podsWithDevices) { object in
        guard let pod = CoreV1.Pod(object) else { return [] }
        let names = Set(pod.spec.resourceClaims.compactMap(\.resourceClaimTemplateName))
        return names.map { ObjectKey(namespace: pod.metadata.namespace, name: $0).description }
    }

    private let context: ControllerContext
    private let making: ControllerLoop
    private let releasing: ControllerLoop
    private let writer: Writer
    private let pods: Informer
    private let claims: Informer
    private let templates: Informer
    /// Nil if PodGroups have no claims.
    private let groups: Informer?
    private let makingForGroups: ControllerLoop

    public init(_ context: ControllerContext) {
        self.context = context
        making = ControllerLoop(context)
        releasing = ControllerLoop(context, queue: "resource-claim-release")
        writer = Writer(context)
        let pods = context.informers.informer(CoreV1.Pod.messageType, Self.template, ObjectIndex.placedByClaim)
        self.pods = pods
        claims = context.informers.informer(ResourceV1.ResourceClaim.messageType, .controller)
        templates = context.informers.informer(ResourceV1.ResourceClaimTemplate.messageType)
        let hasGroups = context.settings.optionalAPIs.features.has(.draWorkloadResourceClaims)
        groups = hasGroups ? context.informers.informer(SchedulingV1alpha2.PodGroup.messageType) : nil
        makingForGroups = ControllerLoop(context, queue: "resource-claim-podgroup")
        making.watches(pods, only: .podsWithDevices) { change in
            let needsWork = change.new.map {
                !Self.template.values($0).isEmpty || !ObjectIndex.placedByClaim.values($0).isEmpty
            }
            return needsWork == true ? [change.key] : []
        }
        making.watches(templates) { change in
            change.new == nil ? [] : pods.objects(Self.template, change.key.description).map { ObjectKey(of: $0) }
        }
        making.watches(claims) { change in
            let isAllocated = [change.old, change.new].map {
                $0.flatMap(ResourceV1.ResourceClaim.init)?.status.allocation != nil
            }
            guard isAllocated == [false, true] else { return [] }
            return pods.objects(ObjectIndex.placedByClaim, change.key.description).map { ObjectKey(of: $0) }
        }
        // The pod's status names the claim once it exists.
        making.watches(claims) { Self.owner(of: $0, kind: "Pod") }
        releasing.watches(claims) { $0.new == nil ? [] : [$0.key] }
        releasing.watches(pods, only: .podsWithDevices) { change in
            guard let pod = CoreV1.Pod(change.object), change.new == nil || !pod.needsClaims else { return [] }
            return pod.claimNames.map { ObjectKey(namespace: change.key.namespace, name: $0) }
        }
        if let groups { watch(groups) }
    }

    /// The owner of a claim that is new or gone.
    private static func owner(of change: ObjectChange, kind: String) -> [ObjectKey] {
        guard change.old == nil || change.new == nil, let owner = change.object.objectMeta.controllerReference,
            owner.kind == kind
        else { return [] }
        return [ObjectKey(namespace: change.key.namespace, name: owner.name)]
    }

    private func watch(_ groups: Informer) {
        let pods = context.informers.informer(CoreV1.Pod.messageType, .podGroup)
        makingForGroups.reconciles(groups).watches(claims) { Self.owner(of: $0, kind: "PodGroup") }
        makingForGroups.watches(templates) { change in
            groups.keys.filter { $0.namespace == change.key.namespace }
        }
        // The status of a group names its claims, and its pods learn them from there.
        making.watches(groups) { pods.objects(.podGroup, $0.key.description).map { ObjectKey(of: $0) } }
        releasing.watches(groups) { change in
            guard change.new == nil, let group = SchedulingV1alpha2.PodGroup(change.object) else { return [] }
            return group.claimNames.map { ObjectKey(namespace: change.key.namespace, name: $0) }
        }
    }

    public func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await releasing.run { key throws(APIError) in try await release(key) } }
            group.addTask { await makingForGroups.run { key throws(APIError) in try await reconcile(group: key) } }
            await making.run { key throws(APIError) in try await reconcile(pod: key) }
            group.cancelAll()
        }
    }

    private func reconcile(pod key: ObjectKey) async throws(APIError) -> Duration? {
        guard let pod = pods.view(CoreV1.Pod.self, key) else { return nil }
        var group: SchedulingV1alpha2.PodGroup?
        if let groups, let name = pod.spec.schedulingGroup?.podGroupName {
            group = groups.view(SchedulingV1alpha2.PodGroup.self, ObjectKey(namespace: key.namespace, name: name))
            // Only the group says which claims are its own.
            if group == nil { return nil }
        }
        let own = claims.views(ResourceV1.ResourceClaim.self, .controller, pod.metadata.uid)
        let writes = pod.claimWrites(own: own, group: group) { template($0, in: key.namespace) }
        let reservations = pod.reservationWrites(group: group) { name in
            claims.view(ResourceV1.ResourceClaim.self, ObjectKey(namespace: key.namespace, name: name))
        }
        try await writer.perform(writes + reservations)
        return nil
    }

    private func reconcile(group key: ObjectKey) async throws(APIError) -> Duration? {
        guard let group = groups?.view(SchedulingV1alpha2.PodGroup.self, key) else { return nil }
        let own = claims.views(ResourceV1.ResourceClaim.self, .controller, group.metadata.uid)
        try await writer.perform(group.claimWrites(own: own) { template($0, in: key.namespace) })
        return nil
    }

    private func template(_ name: String, in namespace: String) -> ResourceV1.ResourceClaimTemplate? {
        templates.view(ResourceV1.ResourceClaimTemplate.self, ObjectKey(namespace: namespace, name: name))
    }

    private func release(_ key: ObjectKey) async throws(APIError) -> Duration? {
        guard let claim = claims.view(ResourceV1.ResourceClaim.self, key) else { return nil }
        var (users, gone): ([String: CoreV1.Pod], Set<String>) = ([:], [])
        for name in claim.podNames { users[name] = try await find(name, in: key.namespace, pods) }
        for user in claim.status.reservedFor where user.isPodGroup {
            guard let groups else { break }
            let group: SchedulingV1alpha2.PodGroup? = try await find(user.name, in: key.namespace, groups)
            if group?.metadata.uid != user.uid { gone.insert(user.uid) }
        }
        try await writer.perform(claim.releaseWrites(pods: users, groupsGone: gone))
        return nil
    }

    /// The scheduler may have reserved a claim for a user that the informer does not show yet, so this asks the server.
    private func find<User: MessageView>(
        _ name: String, in namespace: String, _ informer: Informer
    ) async throws(APIError) -> User? {
        if let known = informer.view(User.self, ObjectKey(namespace: namespace, name: name)) { return known }
        do throws(APIError) {
            return try await context.client.get(User.self, namespace: namespace, name: name)
        } catch {
            if error.isNotFound { return nil }
            throw error
        }
    }
}
