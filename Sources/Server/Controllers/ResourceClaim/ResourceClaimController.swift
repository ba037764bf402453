import APIClient
import APIErrors
import Kubernetes
import Wire

/// Makes the device claims that pods and PodGroups ask for with a template, reserves claims for pods that the scheduler did
/// not place, and ends the use of claims by pods that have ended and groups that are gone.
public struct ResourceClaimController: Controller {
    public static let name = "resource-claim-controller"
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
        pods = context.informers.informer(CoreV1.Pod.messageType)
        claims = context.informers.informer(ResourceV1.ResourceClaim.messageType, .controller)
        templates = context.informers.informer(ResourceV1.ResourceClaimTemplate.messageType)
        let hasGroups = context.settings.optionalAPIs.features.has(.draWorkloadResourceClaims)
        groups = hasGroups ? context.informers.informer(SchedulingV1alpha2.PodGroup.messageType) : nil
        makingForGroups = ControllerLoop(context, queue: "resource-claim-podgroup")
        making.reconciles(pods, only: .podsWithDevices)
        releasing.reconciles(claims).ignoresUpdates(of: CoreV1.Pod.self) { $0.needsClaims == $1.needsClaims }
        if let groups { makingForGroups.reconciles(groups) }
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
        let reserved = Set(claim.status.reservedFor.map(\.uid))
        for name in claim.podNames { users[name] = try await find(name, in: key.namespace, pods, uids: reserved) }
        for user in claim.status.reservedFor where user.isPodGroup {
            guard let groups else { break }
            let group: SchedulingV1alpha2.PodGroup? = try await find(
                user.name, in: key.namespace, groups, uids: reserved)
            if group?.metadata.uid != user.uid { gone.insert(user.uid) }
        }
        try await writer.perform(claim.releaseWrites(pods: users, groupsGone: gone))
        return nil
    }

    /// The scheduler may have reserved a claim for a user that the informer does not show yet, so this asks the server.
    /// The informer may also show an earlier user with that name.
    private func find<User: MessageView>(
        _ name: String, in namespace: String, _ informer: Informer, uids: Set<String>
    ) async throws(APIError) -> User? {
        let known = informer.view(User.self, ObjectKey(namespace: namespace, name: name))
        if let known, uids.isEmpty || uids.contains(known.tree.objectMeta.uid) { return known }
        do throws(APIError) {
            return try await context.client.get(User.self, namespace: namespace, name: name)
        } catch {
            if error.isNotFound { return nil }
            throw error
        }
    }
}
