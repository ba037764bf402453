import APIClient
import APIErrors
import Kubernetes
import Wire

/// Deletes pods that use devices with a taint that their claims do not tolerate, or no longer tolerate.
public struct DeviceTaintEviction: Controller {
    public static let name = "device-taint-eviction-controller"
    private static let sliceOfPool = ObjectIndex("slice-of-pool") { object in
        ResourceV1.ResourceSlice(object).map { [$0.poolKey] } ?? []
    }

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let writer: Writer
    private let claims: Informer
    private let slices: Informer
    private let pods: Informer

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context)
        writer = Writer(context)
        claims = context.informers.informer(ResourceV1.ResourceClaim.messageType)
        slices = context.informers.informer(ResourceV1.ResourceSlice.messageType, Self.sliceOfPool)
        pods = context.informers.informer(CoreV1.Pod.messageType, .placedByClaim)
        loop.reconciles(claims)
    }

    public func run() async {
        await loop.run { key throws(APIError) in
            guard let claim = claims.view(ResourceV1.ResourceClaim.self, key), !claim.devices.isEmpty else {
                return nil
            }
            let observed = ObservedDeviceClaim(
                claim: claim,
                slices: Set(claim.devices.map(\.poolKey)).flatMap {
                    slices.views(ResourceV1.ResourceSlice.self, Self.sliceOfPool, $0)
                },
                pods: pods.views(CoreV1.Pod.self, .placedByClaim, key.description).filter(claim.isReserved),
                now: context.time.now)
            return try await writer.perform(observed.plan())
        }
    }
}

/// A claim with allocated devices, and what its eviction of pods depends on.
struct ObservedDeviceClaim: Sendable {
    var claim: ResourceV1.ResourceClaim
    /// The slices of the pools that its devices are from.
    var slices: [ResourceV1.ResourceSlice]
    /// The pods that the claim is reserved for.
    var pods: [CoreV1.Pod]
    var now: Timestamp

    /// Deletes the pods once one of the devices has a taint that the claim does not tolerate any more.
    func plan() -> Decision {
        let running = pods.filter { !$0.spec.nodeName.isEmpty && !$0.hasEnded && !$0.metadata.isBeingDeleted }
        guard !running.isEmpty, let deadline = claim.devices.compactMap(deadline).min() else { return Decision() }
        if deadline > now { return Decision(requeueAfter: deadline - now) }
        return Decision(
            writes: running.map { pod in
                pod.eviction(
                    "DeletionByDeviceTaintManager", "Device Taint manager: deleting due to NoExecute taint",
                    event: "DeviceTaintManagerEviction", "Marking for deletion", now: now)
            })
    }

    /// When the pods must stop using a device; nil if they can go on.
    private func deadline(_ allocated: ResourceV1.DeviceRequestAllocationResult) -> Timestamp? {
        let ofPool = slices.filter { $0.poolKey == allocated.poolKey }
        // While a driver replaces the slices of a pool, those of the generation before are out of date.
        let generation = ofPool.map(\.spec.pool.generation).max()
        let device = ofPool.lazy.filter { $0.spec.pool.generation == generation }.flatMap(\.spec.devices)
            .first { $0.name == allocated.device }
        let evicting = device?.taints.filter { $0.effect == "NoExecute" } ?? []
        return evicting.compactMap { deadline($0, allocated.tolerations) }.min()
    }

    private func deadline(
        _ taint: ResourceV1.DeviceTaint, _ tolerations: [ResourceV1.DeviceToleration]
    ) -> Timestamp? {
        let since = taint.timeAdded ?? now
        let matching = tolerations.filter { $0.effect == taint.effect && $0.matches(taint) }
        if matching.isEmpty { return since }
        if matching.contains(where: { $0.tolerationSeconds == nil }) { return nil }
        return matching.compactMap(\.tolerationSeconds).min().map { since + .tolerated(seconds: $0) }
    }
}

extension ResourceV1.DeviceToleration {
    fileprivate func matches(_ taint: ResourceV1.DeviceTaint) -> Bool {
        guard key.isEmpty || key == taint.key else { return false }
        switch self.operator {
        case "Exists": return true
        case "", "Equal": return value == taint.value
        default: return false
        }
    }
}

extension ResourceV1.ResourceClaim {
    fileprivate var devices: [ResourceV1.DeviceRequestAllocationResult] { status.allocation?.devices.results ?? [] }
}

extension ResourceV1.DeviceRequestAllocationResult {
    fileprivate var poolKey: String { "\(driver)/\(pool)" }
}

extension ResourceV1.ResourceSlice {
    fileprivate var poolKey: String { "\(spec.driver)/\(spec.pool.name)" }
}
