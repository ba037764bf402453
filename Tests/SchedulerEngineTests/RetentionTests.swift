import Testing

@testable import SchedulerEngine

@Suite("What the engine keeps of deleted pods")
struct RetentionTests {
    private final class Witness {
        weak var object: AnyObject?

        init(_ object: AnyObject?) { self.object = object }
    }

    @Test("is limited in bytes, although far fewer pods were scheduled than the caches have entries")
    func largePods() throws {
        var engine = SchedulerEngine()
        engine.upsert(NodeDescription(name: "n", allocatable: ResourceAmounts(milliCPU: 10, pods: 10)))
        let padding = String(repeating: "x", count: 3 << 20)
        var demands: [Witness] = []
        var requests: [Witness] = []
        var counters: [Witness] = []
        for number in 0..<30 {
            let selector = LabelSelector([LabelRequirement("k\(number)", .in, [padding])])
            let term = PodAffinityTerm(topologyKey: "zone", selector: selector, namespaces: ["default"])
            let pod = PodDescription(
                name: PodName("default", "p"), uid: "\(number)",
                demand: NodeDemand(tolerations: [Toleration(key: "k\(number)", value: padding)]),
                requests: PodRequests(containers: []), hostPorts: [HostPort(address: padding, port: Int32(number))],
                interPodRules: InterPodRules(antiAffinity: [term]))
            engine.upsert(pod, now: .zero)
            let feasible = engine.feasibleNodes(for: pod.name)
            #expect(feasible == ["n"])
            let cache = try #require(engine.pods[pod.name]?.podClass.cache)
            demands.append(Witness(cache.demand))
            requests.append(Witness(cache.requests))
            counters.append(
                Witness(engine.counters.counter(.selected([engine.interPod.selection(of: term)]), engine.table)))
            engine.remove(pod: pod.name)
            #expect(cache.demand == nil && cache.requests == nil && cache.domainFilters == nil)
        }
        // The caches have 64, 32 and 32 MiB.
        let kept = withExtendedLifetime(engine.caches) {
            withExtendedLifetime(engine.counters) {
                [demands, requests, counters].map { $0.count { $0.object != nil } }
            }
        }
        #expect(kept == [21, 10, 10])
    }
}
