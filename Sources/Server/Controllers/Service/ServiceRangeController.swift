import APIClient
import APIErrors
import Kubernetes
import Wire

/// Keeps a ServiceCIDR until no service has an address that only it allows, and says whether it is in use.
public struct ServiceRangeController: Controller {
    public static let name = "service-cidrs-controller"
    private static let manager = ["ipaddress.kubernetes.io/managed-by": "ipallocator.k8s.io"]

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let writer: Writer
    private let ranges: Informer
    private let addresses: Informer

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context)
        writer = Writer(context)
        ranges = context.informers.informer(NetworkingV1.ServiceCIDR.messageType)
        addresses = context.informers.informer(NetworkingV1.IPAddress.messageType)
        loop.reconciles(ranges)
    }

    public func run() async {
        await loop.run { key throws(APIError) in
            guard let range = ranges.view(NetworkingV1.ServiceCIDR.self, key) else { return nil }
            var observed = ObservedServiceRange(range: range, others: [], addresses: [], now: context.time.now)
            if range.metadata.isBeingDeleted {
                observed.others = ranges.objects().compactMap { NetworkingV1.ServiceCIDR($0) }
                    .filter { $0.metadata.name != key.name }
                addresses.forEachObject { address in
                    let labels = address.objectMeta.labels
                    guard Self.manager.allSatisfy({ labels[$0.key] == $0.value }) else { return }
                    observed.addresses.append(address.objectMeta.name)
                }
            }
            return try await writer.perform(observed.reconcile())
        }
    }
}

struct ObservedServiceRange {
    var range: NetworkingV1.ServiceCIDR
    /// All other ranges.
    var others: [NetworkingV1.ServiceCIDR]
    /// The addresses of all services.
    var addresses: [String]
    var now: Timestamp

    static let finalizer = "networking.k8s.io/service-cidr-finalizer"
    /// So that every member has seen the deletion, and allocates no address of the range.
    private static let grace = Duration.seconds(10)

    func reconcile() -> Decision {
        let isProtected = range.metadata.finalizers.contains(Self.finalizer)
        guard let deletedAt = range.metadata.deletionTimestamp else {
            if !isProtected {
                var changed = range
                changed.metadata.finalizers.append(Self.finalizer)
                return Decision(writes: [.update(changed.tree)])
            }
            return Decision(writes: told("True", "", "Kubernetes Service CIDR is ready"))
        }
        guard isProtected else { return Decision() }
        guard !isNeeded else {
            let message =
                "There are still IPAddresses referencing the ServiceCIDR, please remove them or create a "
                + "new ServiceCIDR"
            return Decision(writes: told("False", "Terminating", message))
        }
        let pause = deletedAt + Self.grace - now
        if pause > .zero { return Decision(requeueAfter: pause) }
        var released = range
        released.metadata.finalizers.removeAll { $0 == Self.finalizer }
        return Decision(writes: [.update(released.tree)])
    }

    /// Whether a service has an address of the range that is in no other one.
    private var isNeeded: Bool {
        let (own, rest) = (Self.blocks([range]), Self.blocks(others))
        return addresses.compactMap { IPAddress($0) }.contains { address in
            own.contains { $0.contains(address) } && !rest.contains { $0.contains(address) }
        }
    }

    private struct Block {
        let first: IPAddress
        let prefixLength: Int

        func contains(_ address: IPAddress) -> Bool { address.masked(to: prefixLength) == first }
    }

    private static func blocks(_ ranges: [NetworkingV1.ServiceCIDR]) -> [Block] {
        ranges.flatMap(\.spec.cidrs).compactMap { text in
            let halves = text.split(separator: "/")
            guard halves.count == 2, let first = IPAddress(halves[0]), let length = Int(halves[1]) else { return nil }
            return Block(first: first.masked(to: length), prefixLength: length)
        }
    }

    private func told(_ status: String, _ reason: String, _ message: String) -> [Write] {
        var changed = range
        changed.status.conditions.set("Ready", status, reason: reason, message, now: now)
        guard changed.status.conditions != range.status.conditions else { return [] }
        return [.updatePart(changed.tree, "status")]
    }
}
