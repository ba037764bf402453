import APIClient
import Kubernetes
import SeededRandomness
import Testing
import Wire

@testable import Controllers

@Suite("EndpointSlices after random changes")
struct SliceChangeTests {
    private struct Published: Hashable {
        let ports: Set<DiscoveryV1.EndpointPort>
        let endpoint: DiscoveryV1.Endpoint
    }

    @Test("have what new ones would have, and need no second write", arguments: Seeds.of(0..<20))
    func changes(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var observed = ObservedService(service: service(&random), pods: [], zones: ["n0": "a", "n1": "b", "n2": ""])
        var pods: [Int: PodDigest] = [:]
        var count = 0
        for _ in 0..<60 {
            switch random.below(12) {
            case 0: observed.service = service(&random)
            case 1: observed.zones["n\(random.below(3))"] = random.pick(["a", "b", "", nil])
            case 2, 3: pods[random.below(20)] = nil
            case 4 where !observed.slices.isEmpty:
                // Another client has copied a slice.
                var copy = random.pick(observed.slices).slice
                count += 1
                copy.metadata.name = "web-\(count)"
                observed.slices.append(SliceDigest(copy))
            default:
                let number = random.below(20)
                pods[number] = pod(number, &random)
            }
            observed.pods = Array(pods.values)
            observed.slices = applied(observed, &count)
            var fresh = observed
            fresh.slices = []
            #expect(published(observed.slices) == published(applied(fresh, &count)))
            #expect(observed.reconcileSlices(endpointsMax: 3).writes.isEmpty)
        }
    }

    private func published(_ slices: [SliceDigest]) -> [Published: Int] {
        let all = slices.map(\.slice).flatMap { slice in
            slice.endpoints.map { Published(ports: Set(slice.ports), endpoint: $0) }
        }
        return Dictionary(all.map { ($0, 1) }, uniquingKeysWith: +)
    }

    private func applied(_ observed: ObservedService, _ count: inout Int) -> [SliceDigest] {
        var slices = observed.slices.map(\.slice)
        for write in observed.reconcileSlices(endpointsMax: 3).writes.flattened {
            switch write {
            case .create(var object, _):
                count += 1
                object.objectMeta.name = "web-\(count)"
                slices.append(DiscoveryV1.EndpointSlice(unchecked: object))
            case .update(let object, _):
                slices.removeAll { $0.metadata.name == object.objectMeta.name }
                slices.append(DiscoveryV1.EndpointSlice(unchecked: object))
            case .delete(let object, _, _): slices.removeAll { $0.metadata.name == object.objectMeta.name }
            default: Issue.record("an unexpected write")
            }
        }
        return slices.map(SliceDigest.init)
    }

    private func service(_ random: inout SeededRandom) -> CoreV1.Service {
        var service = CoreV1.Service()
        service.metadata.name = "web"
        service.metadata.uid = "web"
        service.spec.selector = ["app": "web"]
        service.spec.ipFamilies = random.pick([["IPv4"], ["IPv4", "IPv6"]])
        service.spec.publishNotReadyAddresses = random.chance(permille: 200)
        service.spec.trafficDistribution = random.pick([nil, "PreferSameZone", "PreferSameNode"])
        let target = random.pick([IntOrString.int(80), .string("web")])
        service.spec.ports = [CoreV1.ServicePort { ($0.protocol, $0.targetPort) = ("TCP", target) }]
        return service
    }

    private func pod(_ number: Int, _ random: inout SeededRandom) -> PodDigest {
        var pod = CoreV1.Pod()
        pod.metadata.name = "p\(number)"
        pod.metadata.uid = "p\(number)-\(random.below(2))"
        if random.chance(permille: 100) { pod.metadata.deletionTimestamp = Timestamp(seconds: 1) }
        pod.spec.nodeName = "n\(number % 3)"
        if number % 5 == 0 { (pod.spec.hostname, pod.spec.subdomain) = ("p\(number)", "web") }
        var port = CoreV1.ContainerPort { ($0.name, $0.protocol) = ("web", "TCP") }
        port.containerPort = 80 + random.below(2)
        pod.spec.containers = [CoreV1.Container { $0.ports = [port] }]
        pod.status.podIP = "10.1.0.\(number)"
        pod.status.podIPs = [pod.status.podIP, "fd00::\(number)"].map { address in CoreV1.PodIP { $0.ip = address } }
        let status = random.pick(["True", "True", "False"])
        pod.status.conditions = [CoreV1.PodCondition { ($0.type, $0.status) = ("Ready", status) }]
        return PodDigest(pod)
    }
}
