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
        return pods.filter { !known.contains($0.metadata.uid) }.compactMap(\.readySince).min()
    }

    private func subsets() -> [CoreV1.EndpointSubset] {
        let family = service.addressFamilies[0]
        let publishesAll = service.spec.publishNotReadyAddresses
        let subsets = pods.compactMap(PodEndpoint.init).compactMap { pod -> CoreV1.EndpointSubset? in
            guard Budget.spend(), !pod.isTerminating || publishesAll, let address = pod.address(family) else {
                return nil
            }
            let ports = endpointPorts(pod)
            if ports.isEmpty, !service.spec.ports.isEmpty { return nil }
            let entry = self.address(pod, address)
            return CoreV1.EndpointSubset {
                $0.ports = ports
                if pod.isServing || publishesAll { $0.addresses = [entry] } else { $0.notReadyAddresses = [entry] }
            }
        }
        return subsets.repacked()
    }

    private func endpointPorts(_ pod: PodEndpoint) -> [CoreV1.EndpointPort] {
        pod.numbers(of: service.spec.ports).map { port, number in
            CoreV1.EndpointPort {
                $0.name = port.name
                $0.port = number
                $0.protocol = port.protocol
                $0.appProtocol = port.appProtocol
            }
        }
    }

    private func address(_ pod: PodEndpoint, _ address: String) -> CoreV1.EndpointAddress {
        let node = pod.pod.spec.nodeName
        return CoreV1.EndpointAddress {
            $0.ip = address
            $0.hostname = pod.hostname(in: service) ?? ""
            $0.nodeName = node.isEmpty ? nil : node
            $0.targetRef = pod.reference
        }
    }
}
