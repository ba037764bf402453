import APIClient
import APIErrors
import Kubernetes
import Wire

/// Deletes finished Jobs after their `ttlSecondsAfterFinished`.
public struct TTLAfterFinished: Controller {
    public static let name = "ttl-after-finished-controller"
    /// A worker spends most of its time waiting for the store.
    private static let workersMin: Int = 128

    private let context: ControllerContext
    private let loop: ObjectLoop<BatchV1.Job>

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ObjectLoop(context, workersMin: Self.workersMin) { $0.expiryTime != nil }
    }

    public func run() async {
        await loop.run { Self.decide($0, now: context.time.now) }
    }

    /// Deletes the Job only if it has not changed since it was observed, because its TTL may have been extended.
    static func decide(_ job: BatchV1.Job, now: Timestamp) -> Decision {
        var decision = Decision()
        guard let expiry = job.expiryTime else { return decision }
        if expiry > now {
            decision.requeue(after: expiry - now)
        } else {
            let options = DeleteOptions(
                resourceVersion: ResourceVersion(job.metadata.resourceVersion),
                propagation: .foreground)
            decision.writes.append(.delete(job.tree, options))
        }
        return decision
    }
}

extension BatchV1.Job {
    /// When the Job expires; nil if never, or not yet known.
    fileprivate var expiryTime: Timestamp? {
        guard !metadata.isBeingDeleted, let seconds = spec.ttlSecondsAfterFinished else { return nil }
        let end = status.conditions.findTrue("Complete") ?? status.conditions.findTrue("Failed")
        return end?.lastTransitionTime.map { $0 + .seconds(seconds) }
    }
}
