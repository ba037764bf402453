import APIClient
import SchedulerEngine
import Wire

/// Records the pods whose claims are written but whose devices are not ready, and the writes that the engine does not
/// know the result of yet. Has no client and no clock.
struct DeviceBindings: Sendable {
    private struct Waiting {
        var placement: Placement
        var deadline: Duration
    }

    private struct Written {
        var claims: [PlacedClaim]
        /// The last write.
        var revision: ResourceVersion
    }

    /// Whether the devices of claims are ready, for those that wait for their drivers.
    private var conditions: [PodName: DevicePreparation] = [:]
    private var waiting: [PodName: Waiting] = [:]
    private var written: [Written] = []

    mutating func apply(_ claims: [PendingUpdates<PodName, DeviceClaimDescription>.Update]) {
        for claim in claims {
            conditions[claim.name] = claim.description.flatMap { $0.preparation == .ready ? nil : $0.preparation }
        }
    }

    /// Records that the claims of a placement are written, or can't be.
    ///
    /// - Parameter revision: The last write.
    mutating func end(_ claims: [PlacedClaim], at revision: ResourceVersion) {
        written.append(Written(claims: claims, revision: revision))
    }

    /// Removes and returns the claims whose writes the engine knows when it has the changes up to a revision.
    mutating func removeKnown(at revision: ResourceVersion) -> [PlacedClaim] {
        let known = written.filter { $0.revision <= revision }
        if !known.isEmpty { written.removeAll { $0.revision <= revision } }
        return known.flatMap(\.claims)
    }

    /// Lets a pod wait until its devices are ready.
    mutating func wait(_ placement: Placement, until deadline: Duration) {
        waiting[placement.pod] = Waiting(placement: placement, deadline: deadline)
    }

    /// When the first pod has waited too long; nil if none waits.
    var deadline: Duration? { waiting.values.map(\.deadline).min() }

    /// Removes and returns the pods whose devices are ready, and those whose devices can't be prepared.
    mutating func removeFinished(now: Duration) -> (ready: [Placement], failed: [Placement]) {
        var (ready, failed): ([Placement], [Placement]) = ([], [])
        for (pod, entry) in waiting {
            let states = entry.placement.claims.map { conditions[$0.name] ?? .ready }
            if states.contains(.failed) || entry.deadline <= now {
                failed.append(entry.placement)
            } else if states.contains(.pending) {
                continue
            } else {
                ready.append(entry.placement)
            }
            waiting[pod] = nil
        }
        return (ready, failed)
    }
}

extension Placement {
    /// The placement after its claims were written.
    var withoutClaims: Placement {
        var placement = self
        placement.claims = []
        return placement
    }
}
