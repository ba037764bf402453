@testable import API
import APIErrors
import Authentication
import Kubernetes
@testable import Registry
import Store
import StoreCore
import Synchronization
import Testing
import Waiting
import Wire

@Suite("A stored object that cannot be decoded")
struct UnreadableObjectTests {
    private let maps = "/api/v1/namespaces/a/configmaps"
    private let option = "ignoreStoreReadErrorWithClusterBreakingPotential"

    /// Bytes that no field begins with.
    private static let garbage = [UInt8](repeating: 0xFF, count: 40)

    /// A config map whose metadata is followed by an entry that is cut off.
    private static var cutOff: [UInt8] {
        let map = CoreV1.ConfigMap {
            $0.metadata.name = "bad"
            $0.metadata.namespace = "a"
        }
        return ObjectCodec.bytes(map.tree) + [0x12, 2, 0x0A, 9]
    }

    private static let forms = [
        "application/json", "application/yaml", "application/vnd.kubernetes.protobuf",
        "application/json;as=Table;g=meta.k8s.io;v=v1",
        "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1",
    ]

    private func names(_ world: World, of server: APIServer? = nil) async throws -> [String] {
        try await world.ask(.get(maps), of: server).each("metadata.name")
    }

    @Test("fails the lists that include it, in every form", arguments: [garbage, cutOff])
    func lists(bytes: [UInt8]) async throws {
        let world = try await World()
        try await world.configMap("good")
        _ = try await world.store.put(world.key("configmaps", "bad", in: "a"), bytes)
        for form in Self.forms {
            let answer = try await world.ask(.get(maps).with("accept", form))
            #expect(answer.status == 500, "\(form)")
            #expect(answer.text.contains("corrupt object") && answer.text.contains("/a/bad"), "\(form)")
        }
        #expect(try await world.ask(.get("\(maps)?labelSelector=a%3Db")).status == 500, "its labels are unknown")
        try await world.must(.get("/api/v1/namespaces/b/configmaps"))
        try await world.must(.delete("\(maps)/bad?\(option)=true"))
        #expect(try await names(world) == ["good"])
    }

