import APIClient
import APIErrors
import Kubernetes
import Wire

/// Mirrors Endpoints objects of services without a selector to EndpointSlices.
public struct EndpointsMirror: Controller {
    public static let name = "endpointslicemirroring-controller"
    static let manager = "endpointslicemirroring-controller.k8s.io"
    private static let skipLabel = "endpointslice.kubernetes.io/skip-mirror"
    private static let leaderAnnotation = "control-plane.alpha.kubernetes.io/leader"
    /// Annotations that are not copied.
    private static let ownAnnotations = [SliceSet.changeTime, "kubectl.kubernetes.io/last-applied-configuration"]

    private let loop: ControllerLoop
    private let writer: Writer
    private let services: Informer
    private let endpoints: Informer
    private let slices: Informer
    private let addressesMax: Int
    private static let byEndpoints = ObjectIndex("mirrored") { [endpoints(of: $0)?.description].compactMap { $0 } }

    public init(_ context: ControllerContext) {
        loop = ControllerLoop(context)
        writer = Writer(context)
        addressesMax = context.settings.mirroredAddressesMax
        services = context.informers.informer(CoreV1.Service.messageType)
        endpoints = context.informers.informer(CoreV1.Endpoints.messageType)
        slices = context.informers.informer(
            DiscoveryV1.EndpointSlice.messageType, Self.byEndpoints)
        loop.reconciles(services)
        loop.reconciles(endpoints)
        // A slice can outlive both.
        loop.ignoresReads(of: slices).watches(slices) { change in
            [change.old, change.new].compactMap { $0.flatMap(Self.endpoints) }
        }
    }

    /// The Endpoints object that a slice mirrors; nil if another controller maintains the slice.
    private static func endpoints(of slice: Message) -> ObjectKey? {
        let metadata = slice.objectMeta
        guard metadata.labels[EndpointLabel.sliceManager] == manager, let name = metadata.labels[EndpointLabel.service]
        else { return nil }
        return ObjectKey(namespace: metadata.namespace, name: name)
    }

    public func run() async {
        await loop.run { key throws(APIError) in
            let there = slices.views(
                DiscoveryV1.EndpointSlice.self, Self.byEndpoints, key.description)
            try await writer.perform(
                Self.reconcile(
                    endpoints.view(CoreV1.Endpoints.self, key),
                    services.view(CoreV1.Service.self, key), there, addressesMax: addressesMax))
            return nil
        }
    }

    static func reconcile(
        _ endpoints: CoreV1.Endpoints?, _ service: CoreV1.Service?,
        _ there: [DiscoveryV1.EndpointSlice], addressesMax: Int = ControllerSettings().mirroredAddressesMax
    ) -> [Write] {
        guard let endpoints, let service, service.spec.selector.isEmpty,
            endpoints.metadata.labels[skipLabel] != "true",
            endpoints.metadata.annotations[leaderAnnotation] == nil,
            !endpoints.metadata.isBeingDeleted
        else { return there.map { .delete($0.tree, DeleteOptions()) } }
        let annotations = endpoints.metadata.annotations.filter { !ownAnnotations.contains($0.key) }
        let set = SliceSet(
            owner: endpoints.tree, labels: endpoints.metadata.labels, annotations: annotations, manager: manager,
            there: there, endpointsMax: addressesMax, hasPlaceholder: false)
        let (groups, omittedCount) = groups(endpoints, addressesMax: addressesMax)
        let writes = ["IPv4", "IPv6"].flatMap { set.plan(groups, $0).writes() }
        guard omittedCount > 0, !writes.isEmpty else { return writes }
        let note = EventNote(
            .warning, about: CoreV1.ObjectReference(to: endpoints.tree), "TooManyAddressesToMirror",
            "A max of \(addressesMax) addresses can be mirrored to EndpointSlices per Endpoints subset. "
                + "\(omittedCount) addresses were skipped")
        return writes + [.announce(note)]
    }

    /// The endpoints of each subset, up to the maximum, and how many addresses are above it.
    private static func groups(_ endpoints: CoreV1.Endpoints, addressesMax: Int) -> (
        groups: [EndpointGroup], omittedCount: Int
    ) {
        var groups: [EndpointGroup] = []
        var omittedCount = 0
        for subset in endpoints.subsets.repacked() {
            let ports = subset.ports.map { port in
                DiscoveryV1.EndpointPort {
                    $0.name = port.name
                    $0.protocol = port.protocol
                    $0.port = port.port
                    $0.appProtocol = port.appProtocol
                }
            }
            let addresses =
                subset.addresses.map { ($0, true) }
                + subset.notReadyAddresses.map { ($0, false) }
            let byFamily = Dictionary(grouping: addresses.prefix(addressesMax)) {
                $0.0.ip.contains(":") ? "IPv6" : "IPv4"
            }
            for (family, addresses) in byFamily {
                groups.append(
                    EndpointGroup(family: family, ports: ports, endpoints: addresses.map { endpoint($0.0, $0.1) }))
            }
            omittedCount += max(0, addresses.count - addressesMax)
        }
        return (groups, omittedCount)
    }

    private static func endpoint(
        _ address: CoreV1.EndpointAddress, _ isReady: Bool
    ) -> DiscoveryV1.Endpoint {
        DiscoveryV1.Endpoint {
            $0.addresses = [address.ip]
            $0.conditions.ready = isReady
            $0.hostname = address.hostname.isEmpty ? nil : address.hostname
            $0.nodeName = address.nodeName
            $0.targetRef = address.targetRef
        }
    }
}
