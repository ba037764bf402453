import APIClient
import APIErrors
import Kubernetes
import Wire

/// Binds persistent volume claims to volumes, requests missing volumes, and reclaims released ones.
///
/// Claims and volumes share one queue; the keys of volumes have no namespace.
public struct VolumeBinder: Controller {
    public static let name = "persistentvolume-controller"
    public static let account = "persistent-volume-binder"

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let writer: Writer
    private let claims: Informer
    private let volumes: Informer
    private let classes: Informer
    private let pods: Informer
    private let nodes: Informer
    /// Since when a claim has waited for its directory, or a volume's pod has been failed.
    private let waits: TimerTable

    private static let simulatedNode: ObjectIndex = ObjectIndex(
        "simulated-node", reading: ObjectFields("metadata.annotations", of: CoreV1.Node.messageType)
    ) { CoreV1.Node($0)?.isSimulated == true ? [""] : [] }

    /// Volumes without a claim, by the name of their class.
    private static let freeVolume = ObjectIndex("free-volume") { object in
        guard let volume = CoreV1.PersistentVolume(object), volume.spec.claimRef == nil else { return [] }
        return [volume.storageClass]
    }

    /// Volumes by the claim that they name.
    private static let claimedVolume = ObjectIndex("claimed-volume") { object in
        guard let claim = CoreV1.PersistentVolume(object)?.claimKey else { return [] }
        return [claim.description]
    }

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context)
        writer = Writer(context)
        claims = context.informers.informer(CoreV1.PersistentVolumeClaim.messageType)
        volumes = context.informers.informer(
            CoreV1.PersistentVolume.messageType, Self.freeVolume, Self.claimedVolume)
        classes = context.informers.informer(StorageV1.StorageClass.messageType)
        pods = context.informers.informer(CoreV1.Pod.messageType, .namespace)
        nodes = context.informers.informer(CoreV1.Node.messageType, Self.simulatedNode)
        waits = loop.timers("volumes")
        loop.reconciles(claims).reconciles(volumes)
        loop.ignoresUpdates(of: CoreV1.Node.self) {
            $0.isSimulated == $1.isSimulated && $0.metadata.labels == $1.metadata.labels
        }
        loop.watches(pods, only: .podsWithStorage) { change in
            // A claim's event names the pods that it waits for.
            guard change.old == nil, let pod = CoreV1.Pod(change.object), pod.spec.nodeName.isEmpty else { return [] }
            return pod.spec.volumes.compactMap { $0.claimName(inPod: pod.metadata.name) }
                .map { ObjectKey(namespace: change.key.namespace, name: $0) }
        }
    }

    public func run() async {
        await loop.run { key throws(APIError) in
            let decision = key.namespace.isEmpty ? try await planVolume(key) : try await planClaim(key)
            return try await writer.perform(decision)
        }
    }

    private func planClaim(_ key: ObjectKey) async throws(APIError) -> Decision {
        guard let claim = claims.view(CoreV1.PersistentVolumeClaim.self, key) else {
            waits[key] = [:]
            return Decision()
        }
        if !claim.spec.volumeName.isEmpty { waits[key] = [:] }
        let className = claim.storageClass ?? ""
        var observed = ObservedClaim(claim: claim)
        observed.mayProvision = context.settings.provisionsVolumes
        if claim.spec.volumeName.isEmpty {
            let reserved = volumes.views(CoreV1.PersistentVolume.self, Self.claimedVolume, key.description)
            // Waiting for the directory spares the claim's pod a failed mount.
            let pending: String? = reserved.first { VolumeDirectory($0)?.isPending == true }?.metadata.uid
            if let waited = time(waitingFor: pending, key), waited < VolumeDirectory.bindingDelayMax {
                return Decision(requeueAfter: VolumeDirectory.bindingDelayMax - waited)
            }
            observed.storageClass = storageClass(className)
            observed.volumes = volumes.views(CoreV1.PersistentVolume.self, Self.freeVolume, className) + reserved
            if let found = observed.storageClass, found.provisioner == HostPathProvisioner.name {
                observed.place = place(of: claim, found)
            }
            if claim.storageClass == nil {
                observed.defaultClass =
                    classes.objects().compactMap { StorageV1.StorageClass($0) }
                    .defaultClass(marked: DefaultClassMark.storage)?.metadata.name
            }
            if observed.storageClass?.volumeBindingMode == "WaitForFirstConsumer" {
                observed.waitingPods = try await waitingPods(claim)
            }
        } else {
            observed.named = volumes.view(
                CoreV1.PersistentVolume.self, ObjectKey(name: claim.spec.volumeName))
        }
        return Decision(writes: try observed.plan())
    }

    private func place(
        of claim: CoreV1.PersistentVolumeClaim, _ storageClass: StorageV1.StorageClass
    ) -> HostPathProvisioner.Place {
        let selected: String? = claim.metadata.annotation(VolumeAnnotation.selectedNode)
        if let node = selected.flatMap({ nodes.view(CoreV1.Node.self, ObjectKey(name: $0)) }) {
            return node.isSimulated ? .anywhere : .node(node)
        }
        if selected == nil, storageClass.volumeBindingMode == "WaitForFirstConsumer" { return .anywhere }
        guard !nodes.hasValues(Self.simulatedNode), nodes.count > 0 else { return .anywhere }
        if let selected { return .missingNode(selected) }
        return HostPathProvisioner.place(claim, storageClass, among: nodes.objects().compactMap { CoreV1.Node($0) })
    }

    private func storageClass(_ name: String) -> StorageV1.StorageClass? {
        var found = classes.view(StorageV1.StorageClass.self, ObjectKey(name: name))
        if context.settings.provisionsAllClasses, found?.provisioner != "kubernetes.io/no-provisioner" {
            found?.provisioner = HostPathProvisioner.name
            found?.mountOptions = []
            found?.parameters = [:]
        } else if context.settings.provisionsHostPaths, found?.provisioner == "kubernetes.io/host-path" {
            found?.provisioner = HostPathProvisioner.name
            found?.parameters = [:]
        }
        return found
    }

    /// Pods that use a claim and have no node yet.
    private func waitingPods(
        _ claim: CoreV1.PersistentVolumeClaim
    ) async throws(APIError) -> [String] {
        let pods = try await context.client.list(
            CoreV1.Pod.self, namespace: claim.metadata.namespace, Selection(fields: "spec.nodeName="))
        return pods.filter { pod in
            !pod.hasEnded
                && pod.spec.volumes.contains { volume in
                    volume.claimName(inPod: pod.metadata.name) == claim.metadata.name
                }
        }.map(\.metadata.name).sorted()
    }

    private func planVolume(_ key: ObjectKey) async throws(APIError) -> Decision {
        guard let volume = volumes.view(CoreV1.PersistentVolume.self, key) else {
            waits[key] = [:]
            return Decision()
        }
        let claim = try await claim(of: volume)
        let isRecycled = volume.spec.persistentVolumeReclaimPolicy == "Recycle"
        let recycler = isRecycled ? pods.view(CoreV1.Pod.self, VolumeRecycler.podKey(key.name)) : nil
        let directory: VolumeDirectory? = VolumeDirectory(volume)
        let pod: CoreV1.Pod? = directory.flatMap { pods.view(CoreV1.Pod.self, $0.podKey) }
        let failed: CoreV1.Pod? = [recycler, pod].compactMap { $0 }.first { $0.status.phase == "Failed" }
        let failedFor: Duration = time(waitingFor: failed?.metadata.uid, key) ?? .zero
        return ObservedVolume(
            volume: volume, claim: claim, recycler: recycler, now: context.time.now, failedFor: failedFor,
            directory: directory.map { observe($0, pod, failedFor: failedFor) }
        ).plan()
    }

    /// Returns for how long a key has waited for the object with this uid. Nil ends the wait.
    private func time(waitingFor uid: String?, _ key: ObjectKey) -> Duration? {
        waits.keep(uid.map { [$0] } ?? [], of: key).values.first.map { waits.clock.now - $0 }
    }

    private func observe(_ directory: VolumeDirectory, _ pod: CoreV1.Pod?, failedFor: Duration) -> ObservedDirectory {
        let node: CoreV1.Node? = nodes.view(CoreV1.Node.self, ObjectKey(name: directory.node))
        return ObservedDirectory(
            directory: directory, node: node.map { $0.isSimulated ? .simulated : .real } ?? .missing,
            pod: pod, failedFor: failedFor,
            hasDiskPressure: node?.status.conditions.isTrue("DiskPressure") == true,
            podsOnNode: { [pods] in
                pods.objects(.namespace, directory.podKey.namespace) {
                    CoreV1.Pod($0).map(directory.isWorkingOnNode) == true
                }.count
            })
    }

    /// The claim that a volume refers to, if its uid still matches.
    private func claim(
        of volume: CoreV1.PersistentVolume
    ) async throws(APIError) -> CoreV1.PersistentVolumeClaim? {
        guard let key = volume.claimKey, let uid = volume.spec.claimRef?.uid, !uid.isEmpty else { return nil }
        let known = claims.view(CoreV1.PersistentVolumeClaim.self, key)
        if known?.metadata.uid == uid { return known }
        if volume.status.phase == "Released" || volume.status.phase == "Failed" { return nil }
        // The informer may be out of date. A volume that is wrongly treated as released may lose its data.
        do throws(APIError) {
            let current = try await context.client.get(
                CoreV1.PersistentVolumeClaim.self, namespace: key.namespace, name: key.name)
            return current.metadata.uid == uid ? current : nil
        } catch  where error.isNotFound {
            return nil
        }
    }
}

extension CoreV1.PersistentVolume {
    /// The key of the claim that the volume refers to.
    var claimKey: ObjectKey? {
        spec.claimRef.map { ObjectKey(namespace: $0.namespace, name: $0.name) }
    }
}
