import APIClient
import Kubernetes
import Wire

// What pods and PodGroups need of device claims.

extension ObjectIndex {
    /// Pods on nodes by the claims that they use.
    static let placedByClaim = ObjectIndex("claim-of-placed-pod", only: .podsWithDevices) { object in
        guard let pod = CoreV1.Pod(object), case let names = pod.claimNames, !names.isEmpty,
            !pod.spec.nodeName.isEmpty, pod.needsClaims
        else { return [] }
        return names.map { ObjectKey(namespace: pod.metadata.namespace, name: $0).description }
    }
}

extension CoreV1.Pod {
    /// Whether the pod may still run.
    var needsClaims: Bool { !hasEnded && !(metadata.isBeingDeleted && spec.nodeName.isEmpty) }

    /// The claims that the pod names, and those that were made for it.
    var claimNames: [String] {
        // The scheduler makes a claim for extended resources that devices provide.
        let status = status
        let extended = status.extendedResourceClaimStatus.map { [$0.resourceClaimName] } ?? []
        return spec.resourceClaims.compactMap(\.resourceClaimName)
            + status.resourceClaimStatuses.compactMap(\.resourceClaimName) + extended
    }

    /// Most users that a claim can have.
    private static let claimUsersMax = 256

    /// Reserves allocated claims for the pod if it has a node but no reservation, as when it was created with its node.
    ///
    /// - Parameters:
    ///   - group: The pod's group, if groups have claims. Its claims are reserved for it as a whole.
    ///   - claim: Returns a claim of the pod's namespace by name.
    func reservationWrites(
        group: SchedulingV1alpha2.PodGroup? = nil, claim: (String) -> ResourceV1.ResourceClaim?
    ) -> [Write] {
        guard !spec.nodeName.isEmpty, needsClaims, !metadata.isBeingDeleted else { return [] }
        let shared = spec.resourceClaims.compactMap { group?.shares($0) == true ? group?.claimName(for: $0.name) : nil }
        var seen: Set<String> = []
        return claimNames.filter { seen.insert($0).inserted }.compactMap(claim).compactMap { claim in
            guard claim.status.allocation != nil, claim.status.reservedFor.count < Self.claimUsersMax,
                !claim.isReserved(for: self)
            else { return nil }
            var reserved = claim
            let user = shared.contains(claim.metadata.name) ? group?.tree : nil
            reserved.status.reservedFor.append(ResourceV1.ResourceClaimConsumerReference(to: user ?? tree))
            return .updatePart(reserved.tree, "status")
        }
    }

    /// Creates the claims that are missing, and lists the others in the pod's status.
    ///
    /// - Parameters:
    ///   - own: The claims that were made for this pod.
    ///   - group: The pod's group, if groups have claims.
    ///   - template: Returns a template of the pod's namespace by name.
    func claimWrites(
        own: [ResourceV1.ResourceClaim], group: SchedulingV1alpha2.PodGroup? = nil,
        template: (String) -> ResourceV1.ResourceClaimTemplate?
    ) -> [Write] {
        guard needsClaims, !metadata.isBeingDeleted else { return [] }
        var claims = TemplateClaims(of: tree, own: own)
        let made = spec.resourceClaims.compactMap { request -> CoreV1.PodResourceClaimStatus? in
            guard let name = request.resourceClaimTemplateName else { return nil }
            let found =
                group?.shares(request) == true
                ? group?.claimName(for: request.name) : claims.findOrCreate(request.name, from: name, template)
            return found.map { found in
                CoreV1.PodResourceClaimStatus { ($0.name, $0.resourceClaimName) = (request.name, found) }
            }
        }
        guard !Set(made).isSubset(of: status.resourceClaimStatuses) else { return claims.writes }
        return claims.writes + [.mergeStatus(self, CoreV1.PodStatus { $0.resourceClaimStatuses = made })]
    }
}

extension SchedulingV1alpha2.PodGroup {
    /// The claims that the group names, and those that were made for it.
    var claimNames: [String] { spec.resourceClaims.compactMap { claimName(for: $0.name) } }

    /// Whether a claim of one of its pods is the group's: both say the same.
    fileprivate func shares(_ request: CoreV1.PodResourceClaim) -> Bool {
        spec.resourceClaims.contains {
            $0.name == request.name && $0.resourceClaimName == request.resourceClaimName
                && $0.resourceClaimTemplateName == request.resourceClaimTemplateName
        }
    }

    /// The ResourceClaim of an entry of `spec.resourceClaims`; nil if it has not been made yet.
    fileprivate func claimName(for entry: String) -> String? {
        spec.resourceClaims.first { $0.name == entry }?.resourceClaimName
            ?? status.resourceClaimStatuses.first { $0.name == entry }?.resourceClaimName
    }

    /// Creates the claims that are missing, and lists the others in the group's status.
    func claimWrites(
        own: [ResourceV1.ResourceClaim], template: (String) -> ResourceV1.ResourceClaimTemplate?
    ) -> [Write] {
        guard !metadata.isBeingDeleted else { return [] }
        var (claims, changed) = (TemplateClaims(of: tree, own: own), self)
        changed.status.resourceClaimStatuses = spec.resourceClaims.compactMap { request in
            request.resourceClaimTemplateName.flatMap { claims.findOrCreate(request.name, from: $0, template) }.map {
                found in
                SchedulingV1alpha2.PodGroupResourceClaimStatus {
                    ($0.name, $0.resourceClaimName) = (request.name, found)
                }
            }
        }
        return claims.writes + (changed == self ? [] : [.updatePart(changed.tree, "status")])
    }
}
