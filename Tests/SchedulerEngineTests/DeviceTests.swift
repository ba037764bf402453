import SchedulerEngine
import Testing

@Suite struct DevicesInPlaceOfResources {
    /// - Source: extendeddynamicresources_test.go of Kubernetes has the same names.
    @Test("are shared by containers that do not run at the same time")
    func containers() throws {
        var engine = SchedulerEngine()
        engine.upsert(
            NodeDescription(name: "a", allocatable: ResourceAmounts(milliCPU: 1000, memoryBytes: 1 << 30, pods: 10)))
        engine.update(
            deviceClass: DeviceClassDescription(extendedResource: "example.com/gpu"), named: "gpu", now: .zero)
        engine.update(
            slice: ResourceSliceDescription(
                driver: "gpu.example.com", pool: "a", nodes: .named("a"),
                devices: (0..<4).map { DeviceDescription(name: "gpu-\($0)") }), named: "a")
        func container(_ name: String, _ count: SaturatingInt, endsEarly: Bool = false)
            -> ContainerDeviceRequests.Container
        {
            .init(name, endsEarly: endsEarly, requests: ["cpu": 0, "example.com/gpu": count])
        }
        var pod = PodDescription(
            name: PodName("default", "p"), uid: "p",
            requests: PodRequests(containers: [ContainerRequests(ResourceAmounts())]))
        pod.containerDevices = ContainerDeviceRequests([
            container("fetch", 3, endsEarly: true), container("check", 4, endsEarly: true), container("main", 1),
            container("side", 1),
        ])
        engine.upsert(pod, now: .zero)
        guard case .bind(let placement) = engine.next(now: .zero) else {
            Issue.record("the pod has no node")
            return
        }
        let claim = try #require(placement.claims.first)
        let extended = try #require(claim.extended)
        #expect(claim.allocation?.devices.count == 4)
        #expect(
            extended.spec.requests.map { "\($0.name) \($0.choices.first?.count ?? 0)" } == [
                "container-1-request-1 2", "container-2-request-1 1", "container-3-request-1 1",
            ])
        #expect(
            extended.mappings.map { "\($0.container) \($0.request)" } == [
                "main container-2-request-1", "side container-3-request-1", "fetch container-2-request-1",
                "fetch container-3-request-1", "fetch container-1-request-1", "check container-2-request-1",
                "check container-3-request-1", "check container-1-request-1",
            ])
    }
}
