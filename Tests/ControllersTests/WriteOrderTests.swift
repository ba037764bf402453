import APIClient
import APIErrors
import FakeAPI
import Kubernetes
import Logging
import Testing
import Wire

@testable import Controllers

@Suite("A refused write")
struct WriteOrderTests {
    let api: FakeAPI
    let writer: Writer

    init() {
        let time = ManualTime()
        let logger = Logger(label: "test")
        api = FakeAPI(time: time)
        writer = Writer(
            client: api, informers: InformerSet(client: api, time: time, logger: logger),
            events: EventRecorder(client: api, component: "test", time: time, logger: logger), time: time)
    }

    private func creation(_ name: String) -> Write {
        .create(CoreV1.ConfigMap { ($0.metadata.namespace, $0.metadata.generateName) = ("default", name) }.tree)
    }

    /// Returns the first letters of the objects that exist afterwards.
    private func perform(_ writes: [Write], refusing count: Int = 1) async -> String {
        for _ in 0..<count { api.failNext("create", "configmaps", with: .internalError("refused")) }
        await #expect(throws: APIError.self) { try await writer.perform(writes) }
        return api.all(CoreV1.ConfigMap.self).map { String($0.metadata.name.prefix(1)) }.sorted().joined()
    }

    @Test("holds up only the writes that are ordered after it")
    func isIndependent() async {
        #expect(await perform([creation("b")].after([creation("a")]) + [creation("c"), creation("d")]) == "cd")
    }

    @Test("ends identical creations")
    func identical() async {
        #expect(await perform([.together(Array(repeating: creation("a"), count: 9))]) == "")
    }

    @Test("does not end different creations")
    func different() async {
        #expect(await perform([.together(["a", "b", "c", "d", "e"].map(creation))]) == "bcde")
    }

    @Test("is the adoption by an owner that is gone")
    func adoption() async throws {
        let owner = try await api.create(
            AppsV1.ReplicaSet { ($0.metadata.namespace, $0.metadata.name) = ("default", "owner") })
        var pod = try await api.create(CoreV1.Pod { ($0.metadata.namespace, $0.metadata.name) = ("default", "pod") })
        try await api.delete(AppsV1.ReplicaSet.self, namespace: "default", name: "owner")
        pod.metadata.ownerReferences = [MetaV1.OwnerReference(controller: owner.tree)]
        await #expect(throws: APIError.self) { try await writer.perform([.setOwners(pod.tree)]) }
        #expect(api.all(CoreV1.Pod.self).map(\.metadata.ownerReferences) == [[]])
    }
}
