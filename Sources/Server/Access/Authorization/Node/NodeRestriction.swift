internal import APIErrors
public import Authentication
public import Kubernetes
internal import Wire

/// Restricts the writes of a node to its own Node without the fields that affect scheduling, its mirror pods, and what it
/// reports of its pods and their claims.
///
/// - Source: Kubernetes' admission plugin NodeRestriction, including the messages.
public struct NodeRestriction: Sendable {
    /// Why a write is refused, as text for a 403.
    public typealias Refusal = String

    /// Empty if the user is a node without a name, which may write nothing.
    public let node: String

    /// Nil if the user is not a node.
    public init?(of user: UserInfo) {
        guard let node = user.nodeName else { return nil }
        self.node = node
    }

    /// - Parameter name: The name in the request's path; for a new object, its own name.
    public func refusal(ofNode name: String) -> Refusal? {
        name == node ? nil : "node \(node.quoted) is not allowed to modify node \(name.quoted)"
    }

    /// Checks the node's own Node.
    public func refusal(of new: CoreV1.Node, replacing old: CoreV1.Node?) -> Refusal? {
        let changed = Self.changedLabels(new.metadata, old?.metadata)
            .filter { !Self.isNodesOwn(label: $0) }.sorted().joined(separator: ", ")
        let source = new.spec.configSource
        guard let old else {
            if source != nil { return "node \(node.quoted) is not allowed to create pods with a non-nil configSource" }
            return changed.isEmpty
                ? nil
                : "node \(node.quoted) is not allowed to set the following labels: \(changed)"
        }
        if source != nil, source != old.spec.configSource {
            return "node \(node.quoted) is not allowed to update configSource to a new non-nil configSource"
        }
        if new.spec.taints != old.spec.taints {
            return "node \(node.quoted) is not allowed to modify taints"
        }
        // The garbage collector deletes an object whose owner is gone, and the node could return without its taints.
        if new.metadata.ownerReferences != old.metadata.ownerReferences {
            return "node \(node.quoted) is not allowed to modify ownerReferences"
        }
        return changed.isEmpty ? nil : "is not allowed to modify labels: \(changed)"
    }

    // MARK: Pods

    /// Checks a pod that a node creates. It must be a mirror pod, be owned by the node and refer to no other object.
    ///
    /// - Parameter uid: Returns the uid of the node.
    public func refusal<Failure>(
        ofCreating pod: CoreV1.Pod, uid: () throws(Failure) -> String
    ) throws(Failure) -> Refusal? {
        let mine = "node \(node.quoted)"
        guard pod.isMirror else {
            return "pod does not have \(CoreV1.Pod.mirrorAnnotation.quoted) annotation, "
                + "\(mine) can only create mirror pods"
        }
        guard pod.spec.nodeName == node else {
            return "\(mine) can only create pods with spec.nodeName set to itself"
        }
        let owners = pod.metadata.ownerReferences
        guard owners.count <= 1 else {
            return "\(mine) can only create pods with a single owner reference set to itself"
        }
        guard let owner = owners.first, owner.apiVersion == "v1", owner.kind == "Node",
            owner.name == node
        else { return "\(mine) can only create pods with an owner reference set to itself" }
        guard owner.isController else {
            return "\(mine) can only create pods with a controller owner reference set to itself"
        }
        if owner.blockOwnerDeletion == true {
            return "\(mine) must not set blockOwnerDeletion on an owner reference"
        }
        let uid = try uid()
        if owner.uid != uid {
            return "node \(node) UID mismatch: expected \(owner.uid) got \(uid)"
        }
        return Self.kindReferred(toBy: pod).map { "\(mine) can not create pods that reference \($0)" }
    }

