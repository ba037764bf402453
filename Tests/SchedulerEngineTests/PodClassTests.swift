import Testing

@testable import SchedulerEngine

@Suite("Classes of pods")
struct PodClassTests {
    /// With equal hashes, finding the class of a pod would take as long as there are pods of its owner.
    @Test("have different hashes if their pods differ only in claims, devices or ports")
    func hashes() {
        let changes: [(inout PodDescription, Int) -> Void] = [
            { $0.volumes = PodVolumes(claims: ["data-\($1)"]) },
            { $0.devices = DeviceDemand([.allocated(nodes: nil, preference: Int32($1))]) },
            { $0.hostPorts = [HostPort(port: Int32($1))] },
        ]
        for change in changes {
            let hashes = (1...100).map { number in
                var pod = PodDescription(
                    name: PodName("default", "a"), uid: "a", requests: PodRequests(containers: []), owner: "set")
                change(&pod, number)
                return PodClassKey(pod, RelevantLabels()).hashValue
            }
            #expect(Set(hashes).count == hashes.count)
        }
    }
}
