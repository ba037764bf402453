import Kubernetes
import Manifests
import Wire

extension ValueMap {
    /// Has the policy of a volume or a snapshot before it was set to Retain.
    static let originalPolicyAnnotation = "martlet.dev/original-reclaim-policy"

    /// A server-side apply takes over all fields of whoever has written this annotation, and removes those that its
    /// manifest lacks. After a copy, these would be all fields of the object.
    static let lastAppliedAnnotation: String = "kubectl.kubernetes.io/last-applied-configuration"

    private static let serverMetadata = [
        "uid", "resourceVersion", "creationTimestamp", "generation", "managedFields", "selfLink", "ownerReferences",
        "deletionTimestamp", "deletionGracePeriodSeconds",
    ]

    /// Removes what is valid only in the cluster that the object was read from.
    mutating func makePortable() {
        let identity = ObjectIdentity(self)
        let phase: String = text("status", "phase")
        self["status"] = nil
        remove(Self.serverMetadata, from: "metadata")
        remove([Self.lastAppliedAnnotation], from: "metadata", "annotations")
        switch identity.qualifiedKind {
        case "PersistentVolume":
            // The UID of a deleted claim keeps a new claim of that name from getting its data.
            if phase != "Released", phase != "Failed" { unbindVolume() }
        case "PersistentVolumeClaim": unbindClaim()
        case "Job.batch": removeGeneratedSelector()
        case "Pod": remove(["nodeName", "ephemeralContainers"], from: "spec")
        case "Service":
            // Kubelets are configured with the address of the cluster's DNS.
            let isDNS: Bool = identity.namespace == "kube-system" && identity.name == "kube-dns"
            if text("spec", "clusterIP") != "None", !isDNS { remove(["clusterIP", "clusterIPs"], from: "spec") }
        case "Secret" where text("type") == "kubernetes.io/service-account-token":
            self["data"] = nil
            remove(["kubernetes.io/service-account.uid"], from: "metadata", "annotations")
        default: break
        }
    }

    /// Reserves a volume for its claim by name. With the UID of another claim, a cluster releases the volume.
    mutating func unbindVolume() {
        remove(["uid", "resourceVersion"], from: "spec", "claimRef")
        // A controller that has made a binding may also undo it.
        remove([VolumeAnnotation.boundByController], from: "metadata", "annotations")
    }

    /// Has a claim bind again to the volume that it names. One that counts as bound is lost unless the volume has its UID.
    mutating func unbindClaim() {
        remove(
            [VolumeAnnotation.bindCompleted, VolumeAnnotation.boundByController, VolumeAnnotation.selectedNode],
            from: "metadata", "annotations")
    }

    /// Keeps the garbage collector from deleting an object whose owners have other UIDs. Returns whether it had owners.
    mutating func removeOwners() -> Bool {
        defer { remove(["ownerReferences"], from: "metadata") }
        return !maps("metadata", "ownerReferences").isEmpty
    }

    /// Keeps a cluster from deleting the data behind a volume or a snapshot. Returns whether the policy has changed.
    mutating func retainStorage() -> Bool {
        let fields = [
            "PersistentVolume": "persistentVolumeReclaimPolicy",
            "VolumeSnapshotContent.snapshot.storage.k8s.io": "deletionPolicy",
        ]
        guard let field = fields[ObjectIdentity(self).qualifiedKind] else { return false }
        let policy: String = text("spec", field)
        guard !policy.isEmpty, policy != "Retain" else { return false }
        self[at: "spec", field] = .string("Retain")
        self[at: "metadata", "annotations", Self.originalPolicyAnnotation] = .string(policy)
        return true
    }

    /// Removes the selector and the labels that the server has derived from a Job's UID and name.
    mutating func removeGeneratedSelector() {
        guard self[at: "spec", "manualSelector"] != .bool(true) else { return }
        let labels = ["controller-uid", "job-name"].flatMap { [$0, "batch.kubernetes.io/\($0)"] }
        remove(["selector"], from: "spec")
        remove(labels, from: "metadata", "labels")
        remove(labels, from: "spec", "template", "metadata", "labels")
    }
}

extension Manifest {
    /// Returns the object without what `kubectl get` leaves in it, and a create must not have.
    var forCreate: Manifest {
        var manifest: Manifest = removingMetadata("resourceVersion")
        guard manifest.bytes.contains(text: ValueMap.lastAppliedAnnotation), var object = manifest.content else {
            return manifest
        }
        object.remove([ValueMap.lastAppliedAnnotation], from: "metadata", "annotations")
        manifest.bytes = Value.map(object).json
        return manifest
    }
}