    /// Returns a kind of object that the pod needs from the API, in Kubernetes' words; nil if there is none.
    private static func kindReferred(toBy pod: CoreV1.Pod) -> String? {
        let references = PodReferences(pod)
        if !references.serviceAccount.isEmpty { return "serviceaccounts" }
        if !references.secrets.isEmpty { return "secrets" }
        if !references.configMaps.isEmpty { return "configmaps" }
        if !pod.spec.resourceClaims.isEmpty { return "resourceclaims" }
        for source in pod.spec.volumes.map(\.volumeSource) {
            if source.configMap != nil { return "configmaps (via configmap volumes)" }
            if source.secret != nil { return "secrets (via secret volumes)" }
            if source.csi != nil { return "csidrivers (via CSI volumes)" }
            if source.glusterfs != nil { return "endpoints (via glusterFS volumes)" }
            if source.persistentVolumeClaim != nil { return "persistentvolumeclaims" }
            if source.ephemeral != nil { return "persistentvolumeclaims (via ephemeral volumes)" }
            if source.azureFile != nil { return "secrets (via azureFile volumes)" }
            for part in source.projected?.sources ?? [] {
                if part.configMap != nil { return "configmaps (via projected volumes)" }
                if part.secret != nil { return "secrets (via projected volumes)" }
                if part.serviceAccountToken != nil { return "serviceaccounts (via projected volumes)" }
                if part.clusterTrustBundle != nil { return "clustertrustbundles" }
                if part.podCertificate != nil { return "podcertificates" }
            }
        }
        return nil
    }

    public func refusal(ofStatus new: CoreV1.Pod, replacing old: CoreV1.Pod) -> Refusal? {
        guard old.spec.nodeName == node else {
            return "node \(node.quoted) can only update pod status for pods with spec.nodeName "
                + "set to itself"
        }
        guard Self.changedLabels(new.metadata, old.metadata).isEmpty else {
            return "node \(node.quoted) cannot update labels through pod status"
        }
        guard old.status.resourceClaimStatuses == new.status.resourceClaimStatuses else {
            return "node \(node.quoted) cannot update resource claim statues"
        }
        return old.status.extendedResourceClaimStatus == new.status.extendedResourceClaimStatus
            ? nil
            : "node \(node.quoted) cannot update extended resource claim status"
    }

    public func refusal(ofDeleting pod: CoreV1.Pod) -> Refusal? {
        pod.spec.nodeName == node
            ? nil
            : "node \(node.quoted) can only delete pods with spec.nodeName set to itself"
    }

    public func refusal(ofEvicting pod: CoreV1.Pod) -> Refusal? {
        pod.spec.nodeName == node
            ? nil
            : "node \(node) can only evict pods with spec.nodeName set to itself"
    }

    // MARK: Claims and devices

    /// Checks an update of a claim's status, in which a node reports the size and conditions of the volume.
    public func refusal(
        ofStatus new: CoreV1.PersistentVolumeClaim, replacing old: CoreV1.PersistentVolumeClaim
    ) -> Refusal? {
        let (new, old) = (Self.withoutReport(new), Self.withoutReport(old))
        let parts = [
            ("metadata", new.metadata.tree == old.metadata.tree), ("spec", new.spec.tree == old.spec.tree),
            ("status", new.status.tree == old.status.tree),
        ]
        let changed = parts.filter { !$0.1 }.map(\.0)
        guard !changed.isEmpty else { return nil }
        return "node \(node.quoted) is not allowed to update fields other than status.quantity and status.conditions: "
            + changed.joined(separator: ", ")
    }

    private static func withoutReport(_ claim: CoreV1.PersistentVolumeClaim) -> CoreV1.PersistentVolumeClaim {
        var claim = claim
        claim.metadata.resourceVersion = ""
        claim.metadata.managedFields = []
        claim.status.capacity = [:]
        claim.status.conditions = []
        claim.status.allocatedResources = [:]
        claim.status.allocatedResourceStatuses = [:]
        return claim
    }

    /// Checks a slice that a node creates. The authorizer does not know the content.
    public func refusal(ofCreating slice: ResourceV1.ResourceSlice) -> Refusal? {
        slice.spec.nodeName == node
            ? nil : "can only create ResourceSlice with the same NodeName as the requesting node"
    }

