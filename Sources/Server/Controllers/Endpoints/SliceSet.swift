import APIClient
import Kubernetes
import Wire

/// Endpoints that have the same ports.
struct EndpointGroup: Hashable, Sendable {
    /// `IPv4`, `IPv6`
    let family: String
    var ports: [DiscoveryV1.EndpointPort] = []
    var endpoints: [DiscoveryV1.Endpoint] = []
}

/// The slices of one owner: a service, or an Endpoints object that is mirrored.
struct SliceSet: Sendable {
    let owner: Message
    /// Labels that are copied from the owner.
    let labels: [String: String]
    /// Annotations that are copied from the owner; nil if the slices keep their own.
    var annotations: [String: String]?
    let manager: String
    /// The existing slices.
    let there: [DiscoveryV1.EndpointSlice]
    /// Maximum number of endpoints in a slice.
    let endpointsMax: Int
    /// Whether an owner without endpoints has one empty slice.
    var hasPlaceholder = true
    /// The names of the slices whose endpoints are all as they should be. The groups lack these endpoints.
    var current: Set<String> = []

    static let changeTime = "endpoints.kubernetes.io/last-change-trigger-time"

    /// Assigns the endpoints of an address family to slices, with as few changes as possible. Each group has its own
    /// slices.
    func plan(_ groups: [EndpointGroup], _ family: String) -> SlicePlan {
        let existing = there.filter { $0.addressType == family && !$0.metadata.isBeingDeleted }
        let owned = existing.filter(isOwned)
        var surplus = Dictionary(grouping: owned) { Set($0.ports) }
        var plan = SlicePlan(isNew: owned.isEmpty)
        // Each slice has its own copy of the labels and annotations.
        let count = groups.reduce(owned.count) { $1.family == family ? $0 + 1 + $1.endpoints.count / endpointsMax : $0 }
        guard Budget.spend(bytes: count * (labels.count + (annotations?.count ?? 0)) * 256) else { return plan }
        for group in groups where group.family == family {
            fill(surplus.removeValue(forKey: Set(group.ports)) ?? [], group, &plan)
        }
        plan.deleted += owned.filter { surplus[Set($0.ports)] != nil }
        if hasPlaceholder, plan.drafts.isEmpty { plan.drafts = [draft(EndpointGroup(family: family), [])] }
        reuseDeleted(&plan)
        plan.deleted += existing.filter { !isOwned($0) }
        return plan
    }

    /// Whether a slice is used for an address family.
    func keeps(_ slice: DiscoveryV1.EndpointSlice, _ family: String) -> Bool {
        slice.addressType == family && !slice.metadata.isBeingDeleted && isOwned(slice)
    }

    /// Whether a slice belongs to this owner, and not to an earlier one with the same name.
    private func isOwned(_ slice: DiscoveryV1.EndpointSlice) -> Bool {
        slice.metadata.ownerReferences.contains { $0.uid == owner.objectMeta.uid && $0.kind == owner.type.kind }
    }

    /// Assigns a group to the slices of its ports. Known endpoints stay in their slice. New ones go to slices that
    /// change anyway, then to one other slice if it has space for all, then to new slices.
    private func fill(_ slices: [DiscoveryV1.EndpointSlice], _ group: EndpointGroup, _ plan: inout SlicePlan) {
        var left = Dictionary(group.endpoints.map { (EndpointIdentity($0), $0) }) { first, _ in first }
        var drafts = slices.map { slice in
            var after = relabeled(slice)
            if current.contains(slice.metadata.name) { return SliceDraft(before: slice, after: after, isCurrent: true) }
            after.endpoints = slice.endpoints.compactMap { known in
                var same = left.removeValue(forKey: EndpointIdentity(known))
                same?.hints = known.hints
                return same
            }
            return SliceDraft(before: slice, after: after)
        }
        var new = group.endpoints.filter { left.removeValue(forKey: EndpointIdentity($0)) != nil }[...]
        plan.deleted += drafts.filter(\.isEmpty).compactMap(\.before)
        drafts.removeAll(where: \.isEmpty)
        guard !new.isEmpty else { return plan.drafts += drafts }
        let changed = drafts.indices.filter { drafts[$0].isChanged }
        for index in changed.sorted(by: { drafts[$0].count > drafts[$1].count }) where !new.isEmpty {
            let room = max(0, endpointsMax - drafts[index].count)
            drafts[index].after.endpoints += new.prefix(room)
            new = new.dropFirst(room)
        }
        let unchanged = drafts.indices.filter { !drafts[$0].isChanged }
        while !new.isEmpty {
            let fitting = unchanged.filter { drafts[$0].count + new.count <= endpointsMax }
            if let index = fitting.max(by: { drafts[$0].count < drafts[$1].count }) {
                drafts[index].after.endpoints += new
                break
            }
            drafts.append(draft(group, Array(new.prefix(endpointsMax))))
            new = new.dropFirst(endpointsMax)
        }
        plan.drafts += drafts
    }