    @Test("is not one that another program wrote in another way, which is checked at each read")
    func otherEncoding() async throws {
        let world = try await World()
        try await world.configMap("own")
        let registry = world.server.registry
        func isCanonical(_ name: String) throws -> Bool? {
            let type = CoreV1.ConfigMap.messageType
            return try registry.find(type, try #require(type.resource), namespace: "a", name: name)?.isCanonical
        }
        #expect(try isCanonical("own") == true)
        let map = CoreV1.ConfigMap { ($0.metadata.name, $0.metadata.namespace) = ("other", "a") }
        let unknownField: [UInt8] = [15 << 3, 1]
        _ = try await world.store.put(
            world.key("configmaps", "other", in: "a"), ObjectCodec.bytes(map.tree) + unknownField)
        #expect(try isCanonical("other") == false)
        for form in Self.forms { #expect(try await world.ask(.get(maps).with("accept", form)).text.contains("other")) }
        try await world.must(.delete("\(maps)/other"))
    }

    @Test("may be any version that has not been checked")
    func unchecked() {
        let type = CoreV1.ConfigMap.messageType
        var objects = UnreadableObjects(Readability(start: Revision(10), types: [type]))
        func isCanonical(_ version: Int64, readAt read: Int64) -> Bool {
            [UInt8]().withRawSpan { objects.known.isCanonical($0, as: type, Revision(version), readAt: Revision(read)) }
        }
        objects.record(checkedThrough: Revision(11))
        #expect(isCanonical(11, readAt: 12) && !isCanonical(12, readAt: 12) && !isCanonical(5, readAt: 12))
        objects.record(startCheckedAt: Revision(12))
        #expect(!isCanonical(5, readAt: 11) && objects.known.mayMiss(replaced: Revision(5)), "it may be replaced at 12")
        objects.record(checkedThrough: Revision(12))
        #expect(isCanonical(5, readAt: 10) && !isCanonical(5, readAt: 9))
        objects.record(irregular: ObjectIdentifier(type))
        #expect(!isCanonical(11, readAt: 12))
    }

    @Test("hides no other that was written with it, and is named beside another one")
    func oneTransaction() async throws {
        let world = try await World()
        let good = CoreV1.ConfigMap { ($0.metadata.name, $0.metadata.namespace) = ("good", "a") }
        func put(_ name: String, _ value: [UInt8]) -> Transaction.Operation {
            .put(key: world.key("configmaps", name, in: "a"), value: value)
        }
        _ = try await world.store.propose(
            Transaction(then: [
                put("bad", Self.garbage), put("good", ObjectCodec.bytes(good.tree)), put("worse", Self.cutOff),
            ]))
        try await world.must(.get("\(maps)/good"))
        #expect(world.server.registry.unreadableCount == 2)
        #expect(try await world.ask(.get("\(maps)/worse")).status == 500)
    }

    @Test("is named to whoever asks for it, and removed if that is wanted")
    func deletion() async throws {
        let world = try await World()
        _ = try await world.store.put(world.key("configmaps", "bad", in: "a"), Self.cutOff)
        for call in [Call.get("\(maps)/bad"), .delete("\(maps)/bad")] {
            let refused = try await world.ask(call)
            #expect(refused.status == 500)
            #expect(refused["message"]?.contains("corrupt object") == true)
            #expect(refused["message"]?.contains(option) == true)
        }
        #expect(try await world.ask(.delete("\(maps)/bad?\(option)=true").by("alice")).status == 403)
        #expect(
            try await world.ask(
                .delete("\(maps)/bad?\(option)=true&gracePeriodSeconds=1")
            ).status == 422)
        let removed = try await world.must(.delete("\(maps)/bad", #"{"\#(option)":true}"#))
        #expect(removed["status"] == "Success")
        #expect(try await world.ask(.get("\(maps)/bad")).status == 404)
        try await world.configMap("bad")
        // One that can be decoded is deleted in the usual way.
        #expect(try await world.ask(.delete("\(maps)/bad?\(option)=true")).status == 422)
        try await world.must(.delete("\(maps)/bad"))
    }

    private final class Lines: Sendable {
        private let list = Mutex<[String]>([])
        func add(_ line: String) { list.withLock { $0.append(line) } }
        var all: [String] { list.withLock { $0 } }
    }

    @Test("of any kind is named to operators, and the server goes on, also at a start")
    func kinds() async throws {
        let world = try await World()
        try await world.configMap("good")
        let lines = Lines()
        world.server.registry.onUnreadable { lines.add($0) }
        let rbac = "rbac.authorization.k8s.io"
        let keys = [
            world.key("services", "bad", in: "a"), world.key("pods", "bad", in: "a"),
            world.key("clusterroles", "bad", group: rbac),
            world.key("clusterrolebindings", "bad", group: rbac),
            world.key("roles", "bad", in: "a", group: rbac),
            world.key("priorityclasses", "bad", group: "scheduling.k8s.io"),
        ]
        for key in keys { _ = try await world.store.put(key, Self.garbage) }
        #expect(lines.all.count == keys.count)
        #expect(
            lines.all.first?.contains(
                "'/api/v1/namespaces/a/services/bad?\(option)=true'") == true)
        #expect(world.server.registry.unreadableCount == keys.count)
        #expect(try await names(world) == ["good"])

        let (second, told) = (try world.anotherServer(), Lines())
        second.registry.onUnreadable { told.add($0) }
        #expect(try await names(world, of: second) == ["good"])
        #expect(try await world.ask(.get("/api/v1/services"), of: second).status == 500)
        try await wait(while: { told.all.count < keys.count })
        #expect(second.registry.unreadableCount == keys.count)
        for key in keys { _ = try await world.store.delete(key) }
        #expect(second.registry.unreadableCount == 0)
        second.stop()
    }

    @Test("ends a watch with 410, and is never reported as deleted")
    func watches() async throws {
        let world = try await World()
        let first = try #require(try await world.configMap("m")["metadata.resourceVersion"])
        let key = world.key("configmaps", "m", in: "a")
        let good = try #require(try world.store.get(key)?.value)
        _ = try await world.store.put(key, Self.garbage)
        _ = try await world.store.put(key, Self.cutOff)
        _ = try await world.store.put(key, good)
        try await world.configMap("last")
        let told = try await world.must(
            .get("\(maps)?watch=1&resourceVersion=\(first)&timeoutSeconds=1"))
        let types = told.text.split(separator: "\n").map { $0.prefix { $0 != "," } }
        #expect(types == [#"{"type":"ERROR""#])
        #expect(told.text.contains(#""code":410"#))
    }
}
