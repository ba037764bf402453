/// Whether drivers have prepared the devices of a claim, which some do before its pod is bound.
public enum DevicePreparation: Sendable { case ready, pending, failed }

/// A ResourceClaim as the API shows it.
public struct DeviceClaimDescription: Equatable, Sendable {
    public var uid: String
    /// UID of the pod that it was made for; nil if a user made it.
    public var owner: String?
    /// Name of the PodGroup that it was made for; nil if there is none.
    public var owningGroup: String?
    public var isBeingDeleted = false
    /// Whether the scheduler made it for resources of the pod.
    public var isForResources = false
    public var spec: DeviceClaimSpec
    /// nil if it has no devices yet.
    public var allocation: DeviceAllocation?
    /// UIDs of the pods and groups that may use it.
    public var users: Set<String> = []
    public var preparation = DevicePreparation.ready

    public init(uid: String, owner: String? = nil, spec: DeviceClaimSpec, allocation: DeviceAllocation? = nil) {
        (self.uid, self.owner, self.spec, self.allocation) = (uid, owner, spec, allocation)
    }
}

/// The claims that a pod names.
public final class PodDeviceClaims: Hashable, Sendable {
    public struct Claim: Hashable, Sendable {
        /// Its name in the pod.
        public var label: String
        /// nil while it has not been made from its template.
        public var name: String?
        /// The template that it is made from; nil for a claim that the pod names itself.
        public var template: String?

        public init(label: String, name: String?, template: String? = nil) {
            (self.label, self.name, self.template) = (label, name, template)
        }
    }

    public let claims: [Claim]

    /// - Returns: nil if there are no claims.
    public init?(_ claims: [Claim]) {
        if claims.isEmpty { return nil }
        self.claims = claims
    }

    public static func == (one: PodDeviceClaims, other: PodDeviceClaims) -> Bool {
        one === other || one.claims == other.claims
    }

    public func hash(into hasher: inout Hasher) { hasher.combine(claims) }
}

/// A claim that is written before its pod is bound.
public struct PlacedClaim: Equatable, Sendable {
    public struct Group: Equatable, Sendable {
        public var name: String
        public var uid: String
    }

    /// Namespace and name.
    public var name: PodName
    public var uid: String
    /// The devices that it gets; nil if it had them before.
    public var allocation: DeviceAllocation?
    /// The group that it is reserved for in place of the pod; nil for a claim of the pod.
    public var group: Group?
    /// What it asks for, if it has to be made: the pod has resources that devices provide.
    public var extended: ExtendedResourceClaim?
}