    /// Updates surplus slices instead of deleting them and creating new ones.
    private func reuseDeleted(_ plan: inout SlicePlan) {
        for index in plan.drafts.indices where plan.drafts[index].before == nil && !plan.deleted.isEmpty {
            let before = plan.deleted.removeFirst()
            var after = plan.drafts[index].after
            after.metadata = before.metadata
            plan.drafts[index] = SliceDraft(before: before, after: relabeled(after))
        }
    }

    private func draft(_ group: EndpointGroup, _ endpoints: [DiscoveryV1.Endpoint]) -> SliceDraft {
        let slice = DiscoveryV1.EndpointSlice {
            $0.metadata.generateName = owner.objectMeta.name + "-"
            $0.metadata.namespace = owner.objectMeta.namespace
            $0.metadata.ownerReferences = [MetaV1.OwnerReference(controller: owner)]
            $0.addressType = group.family
            $0.ports = group.ports
            $0.endpoints = endpoints
        }
        return SliceDraft(before: nil, after: relabeled(slice))
    }

    private func relabeled(_ slice: DiscoveryV1.EndpointSlice) -> DiscoveryV1.EndpointSlice {
        var labels: [String: String] = labels
        labels[EndpointLabel.service] = owner.objectMeta.name
        labels[EndpointLabel.sliceManager] = manager
        // A slice that is not modified is compared as bytes.
        var slice = slice
        if slice.metadata.labels != labels { slice.metadata.labels = labels }
        if let annotations { slice.metadata.annotations = annotations }
        return slice
    }
}

/// What identifies an endpoint while its other fields change.
private struct EndpointIdentity: Hashable {
    let addresses: [String]
    let hostname: String?
    let namespace: String?
    let name: String?

    init(_ endpoint: DiscoveryV1.Endpoint) {
        addresses = endpoint.addresses
        hostname = endpoint.hostname
        (namespace, name) = (endpoint.targetRef?.namespace, endpoint.targetRef?.name)
    }
}

/// A slice before and after a change.
struct SliceDraft: Sendable {
    /// Nil for a new slice.
    let before: DiscoveryV1.EndpointSlice?
    var after: DiscoveryV1.EndpointSlice
    /// Whether the endpoints that it had are all as they should be.
    var isCurrent: Bool = false

    var isChanged: Bool { before != after }
    fileprivate var isEmpty: Bool { !isCurrent && after.endpoints.isEmpty }
    fileprivate var count: Int { after.endpoints.count }
}

/// The changes of the slices of one owner in one address family.
struct SlicePlan: Sendable {
    /// Whether the owner had no slice before.
    let isNew: Bool
    /// The slices that stay, and the new ones.
    var drafts: [SliceDraft] = []
    var deleted: [DiscoveryV1.EndpointSlice] = []

    /// Deletes slices only after their endpoints are in others.
    ///
    /// - Parameter timed: Completes a slice that is written.
    func writes(creates: Bool = true, _ timed: (SliceDraft) -> DiscoveryV1.EndpointSlice = { $0.after }) -> [Write] {
        let creations: [Write] = drafts.filter { creates && $0.before == nil }.map { .create(timed($0).tree) }
        let updates: [Write] = drafts.filter { $0.before != nil && $0.isChanged }.map { .update(timed($0).tree) }
        return deleted.map { .delete($0.tree, DeleteOptions()) }.after(creations + updates)
    }
}
