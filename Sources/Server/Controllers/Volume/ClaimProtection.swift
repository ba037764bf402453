import APIClient
import APIErrors
import Kubernetes
import Wire

/// Prevents the removal of persistent volume claims while pods use them.
///
/// The queue has one key for each namespace, so that its pods are listed once for all its claims.
public struct ClaimProtection: Controller {
    public static let name = "pvc-protection-controller"

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let writer: Writer
    private let claims: Informer
    private static let unsettled = ObjectIndex("unsettled-claim") { claim in
        Protection.claim.needsReconcile(claim) ? [claim.objectMeta.namespace] : []
    }

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context, hasBudget: false)
        writer = Writer(context)
        claims = context.informers.informer(
            CoreV1.PersistentVolumeClaim.messageType, Self.unsettled)
        loop.watches(claims) { change in
            let isUnsettled = change.new.map(Protection.claim.needsReconcile) == true
            return isUnsettled ? [ObjectKey(name: change.key.namespace)] : []
        }
        loop.watches(context.informers.informer(CoreV1.Pod.messageType), only: .podsWithStorage) { change in
            let isReplaced = change.old?.objectMeta.uid != change.new?.objectMeta.uid
            guard isReplaced || change.object.objectMeta.isBeingDeleted else { return [] }
            let pods = [change.old, change.new].compactMap { $0.flatMap(CoreV1.Pod.init) }
            let mountsClaims = pods.contains(where: \.mountsClaims)
            return mountsClaims ? [ObjectKey(name: change.key.namespace)] : []
        }
    }

    public func run() async {
        await loop.run { key throws(APIError) in
            let claims = claims.views(
                CoreV1.PersistentVolumeClaim.self, Self.unsettled, key.name)
            guard !claims.isEmpty else { return nil }
            // The informer may lack a pod that was just bound to its node, so this asks the server.
            let pods = try await context.client.list(CoreV1.Pod.self, namespace: key.name)
            try await writer.perform(Self.writes(claims, pods))
            return nil
        }
    }

    /// - Parameter pods: All pods in the namespace of the claims.
    static func writes(
        _ claims: [CoreV1.PersistentVolumeClaim], _ pods: [CoreV1.Pod]
    ) -> [Write] {
        let uses = Set(pods.flatMap(\.claimUses))
        return claims.flatMap { claim in
            let owners: [String?] = [nil, claim.metadata.controllerReference?.uid]
            let isUsed = owners.contains { uses.contains(ClaimUse(name: claim.metadata.name, owner: $0)) }
            return Protection.claim.reconcile(claim.tree, isUsed: isUsed)
        }
    }
}

private struct ClaimUse: Hashable {
    let name: String
    /// The UID of the pod that must control the claim of an ephemeral volume.
    let owner: String?
}

extension CoreV1.Pod {
    fileprivate var mountsClaims: Bool {
        spec.volumes.contains { volume in
            volume.volumeSource.persistentVolumeClaim != nil
                || volume.volumeSource.ephemeral != nil
        }
    }

    /// The claims that the pod's node may have mounted. A node does not start a pod whose claim is being deleted, so
    /// a pod without a node will never use it.
    fileprivate var claimUses: [ClaimUse] {
        guard !spec.nodeName.isEmpty else { return [] }
        return spec.volumes.compactMap { volume in
            if let source = volume.volumeSource.persistentVolumeClaim {
                return ClaimUse(name: source.claimName, owner: nil)
            }
            guard volume.volumeSource.ephemeral != nil, !isShutDown else { return nil }
            return ClaimUse(name: "\(metadata.name)-\(volume.name)", owner: metadata.uid)
        }
    }

    /// Whether the node has finished with the pod. Other finalizers may still hold the pod, and wait for its claims.
    private var isShutDown: Bool {
        metadata.isBeingDeleted && metadata.deletionGracePeriodSeconds == 0
    }
}
