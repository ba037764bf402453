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

    /// How often the stored object has the invalid byte.
    private func invalidCount(at path: String, in world: World) async throws -> Int {
        let response = await world.server.respond(
            to: APIRequest(
                method: "GET", target: "\(Self.core)/\(path)",
                headers: HeaderFields([("accept", MediaType.protobuf.rawValue)]),
                credentials: Credentials(authorization: "Bearer admin"), body: { () throws(APIError) in [] }))
        guard case .bytes(let bytes) = response.body else { throw WorldError(what: "the response is a stream") }
        let mark: [UInt8] = [0xff] + "!text".utf8
        return bytes.indices.count { bytes[$0...].starts(with: mark) }
    }

    @Test(
        "are stored wherever they are, and outlast other changes",
        arguments: [
            ("secrets", object("Secret", #""stringData":{"k":"~!text"}"#)),
            ("configmaps", object("ConfigMap", #""data":{"k":"~!text"}"#)),
            ("configmaps", object("ConfigMap", metadata: #","annotations":{"a":"~!text"}"#, #""data":{}"#)),
            ("pods", object("Pod", #""spec":{"containers":[{"name":"c","image":"i","args":["a","~!text"]}]}"#)),
            (
                "events",
                object("Event", #""involvedObject":{"kind":"Pod","namespace":"a","name":"x"},"message":"~!text""#)
            ),
        ], ["rest", "bulk", "bulk without an envelope"])
    func stored(sent: (resource: String, json: String), way: String) async throws {
        let world = try await World()
        if way == "rest" {
            let answer = try await send("POST", sent.resource, sent.json, to: world)
            #expect(answer.status == 201 && answer.warnings.isEmpty)
        } else {
            var request = ObjectRequest(
                caller: UserInfo(name: "admin", groups: ["system:masters"]),
                target: RequestTarget(
                    verb: "create", apiVersion: "v1", resource: sent.resource, namespace: "a", name: nil,
                    subresource: nil, query: QueryParameters([])), parameters: QueryParameters([]))
            request.mediaType = MediaType.protobuf.rawValue
            request.body = try protobuf(sent.json, isEnveloped: way == "bulk")
            _ = await world.server.respond(toAtomic: [request], isDryRun: false)
        }
        let path: String = "\(sent.resource)/x"
        #expect(try await invalidCount(at: path, in: world) == 1)
        let change: String = #"{"metadata":{"annotations":{"b":"c"},"finalizers":["a.b/c"]}}"#
        try await world.must(.merge("\(Self.core)/\(path)", change))
        try await world.must(.delete("\(Self.core)/\(path)"))
        #expect(try await invalidCount(at: path, in: world) == 1)
    }

    @Test("are stored in a status, and shown in JSON as U+FFFD")
    func status() async throws {
        let world = try await World()
        try await world.pod("x")
        let json: String = Self.object("Pod", #""status":{"message":"~!text"}"#)
        #expect(try await send("PUT", "pods/x/status", json, to: world)["status.message"] == "\u{fffd}!text")
        #expect(try await invalidCount(at: "pods/x", in: world) == 1)
    }

    @Test("have their length in bytes", arguments: [(0, 201), (1, 422)])
    func length(excess: Int, status: Int) async throws {
        let text: String = "~!" + String(repeating: "a", count: 256 * 1024 - 3 + excess)
        let json: String = Self.object("ConfigMap", metadata: #","annotations":{"a":"\#(text)"}"#, #""data":{}"#)
        #expect(try await send("POST", "configmaps", json, to: World()).status == status)
    }

    @Test("are no valid names, and are quoted as in Go")
    func names() async throws {
        let answer = try await send("POST", "configmaps", Self.object("ConfigMap", #""data":{"~!":"v"}"#), to: World())
        #expect(answer.status == 422 && answer["message"]?.contains(#""\xff!""#) == true)
    }

    @Test("are not confused with the replacement character")
    func replacementCharacter() async throws {
        let json: String = Self.object("ConfigMap", #""data":{"a":"\ufffd"}"#)
        let answer = try await send("POST", "configmaps", json, to: World())
        #expect(answer.status == 201 && answer.warnings.isEmpty)
    }
}
