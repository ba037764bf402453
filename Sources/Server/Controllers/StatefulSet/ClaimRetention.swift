import APIClient
import Kubernetes
import Wire

/// Retention policy for the claims of a stateful set's pods. It sets owner references, which the garbage collector
/// evaluates.
struct ClaimRetention: Sendable {
    let set: AppsV1.StatefulSet
    private let isDeletedWithSet: Bool
    private let isDeletedWhenScaled: Bool

    init(_ set: AppsV1.StatefulSet) {
        self.set = set
        let policy = set.spec.persistentVolumeClaimRetentionPolicy
        isDeletedWithSet = policy?.whenDeleted == "Delete"
        isDeletedWhenScaled = policy?.whenScaled == "Delete"
    }

    /// Returns the desired owner of the claims of an ordinal, if they have one.
    ///
    /// - Parameter pod: The pod of the ordinal. It owns the claims if the ordinal is scaled down.
    func owner(_ ordinal: Int, _ pod: PodDigest?) -> MetaV1.OwnerReference? {
        if set.ordinals.contains(ordinal) || !isDeletedWhenScaled {
            return isDeletedWithSet ? MetaV1.OwnerReference(controller: set.tree) : nil
        }
        return pod.map { MetaV1.OwnerReference(controller: $0) }
    }

    /// Returns the UIDs of the set and of its pods, as far as no claim may be deleted with them.
    func unwantedOwners(among pods: [PodDigest]) -> Set<String> {
        let keeping = pods.filter { pod in
            !isDeletedWhenScaled || set.ordinal(of: pod).map(set.ordinals.contains) == true
        }
        return Set(keeping.map(\.uid) + (isDeletedWithSet ? [] : [set.metadata.uid]))
    }

    /// Returns whether a claim will be deleted with a previous pod. A new pod with that name must wait for the
    /// deletion.
    func isDoomed(_ claim: ClaimDigest, _ ordinal: Int) -> Bool {
        isDeletedWhenScaled
            && claim.owners.contains { $0.kind == "Pod" && $0.name == set.podName(ordinal) }
    }

    /// Returns the claim with the desired owners; nil if it has them, or if they must not be changed.
    func corrected(_ claim: ClaimDigest, _ ordinal: Int, _ pod: PodDigest) -> Message? {
        if claim.owners.isEmpty, owner(ordinal, pod) == nil { return nil }
        let own = [MetaV1.OwnerReference(controller: set.tree), MetaV1.OwnerReference(controller: pod)]
        func mine(_ owner: MetaV1.OwnerReference) -> MetaV1.OwnerReference? {
            own.first { $0.kind == owner.kind && $0.apiVersion == owner.apiVersion && $0.name == owner.name }
        }
        let owners = claim.owners
        // An owner with this name but another uid is gone. The garbage collector handles it.
        guard owners.allSatisfy({ owner in mine(owner).map { $0.uid == owner.uid } ?? true }) else { return nil }
        let others = owners.filter { mine($0) == nil }
        let isOthers = (isDeletedWithSet || isDeletedWhenScaled) && others.contains(where: \.isController)
        let wanted = isOthers ? nil : owner(ordinal, pod)
        let present = owners.filter { mine($0) != nil }
        guard
            present.map(\.uid) != [wanted?.uid].compactMap({ $0 })
                || present.contains(where: { !$0.isController })
        else { return nil }
        var corrected = claim.tree
        corrected.objectMeta.ownerReferences = others + [wanted].compactMap { $0 }
        return corrected
    }
}

extension CoreV1.PersistentVolumeClaim {
    /// Adds the owner that the retention policy requires to a new claim, unless its template names a controller or an
    /// owner of the same name.
    mutating func addRetentionOwner(_ owner: MetaV1.OwnerReference) {
        let isOwned = metadata.ownerReferences.contains {
            $0.isController || ($0.apiVersion, $0.kind, $0.name) == (owner.apiVersion, owner.kind, owner.name)
        }
        if !isOwned { metadata.ownerReferences.append(owner) }
    }
}

extension MetaV1.OwnerReference {
    /// A reference to the pod that controls another object.
    fileprivate init(controller pod: PodDigest) {
        self.init {
            ($0.apiVersion, $0.kind, $0.name, $0.uid) = ("v1", "Pod", pod.name, pod.uid)
            ($0.controller, $0.blockOwnerDeletion) = (true, true)
        }
    }
}