    /// Checks a slice that a node deletes, maybe with others.
    public func refusal(ofDeleting slice: ResourceV1.ResourceSlice) -> Refusal? {
        slice.spec.nodeName == node
            ? nil : "can only delete ResourceSlice with the same NodeName as the requesting node"
    }

    // MARK: Leases, CSINodes and tokens

    static let leaseNamespace = "kube-node-lease"
    static let otherLeaseNamespace =
        "can only access leases in the \(leaseNamespace.quoted) system namespace"
    static let otherLease = "can only access node lease with the same name as the requesting node"
    static let otherCSINode = "can only access CSINode with the same name as the requesting node"

    /// Checks a lease or CSINode that a node writes. It must have the node's name.
    public func refusal(ofLease name: String, in namespace: String) -> Refusal? {
        if namespace != Self.leaseNamespace { return Self.otherLeaseNamespace }
        return name == node ? nil : Self.otherLease
    }

    public func refusal(ofCSINode name: String) -> Refusal? {
        name == node ? nil : Self.otherCSINode
    }

    /// Checks a token request of a node. The token must be bound to a pod on the node.
    ///
    /// - Parameter pod: The pod with that name, if it exists.
    public func refusal(
        ofTokenBoundTo bound: AuthenticationV1.BoundObjectReference?, pod: CoreV1.Pod?
    ) -> Refusal? {
        guard let bound, bound.apiVersion == "v1", bound.kind == "Pod", !bound.name.isEmpty else {
            return "node requested token not bound to a pod"
        }
        if bound.uid.isEmpty { return "node requested token with a pod binding without a uid" }
        guard let pod else { return nil }
        if bound.uid != pod.metadata.uid {
            return "the UID in the bound object reference (\(bound.uid)) does not match the UID in "
                + "record. The object might have been deleted and then recreated"
        }
        return pod.spec.nodeName == node
            ? nil
            : "node requested token bound to a pod scheduled on a different node"
    }

    // MARK: Labels

    private static func changedLabels(_ new: MetaV1.ObjectMeta, _ old: MetaV1.ObjectMeta?) -> Set<String> {
        if let old, new.tree.hasSame("labels", as: old.tree) { return [] }
        let after: [String: String] = new.labels
        let before: [String: String] = old?.labels ?? [:]
        return Set(after.keys).union(before.keys).filter { after[$0] != before[$0] }
    }

    /// Whether a node may set a label on itself: any label outside Kubernetes' domains, and some within them.
    package static func isNodesOwn(label: String) -> Bool {
        let parts = label.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        let domain = parts.count == 2 ? String(parts[0]) : ""
        func isWithin(_ other: String) -> Bool { domain == other || domain.hasSuffix(".\(other)") }
        if isWithin("node-restriction.kubernetes.io") { return false }
        guard isWithin("kubernetes.io") || isWithin("k8s.io") else { return true }
        return ownLabels.contains(label) || isWithin("kubelet.kubernetes.io")
            || isWithin("node.kubernetes.io")
    }

    private static let ownLabels: Set<String> = [
        "kubernetes.io/hostname", "kubernetes.io/os", "kubernetes.io/arch",
        "topology.kubernetes.io/zone", "topology.kubernetes.io/region",
        "failure-domain.beta.kubernetes.io/zone", "failure-domain.beta.kubernetes.io/region",
        "node.kubernetes.io/instance-type", "beta.kubernetes.io/instance-type",
        "beta.kubernetes.io/os", "beta.kubernetes.io/arch",
    ]
}

extension UserInfo {
    /// The name of the node that this user is; nil if it is not a node, empty if the name is missing.
    var nodeName: String? {
        guard groups.contains(Group.nodes), name.hasPrefix(Name.nodePrefix) else { return nil }
        return String(name.dropFirst(Name.nodePrefix.utf8.count))
    }
}
