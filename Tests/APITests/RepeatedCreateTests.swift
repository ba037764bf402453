import API
import APIErrors
import Authentication
import Authorization
import Registry
import Store
import StoreCore
import Testing
import Wire

@Suite("A create with an ID")
struct RepeatedCreateTests {
    private func create(
        _ metadata: String, id: String, by name: String = "admin", groups: [String] = ["system:masters"],
        in world: World, at server: APIServer? = nil
    ) async throws -> ObjectResponse {
        var request = ObjectRequest(
            caller: UserInfo(name: name, groups: groups),
            target: RequestTarget(
                verb: "create", apiVersion: "v1", resource: "configmaps", namespace: "a", name: nil, subresource: nil,
                query: QueryParameters([])),
            parameters: QueryParameters([]))
        request.mediaType = "application/json"
        request.body = Array(#"{"metadata":{\#(metadata)},"data":{"v":"1"}}"#.utf8)
        request.requestID = RequestID(id)
        return await (server ?? world.server).respond(to: request)
    }

    private func header(_ response: ObjectResponse) throws -> ObjectHeader {
        guard case .object(let object, _) = try response.result.get() else { throw WorldError(what: "no object") }
        return try ObjectHeader(object.bytes)
    }

    @Test("succeeds again with the same object", arguments: [#""name":"x""#, #""generateName":"x-""#])
    func repeats(metadata: String) async throws {
        let world = try await World()
        let first = try header(try await create(metadata, id: "1", in: world))
        let revision = world.store.revision
        #expect(try header(try await create(metadata, id: "1", in: world)) == first)
        #expect(world.store.revision == revision)
    }

    @Test("gives an object that is created again a new uid")
    func newUID() async throws {
        let world = try await World()
        let first = try header(try await create(#""name":"x""#, id: "1", in: world))
        try await world.must(.delete("/api/v1/namespaces/a/configmaps/x"))
        #expect(try header(try await create(#""name":"x""#, id: "1", in: world)).uid != first.uid)
    }

    private struct WithEarlierMember: OtherMembers {
        var haveOtherBuilds: Bool { true }
        var keyConflict: String? { nil }
        var findPartlyRandomUIDs: Bool { false }
        func names(lacking field: String) -> [String] { [] }
    }

    @Test("has the uid of 0.2.0 while such a member may get the repetition, and is found after the upgrade")
    func upgrade() async throws {
        let world = try await World()
        let mixed = try world.anotherServer(among: WithEarlierMember())
        let first = try header(try await create(#""generateName":"x-""#, id: "1", in: world, at: mixed))
        #expect(first.uid == "5cdc5eac-1bc4-800f-b9a2-3cbda7888761")
        #expect(try header(try await create(#""generateName":"x-""#, id: "1", in: world)) == first)
    }

    @Test("does not find the object of another ID or user")
    func others() async throws {
        let world = try await World()
        let first = try header(try await create(#""name":"x""#, id: "1", in: world))
        #expect(first.uid.count == 36)
        #expect(try await create(#""name":"x""#, id: "2", in: world).result.httpStatus == 409)
        #expect(try await create(#""name":"x""#, id: "1", by: "root", in: world).result.httpStatus == 409)
        let generated = try header(try await create(#""generateName":"x-""#, id: "1", in: world))
        #expect(try header(try await create(#""generateName":"x-""#, id: "2", in: world)).name != generated.name)
    }

    @Test("shows what others have written since then only to those who may read it")
    func secrecy() async throws {
        let world = try await World()
        try await world.grant("writers", rule: #"{"apiGroups":[""],"resources":["configmaps"],"verbs":["create"]}"#)
        _ = try await create(#""name":"x""#, id: "1", by: "bob", groups: ["writers"], in: world)
        try await world.must(.merge("/api/v1/namespaces/a/configmaps/x", #"{"data":{"secret":"2"}}"#))
        let again = try await create(#""name":"x""#, id: "1", by: "bob", groups: ["writers"], in: world)
        guard case .object(let object, _) = try again.result.get() else { throw WorldError(what: "no object") }
        #expect(try object.tree().metadataName == "x")
        #expect(!String(decoding: object.bytes, as: UTF8.self).contains("secret"))
    }
}

extension Message {
    fileprivate var metadataName: String? {
        guard case .message(let metadata)? = self[1], case .string(let name)? = metadata[1] else { return nil }
        return name
    }
}
