@testable import API
import APIErrors
import Authentication
import Authorization
import Kubernetes
import Registry
import Testing
import Wire

@Suite("Protobuf strings that are not UTF-8")
struct InvalidTextTests {
    private static let core: String = "/api/v1/namespaces/a"

    /// Returns the protobuf of an object, with an invalid byte for the first one of each `~!`.
    private func protobuf(_ json: String, isEnveloped: Bool = true) throws -> [UInt8] {
        let object: Message = try ObjectCodec.decode(Array(json.utf8), .json).object
        var bytes: [UInt8] = isEnveloped ? ObjectCodec.encode(object, .protobuf) : ObjectCodec.bytes(object)
        for index in bytes.indices where bytes[index...].starts(with: "~!".utf8) { bytes[index] = 0xff }
        return bytes
    }

    private func send(_ method: String, _ path: String, _ json: String, to world: World) async throws -> Answer {
        let body: [UInt8] = try protobuf(json)
        let response = await world.server.respond(
            to: APIRequest(
                method: method, target: "\(Self.core)/\(path)",
                headers: HeaderFields([("content-type", MediaType.protobuf.rawValue)]),
                credentials: Credentials(authorization: "Bearer admin"), body: { () throws(APIError) in body }))
        guard case .bytes(let bytes) = response.body else { throw WorldError(what: "the response is a stream") }
        return Answer(response, bytes)
    }

    private static func object(_ kind: String, metadata: String = "", _ rest: String) -> String {
        #"{"apiVersion":"v1","kind":"\#(kind)","metadata":{"name":"x"\#(metadata)},\#(rest)}"#
    }

    @Test(
        "are rejected wherever they are, in REST and in bulk operations",
        arguments: [
            ("secrets", object("Secret", #""stringData":{"k":"~!"}"#), "stringData"),
            ("configmaps", object("ConfigMap", #""data":{"~!":"v"}"#), "data"),
            (
                "configmaps", object("ConfigMap", metadata: #","annotations":{"a":"~!"}"#, #""data":{}"#),
                "metadata.annotations"
            ),
            (
                "pods", object("Pod", #""spec":{"containers":[{"name":"c","image":"i","args":["a","~!"]}]}"#),
                "spec.containers.args"
            ),
            (
                "services", object("Service", #""spec":{"ports":[{"port":1,"targetPort":"~!"}]}"#),
                "spec.ports.targetPort"
            ),
        ])
    func rejected(resource: String, json: String, field: String) async throws {
        let world = try await World()
        let expected: String = "\(field) has text that is not UTF-8, which Martlet cannot store"
        // A repeated create may follow a recipe.
        for _ in 0..<4 {
            let answer = try await send("POST", resource, json, to: world)
            #expect(answer.status == 400 && answer["message"]?.hasPrefix(expected) == true)
        }
        for isEnveloped in [true, false] {
            var request = ObjectRequest(
                caller: UserInfo(name: "admin", groups: ["system:masters"]),
                target: RequestTarget(
                    verb: "create", apiVersion: "v1", resource: resource, namespace: "a", name: nil, subresource: nil,
                    query: QueryParameters([])), parameters: QueryParameters([]))
            request.mediaType = MediaType.protobuf.rawValue
            request.body = try protobuf(json, isEnveloped: isEnveloped)
            guard case .refused(_, let error, _) = await world.server.respond(toAtomic: [request], isDryRun: false)
            else { throw WorldError(what: "the object was stored") }
            #expect(error.message.hasPrefix(expected))
        }
    }

    @Test("get a warning in a status, an Event, and an object that is being deleted")
    func reported() async throws {
        let world = try await World()
        try await world.pod("x")
        let status = try await send(
            "PUT", "pods/x/status", Self.object("Pod", #""status":{"message":"~!"}"#), to: world)
        #expect(status["status.message"] == "\u{fffd}!")
        let subject: String = #""involvedObject":{"kind":"Pod","namespace":"a","name":"x"},"message":"~!""#
        let event = try await send("POST", "events", Self.object("Event", subject), to: world)
        #expect(event["message"] == "\u{fffd}!")

        try await world.must(
            .post(
                "\(Self.core)/configmaps",
                Self.object("ConfigMap", metadata: #","finalizers":["a.b/c"]"#, #""data":{}"#)))
        let data: String = #""data":{"a":"~!"}"#
        #expect(try await send("PUT", "configmaps/x", Self.object("ConfigMap", data), to: world).status == 400)
        try await world.must(.delete("\(Self.core)/configmaps/x"))
        let time: String = try await world.must(.get("\(Self.core)/configmaps/x"))["metadata.deletionTimestamp"] ?? ""
        let deletion: String = #","deletionTimestamp":"\#(time)","deletionGracePeriodSeconds":0"#
        let released = try await send(
            "PUT", "configmaps/x", Self.object("ConfigMap", metadata: deletion, data), to: world)
        #expect(try await world.ask(.get("\(Self.core)/configmaps/x")).status == 404)
        for answer in [status, event, released] { #expect(answer.warnings.contains { $0.contains("is not UTF-8") }) }
    }

    @Test("are not confused with the replacement character")
    func replacementCharacter() async throws {
        let json: String = Self.object("ConfigMap", #""data":{"a":"\ufffd"}"#)
        let answer = try await send("POST", "configmaps", json, to: World())
        #expect(answer.status == 201 && answer.warnings.isEmpty)
    }
}
