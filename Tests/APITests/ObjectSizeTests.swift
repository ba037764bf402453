@testable import API
import APIErrors
import Authentication
import Authorization
import Kubernetes
import Registry
import Store
import StoreCore
import Testing
import Wire

@Suite("The size of stored objects")
struct ObjectSizeTests {
    private let pods = "/api/v1/namespaces/a/pods"
    private let widgets = "/apis/example.com/v1/namespaces/a/widgets"

    private static func text(_ count: Int) -> String { String(repeating: "x", count: count) }

    private func pod(_ count: Int) -> String {
        #"{"apiVersion":"v1","kind":"Pod","metadata":{"name":"p"},"spec":{"containers":"#
            + #"[{"name":"c","image":"i","args":["\#(Self.text(count))"]}]}}"#
    }

    private func widget(_ color: String) -> String {
        #"{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"w"},"spec":{"color":"\#(color)"}}"#
    }

    private func message(_ count: Int) -> Call {
        .merge("\(pods)/p/status", #"{"status":{"message":"\#(Self.text(count))"}}"#)
    }

    @Test("is limited as by etcd, in every kind of write but a dry run")
    func limit() async throws {
        let world = try await World()
        try await world.define()
        let (large, fitting) = (EtcdSize.bytesMax - 100, EtcdSize.bytesMax - 4000)
        func expectRefused(_ calls: Call...) async throws {
            for var call in calls {
                let answer = try await world.ask(call)
                #expect(answer.status == 413 && answer["message"] == "etcdserver: request is too large")
                call.target += call.target.contains("?") ? "&dryRun=All" : "?dryRun=All"
                try await world.must(call)
            }
        }
        try await expectRefused(
            .post(pods, pod(large)), .apply("\(pods)/p", pod(large), by: "m"), .post(widgets, widget(Self.text(large))),
            // JSON has six bytes for each of these.
            .post(widgets, widget(String(repeating: "<", count: 300_000))))
        try await world.must(.post(pods, pod(fitting)))
        let made = try await world.must(.post(widgets, widget(Self.text(fitting))))
        let version: String = #""name":"w","resourceVersion":"\#(made["metadata.resourceVersion"] ?? "")""#
        let grown: String = widget(Self.text(large))
        try await expectRefused(
            message(5000), .merge("\(widgets)/w", grown), .apply("\(widgets)/w", grown, by: "m", "&force=true"),
            .put("\(widgets)/w", grown.replacing(#""name":"w""#, with: version)))
    }

    @Test("is limited in bulk operations and atomic batches")
    func bulk() async throws {
        let world = try await World()
        var request = ObjectRequest(
            caller: UserInfo(name: "admin", groups: ["system:masters"]),
            target: RequestTarget(
                verb: "create", apiVersion: "v1", resource: "pods", namespace: "a", name: nil, subresource: nil,
                query: QueryParameters([])), parameters: QueryParameters([]))
        request.mediaType = "application/json"
        request.body = Array(pod(EtcdSize.bytesMax).utf8)
        guard case .refused(index: 0, let error, _) = await world.server.respond(toAtomic: [request], isDryRun: false)
        else { throw WorldError(what: "the pod was stored") }
        #expect(error.code == 413)
    }

    @Test("counts a schema once that all versions of a definition have", arguments: [(true, 201), (false, 413)])
    func definitions(isShared: Bool, status: Int) async throws {
        let world = try await World()
        let versions: [String] = ["v1", "v2"].map { name in
            #"{"name":"\#(name)","served":true,"storage":\#(name == "v1"),"schema":{"openAPIV3Schema":"#
                + #"{"type":"object","description":"\#(Self.text(1_000_000))\#(isShared ? "" : name)"}}}"#
        }
        let body: String =
            #"{"metadata":{"name":"kites.example.com"},"spec":{"group":"example.com","scope":"Cluster","#
            + #""names":{"plural":"kites","kind":"Kite"},"versions":[\#(versions.joined(separator: ","))]}}"#
        let answer = try await world.ask(.post("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", body))
        #expect(answer.status == status)
    }

    @Test("does not keep a larger object from being read, shrunk, finalized and deleted")
    func storedAbove() async throws {
        let world = try await World()
        try await world.pod("p", finalizers: #"["example.com/a"]"#)
        let key: [UInt8] = world.key("pods", "p", in: "a")
        let entry = try #require(try world.store.get(key))
        var stored = CoreV1.Pod(unchecked: try ObjectCodec.message(entry.value, as: CoreV1.Pod.messageType))
        stored.status.message = Self.text(2_000_000)
        _ = try await world.store.put(key, ObjectCodec.bytes(stored.tree))

        #expect(try await world.must(.get("\(pods)/p"))["status.message"]?.utf8.count == 2_000_000)
        #expect(try await world.ask(message(2_010_000)).status == 413)
        #expect(try await world.must(message(1_900_000)).count("metadata.managedFields") == 2)
        try await world.must(.delete("\(pods)/p", #"{"propagationPolicy":"Foreground"}"#))
        try await world.must(message(1_950_000))
        try await world.must(.merge("\(pods)/p", #"{"metadata":{"finalizers":["foregroundDeletion"]}}"#))
        try await world.must(.merge("\(pods)/p", #"{"metadata":{"finalizers":null}}"#))
        #expect(try await world.ask(.get("\(pods)/p")).status == 404)
    }
}
