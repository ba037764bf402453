import APIClient
import APIErrors
import Kubernetes
import VolumeMatching
import Wire

/// The free volumes, and the claims that wait for one.
///
/// A volume is offered to one claim at a time. So concurrent reconciles choose different volumes, a new volume wakes at
/// most one claim, and a binding wakes none.
struct VolumeOffers: Sendable {
    /// What a claim asks of a free volume.
    struct Request: Hashable, Sendable {
        let traits: VolumeTraits
        let selector: LabelSelector?

        init(_ claim: CoreV1.PersistentVolumeClaim) throws(APIError) {
            traits = claim.traits
            if let object = claim.spec.selector {
                selector = try LabelSelector(checked: object)
            } else {
                selector = nil
            }
        }

        fileprivate func accepts(_ volume: Free) -> Bool {
            volume.traits.satisfies(traits) && selector?.matches(volume.labels) ?? true
        }

        fileprivate var hints: [[VolumeIndex.Tag]] {
            (selector?.requirements ?? []).filter { [.equals, .doubleEquals, .isIn].contains($0.operator) }
                .map { requirement in requirement.values.map { .label(requirement.key, $0) } }
        }
    }

    fileprivate struct Free {
        let volume: CoreV1.PersistentVolume
        let traits: VolumeTraits
        let labels: [String: String]
    }

    private var free: [String: Free] = [:]
    /// The free volumes that are offered to no claim.
    private var index: VolumeIndex = VolumeIndex()
    private var offered: [ObjectKey: String] = [:]
    private var holders: [String: ObjectKey] = [:]
    /// Each claim waits under one tag that all its volumes have.
    private var waiting: [VolumeIndex.Tag: [Request: Set<ObjectKey>]] = [:]
    private var places: [ObjectKey: (tag: VolumeIndex.Tag, request: Request)] = [:]

    /// Records the state of a volume, which is nil if it is gone. Returns the claim that it is offered to, if any.
    mutating func update(_ name: String, _ volume: CoreV1.PersistentVolume?) -> ObjectKey? {
        index.remove(name)
        guard let volume, volume.isFree else {
            free[name] = nil
            return nil
        }
        free[name] = Free(volume: volume, traits: volume.traits, labels: volume.metadata.labels)
        return holders[name] == nil ? offer(name) : nil
    }

    /// Returns the volume that is offered to a claim, or else the best one. Without one, the claim waits.
    ///
    /// - Parameter others: Gets a claim to wake.
    mutating func take(_ request: Request, for claim: ObjectKey, others: inout ObjectKey?) -> CoreV1.PersistentVolume? {
        if let held = offered[claim].flatMap({ free[$0] }), request.accepts(held) { return held.volume }
        others = release(claim)
        let steps: Int = request.selector?.steps(toMatch: 1) ?? 0
        let hints: [[VolumeIndex.Tag]] = request.hints
        let best: String? = index.best(for: request.traits, hints: hints) { [free] name in
            Budget.spend(steps: steps) && free[name].map(request.accepts) == true
        }
        if let best {
            hold(best, for: claim)
            return free[best]?.volume
        }
        let tags: [VolumeIndex.Tag] = hints.filter { $0.count == 1 }.map { $0[0] }
        let tag: VolumeIndex.Tag = tags.min { waiting[$0]?.count ?? 0 < waiting[$1]?.count ?? 0 } ?? .all
        waiting[tag, default: [:]][request, default: []].insert(claim)
        places[claim] = (tag, request)
        return nil
    }

    /// Ends a claim's wait, and takes its offer back. Returns the claim that gets the offer instead, if any.
    mutating func release(_ claim: ObjectKey) -> ObjectKey? {
        if let (tag, request) = places.removeValue(forKey: claim) {
            waiting[tag]?[request]?.remove(claim)
            if waiting[tag]?[request]?.isEmpty == true { waiting[tag]?[request] = nil }
            if waiting[tag]?.isEmpty == true { waiting[tag] = nil }
        }
        guard let name = offered.removeValue(forKey: claim) else { return nil }
        holders[name] = nil
        return offer(name)
    }

    /// Offers a volume to the claim that uses the most of it, so that a small claim leaves a large volume to a large one.
    private mutating func offer(_ name: String) -> ObjectKey? {
        guard let volume = free[name] else { return nil }
        let tags: [VolumeIndex.Tag] = volume.labels.map { .label($0.key, $0.value) }
        let claim: ObjectKey? = (tags + [.all]).compactMap { waiting[$0] }.joined()
            .filter { $0.key.accepts(volume) }.max { $0.key.traits.rank < $1.key.traits.rank }?.value.first
        guard let claim else {
            index.insert(name, volume.traits, tags: tags)
            return nil
        }
        _ = release(claim)
        hold(name, for: claim)
        return claim
    }

    private mutating func hold(_ name: String, for claim: ObjectKey) {
        index.remove(name)
        offered[claim] = name
        holders[name] = claim
    }
}
