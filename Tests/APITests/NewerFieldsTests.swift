import API
import Kubernetes
import Registry
import Store
import Testing
import Wire

@Suite("An object with a field that a newer member has stored")
struct NewerFieldsTests {
    private struct Members: OtherMembers {
        let haveOtherBuilds: Bool
        var keyConflict: String? { nil }
        func names(lacking field: String) -> [String] { [] }
    }

    @Test("is updated only if no other build runs, and can always be deleted", arguments: [true, false])
    func update(isMixed: Bool) async throws {
        let world = try await World()
        let path = "/api/v1/namespaces/a/configmaps/m"
        let map = CoreV1.ConfigMap {
            $0.metadata.name = "m"
            $0.metadata.namespace = "a"
            $0.metadata.uid = "u"
            $0.metadata.finalizers = ["example.com/hold"]
        }
        // Field 99 is 1.
        _ = try await world.store.put(
            world.key("configmaps", "m", in: "a"), ObjectCodec.bytes(map.tree) + [0x98, 6, 1])
        let server = try world.anotherServer(among: Members(haveOtherBuilds: isMixed))
        defer { server.stop() }
        let updated = try await world.ask(.merge(path, #"{"data":{"a":"b"}}"#), of: server)
        #expect(updated.status == (isMixed ? 503 : 200))
        #expect(try await world.ask(.delete(path), of: server).status == 200)
        #expect(try await world.ask(.merge(path, #"{"metadata":{"finalizers":null}}"#), of: server).status == 200)
        #expect(try await world.ask(.get(path), of: server).status == 404)
    }
}
