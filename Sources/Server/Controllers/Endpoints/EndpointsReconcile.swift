import APIClient
import Kubernetes
import Wire

extension ObservedService {
    static let endpointsManager = "endpoint-controller"
    private static let changeTime = "endpoints.kubernetes.io/last-change-trigger-time"
    private static let overCapacity = "endpoints.kubernetes.io/over-capacity"

    /// Returns the writes that update the Endpoints object of the service.
    func reconcileEndpoints(_ there: CoreV1.Endpoints?) -> [Write] {
        guard service.selectsPods else { return [] }
        var wanted = there ?? CoreV1.Endpoints()
        wanted.metadata.name = service.metadata.name
        wanted.metadata.namespace = service.metadata.namespace
        wanted.metadata.labels = service.endpointLabels
        wanted.metadata.labels[EndpointLabel.endpointsManager] = Self.endpointsManager
        wanted.subsets = subsets()
        let isTruncated = wanted.subsets.truncate()
        wanted.metadata.annotations[Self.overCapacity] = isTruncated ? "truncated" : nil
        guard let there else {
            wanted.metadata.annotations[Self.changeTime] =
                service.metadata.creationTimestamp?.rfc3339
            return [.create(wanted.tree)]
        }
        if wanted.subsets.isReordering(of: there.subsets) { wanted.subsets = there.subsets }
        if there == wanted { return [] }
        wanted.metadata.annotations[Self.changeTime] = earliestChange(since: there)?.rfc3339
        return [.update(wanted.tree)]
    }

    /// The earliest time at which a pod became ready that was not among the previous addresses.
    private func earliestChange(since before: CoreV1.Endpoints) -> Timestamp? {
        let known = Set(before.subsets.flatMap(\.addresses).compactMap(\.targetRef?.uid))
        return pods.lazy.filter { !known.contains($0.uid) }.compactMap(\.readySince).min()
    }

    private func subsets() -> [CoreV1.EndpointSubset] {
        let (namespace, publishesAll) = (service.metadata.namespace, service.spec.publishNotReadyAddresses)
        let (endpoints, ports) = endpoints(service.addressFamilies[0])
        var groups: [(ready: [CoreV1.EndpointAddress], unready: [CoreV1.EndpointAddress])] = ports.map { _ in ([], []) }
        let prefixes: [UInt128] = endpoints.map(\.address.sortPrefix)
        let order: [Int] = endpoints.indices.sorted { a, b in
            guard prefixes[a] == prefixes[b] else { return prefixes[a] < prefixes[b] }
            return (endpoints[a].address, endpoints[a].pod.uid) < (endpoints[b].address, endpoints[b].pod.uid)
        }
        for index in order where !endpoints[index].pod.isBeingDeleted || publishesAll {
            let endpoint: PodEndpoint = endpoints[index]
            let address = CoreV1.EndpointAddress {
                $0.ip = endpoint.address
                if let hostname = endpoint.hostname { $0.hostname = hostname }
                $0.nodeName = endpoint.node
                $0.targetRef = endpoint.reference(in: namespace)
            }
            if endpoint.pod.isReady || publishesAll {
                groups[endpoint.ports].ready.append(address)
            } else {
                groups[endpoint.ports].unready.append(address)
            }
        }
        let hasPorts: Bool = !service.spec.ports.isEmpty
        let subsets: [CoreV1.EndpointSubset] = zip(groups, ports).compactMap { group, ports in
            guard !ports.isEmpty || !hasPorts, !group.ready.isEmpty || !group.unready.isEmpty else { return nil }
            return CoreV1.EndpointSubset {
                $0.addresses = group.ready
                $0.notReadyAddresses = group.unready
                $0.ports = Self.endpointPorts(ports)
            }
        }
        return subsets.count > 1 ? subsets.repacked() : subsets
    }

    private static func endpointPorts(_ ports: ServicePorts.List) -> [CoreV1.EndpointPort] {
        ports.map { port, number in
            CoreV1.EndpointPort {
                $0.name = port.name
                $0.port = number
                $0.protocol = port.protocol
                $0.appProtocol = port.appProtocol
            }
        }
    }
}

extension String {
    /// Its first 16 bytes as a number, which sorts like them and compares much faster.
    fileprivate var sortPrefix: UInt128 {
        var number: UInt128 = 0
        for (index, byte) in zip(0..<16, utf8) { number |= UInt128(byte) << (120 - 8 * index) }
        return number
    }
}
