import APIClient
import APIErrors
import Kubernetes
import Synchronization
import Wire

/// Binds persistent volume claims to volumes, requests missing volumes, and reclaims released ones.
///
/// Claims and volumes share one queue; the keys of volumes have no namespace.
public final class VolumeBinder: Controller {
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
    /// Since when a volume's pod has been failed.
    private let waits: TimerTable
    private let offers: Mutex<VolumeOffers> = Mutex(VolumeOffers())

    /// Nodes by whether they are simulated.
    private static let nodeSort: ObjectIndex = ObjectIndex(
        "node-sort", reading: ObjectFields("metadata.annotations", of: CoreV1.Node.messageType)
    ) { [CoreV1.Node($0)?.isSimulated == true ? "simulated" : "real"] }

    /// Pods that wait for a node, by their claims.
    private static let waitingPod: ObjectIndex = ObjectIndex("pod-by-claim", only: .podsWithStorage) { object in
        guard let pod = CoreV1.Pod(object), pod.spec.nodeName.isEmpty, !pod.hasEnded else { return [] }
        return pod.spec.volumes.compactMap { $0.claimName(inPod: pod.metadata.name) }
            .map { ObjectKey(namespace: pod.metadata.namespace, name: $0).description }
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
        volumes = context.informers.informer(CoreV1.PersistentVolume.messageType, Self.claimedVolume)
        classes = context.informers.informer(StorageV1.StorageClass.messageType)
        pods = context.informers.informer(CoreV1.Pod.messageType, Self.waitingPod, VolumeDirectory.workingPods)
        nodes = context.informers.informer(CoreV1.Node.messageType, Self.nodeSort)
        waits = loop.timers("volumes")
        loop.reconciles(claims).reconciles(volumes)
        loop.ignoresUpdates(of: CoreV1.Node.self) {
            $0.isSimulated == $1.isSimulated && $0.metadata.labels == $1.metadata.labels
        }
        loop.ignoresUpdates(of: CoreV1.Pod.self) {
            $0.spec.nodeName.isEmpty && $1.spec.nodeName.isEmpty && $0.status.phase == $1.status.phase
                && $0.metadata.uid == $1.metadata.uid && $0.metadata.isBeingDeleted == $1.metadata.isBeingDeleted
        }
        loop.watches(volumes) { [weak self] change in self?.follow(volume: change.key).map { [$0] } ?? [] }
    }

    public func run() async {
        await loop.run { [self] key throws(APIError) in
            guard !key.namespace.isEmpty else { return try await writer.perform(try await planVolume(key)) }
            var isWaiting: Bool = false
            defer { if !isWaiting { offers.withLock { $0.release(key) }.map(loop.add) } }
            let decision: Decision = try planClaim(key) { request in
                var other: ObjectKey?
                let volume: CoreV1.PersistentVolume? = offers.withLock { $0.take(request, for: key, others: &other) }
                isWaiting = volume == nil
                other.map(loop.add)
                return volume
            }
            return try await writer.perform(decision)
        }
    }

    /// Returns the claim that a changed volume is offered to.
    private func follow(volume key: ObjectKey) -> ObjectKey? {
        // The newest state is read under the lock, because handlers can get an older one later.
        offers.withLock { $0.update(key.name, volumes.view(CoreV1.PersistentVolume.self, key)) }
    }

    private func planClaim(_ key: ObjectKey, freeVolume: ObservedClaim.FreeVolume) throws(APIError) -> Decision {
        guard let claim = claims.view(CoreV1.PersistentVolumeClaim.self, key) else { return Decision() }
        let className = claim.storageClass ?? ""
        var observed = ObservedClaim(claim: claim)
        observed.mayProvision = context.settings.provisionsVolumes
        if claim.spec.volumeName.isEmpty {
            observed.storageClass = storageClass(className)
            observed.volumes = volumes.views(CoreV1.PersistentVolume.self, Self.claimedVolume, key.description)
            if let found = observed.storageClass, found.provisioner == HostPathProvisioner.name {
                observed.place = place(of: claim, found)
            }
            if claim.storageClass == nil {
                observed.defaultClass =
                    classes.objects().compactMap { StorageV1.StorageClass($0) }
                    .defaultClass(marked: DefaultClassMark.storage)?.metadata.name
            }
            observed.waitingPods = { [pods] in
                pods.objects(Self.waitingPod, key.description).map(\.objectMeta.name).sorted()
            }
        } else {
            observed.named = volumes.view(
                CoreV1.PersistentVolume.self, ObjectKey(name: claim.spec.volumeName))
        }
        return Decision(writes: try observed.plan(freeVolume: freeVolume))
    }

    private func place(
        of claim: CoreV1.PersistentVolumeClaim, _ storageClass: StorageV1.StorageClass
    ) -> HostPathProvisioner.Place {
        if let selected = claim.metadata.annotation(VolumeAnnotation.selectedNode) {
            guard let node = nodes.view(CoreV1.Node.self, ObjectKey(name: selected)) else {
                return .missingNode(selected)
            }
            return node.isSimulated ? .simulated : .node(node)
        }
        guard storageClass.volumeBindingMode != "WaitForFirstConsumer" else { return .nowhere }
        let real: [CoreV1.Node] = nodes.views(CoreV1.Node.self, Self.nodeSort, "real")
        // Tests create Nodes that have no kubelet.
        if nodes.count(Self.nodeSort, "simulated") > 0, !real.contains(where: \.isReady) { return .simulated }
        return HostPathProvisioner.place(claim, storageClass, among: real)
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
            podsOnNode: { [pods] in pods.count(VolumeDirectory.workingPods, directory.node) })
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
