import API
import APIClient
import APIErrors
import Audit
import Authentication
import Authorization
import Foundation
import InProcess
import Kubernetes
import Registry
import Synchronization
import Testing
import Waiting
import Wire

@Suite("The audit log")
struct AuditTests {
    private let maps = "/api/v1/namespaces/a/configmaps"

    @Test("has a request at its stages, under the ID that the client sees")
    func stages() async throws {
        let (world, events) = try await world("{level: Metadata, users: [alice]}")
        try await world.grant("devs", rule: #"{"apiGroups":[""],"resources":["configmaps"],"verbs":["*"]}"#)
        let body = #"{"metadata":{"name":"m"},"data":{"v":"1"}}"#
        let call = Call.post("\(maps)?pretty=0", body).with("audit-id", "my-id").with("user-agent", "tests/1").by(
            "alice")
        try await world.must(call)
        let all = events.all
        #expect(all.map { $0["stage"] } == ["RequestReceived", "ResponseComplete"])
        let event = try #require(all.last)
        #expect(event["kind"] == "Event" && event["apiVersion"] == "audit.k8s.io/v1" && event["auditID"] == "my-id")
        #expect(event["requestURI"] == "\(maps)?pretty=0" && event["verb"] == "create")
        #expect(event["user.username"] == "alice" && event["userAgent"] == "tests/1")
        #expect(event["objectRef.resource"] == "configmaps" && event["objectRef.name"] == "m")
        #expect(event["objectRef.namespace"] == "a" && event["responseStatus.code"] == "201")
        #expect(event["requestObject"] == nil && event["responseObject"] == nil)
        #expect(event.annotation("authorization.k8s.io/decision") == "allow")
        #expect(
            event.annotation("authorization.k8s.io/reason")?.hasPrefix("RBAC: allowed by ClusterRoleBinding") == true)
    }

    @Test("has the same event for a write over HTTP, of a batch and of a component", arguments: ["devs", "others"])
    func entries(group: String) async throws {
        let (world, events) = try await world("{level: RequestResponse, users: [alice], omitStages: [RequestReceived]}")
        try await world.grant(group, rule: #"{"apiGroups":[""],"resources":["configmaps"],"verbs":["*"]}"#)
        let map = CoreV1.ConfigMap { $0.metadata.name = "m" }
        let alice = UserInfo(name: "alice", groups: ["devs"])
        let target = RequestTarget(
            verb: "create", group: "", version: "v1", resource: "configmaps", namespace: "a", name: nil,
            subresource: nil)
        var request = ObjectRequest(caller: alice, target: target, parameters: QueryParameters("dryRun=All"))
        request.body = ObjectCodec.encode(map.tree, .json)
        var operation = Operation(caller: alice, verb: .create, of: map.tree.type, namespace: "a")
        operation.body = .tree(map.tree)
        operation.write.isDryRun = true
        _ = try await world.ask(.post("\(maps)?dryRun=All", #"{"metadata":{"name":"m"}}"#).by("alice"))
        _ = await world.server.respond(to: request)
        _ = try? await world.server.execute(operation)
        let shown = events.all.map { event in
            ["verb", "objectRef.name", "requestObject.metadata.name", "responseObject.kind", "responseStatus.code"].map
            {
                event[$0]
            } + [event.annotation("authorization.k8s.io/decision")]
        }
        #expect(shown.count == 3 && Set(shown).count == 1)
        #expect(events.all.last?["responseStatus.code"] == (group == "devs" ? "201" : "403"))
    }

    @Test("has the bodies and annotations of writes that follow a recipe")
    func recipes() async throws {
        let (world, events) = try await world("{level: RequestResponse, resources: [{resources: [pods]}]}")
        for index in 0..<10 {
            let body = #"{"metadata":{"name":"p\#(index)"},"spec":{"containers":[{"name":"c","image":"i:\#(index)"}]}}"#
            try await world.must(.post("/api/v1/namespaces/a/pods", body))
            let event = try #require(events.complete.last)
            #expect(event["objectRef.name"] == "p\(index)" && event["responseObject.metadata.name"] == "p\(index)")
            #expect(event["requestObject.spec.containers.0.image"] == "i:\(index)")
            #expect(event.annotation("pod-security.kubernetes.io/enforce-policy") == "privileged:latest")
        }
        #expect(try await world.must(.get("/metrics")).text.contains("\nmartlet_recipe_writes_total 2\n"))
    }

    @Test("has what clients send and receive only as far as the policy says")
    func contents() async throws {
        let (world, events) = try await world(
            "{level: Metadata, resources: [{resources: [secrets]}], verbs: [create]}",
            "{level: Request, verbs: [create, patch], resources: [{resources: [configmaps]}]}",
            "{level: RequestResponse, verbs: [get, list], omitManagedFields: true, resources: [{resources: [configmaps]}]}"
        )
        try await world.must(
            .post("/api/v1/namespaces/a/secrets", #"{"metadata":{"name":"s"},"stringData":{"v":"hidden"}}"#))
        try await world.configMap("m", v: "shown")
        try await world.must(.merge("\(maps)/m", #"{"data":{"w":"2"}}"#))
        try await world.must(.get("\(maps)/m"))
        try await world.must(.get(maps).with("accept", "application/vnd.kubernetes.protobuf"))
        #expect(!events.text.contains("hidden"))
        let done = events.complete
        try #require(done.count == 5)
        #expect(done[1]["requestObject.data.v"] == "shown" && done[1]["responseObject"] == nil)
        #expect(done[2]["requestObject.data.w"] == "2" && done[2]["requestObject.kind"] == nil)
        #expect(done[3]["responseObject.data.v"] == "shown" && done[3]["responseObject.metadata.managedFields"] == nil)
        #expect(done[4]["responseObject.items.0.metadata.name"] == "m")
        #expect(done[4]["responseObject.items.0.metadata.managedFields"] == nil)
    }

    @Test("says why requests fail")
    func failures() async throws {
        let (world, events) = try await world("{level: Metadata}")
        events.clear()
        #expect(try await world.ask(.get(maps).by("nobody")).status == 401)
        #expect(try await world.ask(.get(maps).by("alice")).status == 403)
        #expect(try await world.ask(.get("\(maps)/none")).status == 404)
        let all = events.all
        #expect(
            all.map { $0["stage"] } == [
                "ResponseStarted", "RequestReceived", "ResponseComplete", "RequestReceived", "ResponseComplete",
            ])
        try #require(all.count == 5)
        #expect(all[0]["responseStatus.code"] == "401" && all[0]["user.username"] == nil)
        #expect(all[0]["responseStatus.message"] == "Authentication failed, attempted: bearer")
        #expect(all[2].annotation("authorization.k8s.io/decision") == "forbid")
        #expect(all[2]["responseStatus.reason"] == "Forbidden")
        #expect(all[4]["responseStatus.message"] == #"configmaps "none" not found"#)
    }

    @Test("refuses requests if it must have them and cannot")
    func strictness() async throws {
        let (world, events) = try await world("{level: Metadata}")
        events.works.withLock { $0 = false }
        let answer = try await world.ask(.get(maps))
        #expect(answer.status == 500)
        #expect(answer["message"] == "Internal error occurred: failed to store audit event")
        #expect(events.complete.last?["responseStatus.code"] == "500")
    }

    @Test("has texts as clients send them")
    func texts() async throws {
        let (world, events) = try await world("{level: RequestResponse, resources: [{resources: [configmaps]}]}")
        let text = "é 漢字 🐦 \u{2028} <a>&\"\\ \r\n\ttab \u{1} end"
        let body = Value.map(
            ValueMap([
                ("metadata", .map(ValueMap([("name", .string("m"))]))),
                ("data", .map(ValueMap([("v", .string(text))]))),
            ]))
        try await world.must(.post(maps, String(decoding: body.json, as: UTF8.self)))
        let event = try #require(events.complete.last)
        #expect(event["requestObject.data.v"] == text && event["responseObject.data.v"] == text)
        #expect(!events.text.contains("\n") && !events.text.contains("\u{2028}"))
    }

    @Test(
        "has each patch on one line",
        arguments: [
            (
                "merge-patch+json", "{ \"data\":\r\n\t{\"v\": \"a <é\u{2028}\"} }\n",
                #"{"data":{"v":"a \u003cé\u2028"}}"#
            ),
            ("apply-patch+yaml", "data:\n  v: a\n", #"{"data":{"v":"a"}}"#),
            ("merge-patch+json", "{}\n,\"verb\":1", #""{}\n,\"verb\":1""#), ("merge-patch+json", "", #""""#),
        ])
    func patches(type: String, body: String, logged: String) async throws {
        let (world, events) = try await world("{level: Request, verbs: [patch]}")
        _ = try await world.ask(.merge("\(maps)/m?fieldManager=a", body).with("content-type", "application/\(type)"))
        #expect(events.text.contains(#""requestObject":\#(logged),"#) && !events.text.contains("\n"))
    }

    @Test("names the user behind an impersonated one")
    func impersonation() async throws {
        let (world, events) = try await world("{level: Metadata, users: [admin], verbs: [list]}")
        #expect(try await world.ask(.get(maps).with("impersonate-user", "alice")).status == 403)
        let event = try #require(events.complete.last)
        #expect(event["user.username"] == "admin" && event["impersonatedUser.username"] == "alice")
        #expect(event["authenticationMetadata.impersonationConstraint"] == "impersonate:user-info")
    }

    @Test("has a watch when it begins and when it ends")
    func watches() async throws {
        let (world, events) = try await world("{level: Metadata, verbs: [watch]}")
        try await world.must(.get("\(maps)?watch=true&timeoutSeconds=1"))
        try await wait(while: { events.all.count < 3 })
        #expect(events.all.map { $0["stage"] } == ["RequestReceived", "ResponseStarted", "ResponseComplete"])
    }

    @Test("has the requests of this process's components")
    func components() async throws {
        let (world, events) = try await world("{level: Request, users: [\"system:kube-scheduler\"]}")
        let client = InProcessClient(
            server: world.server, as: UserInfo(name: "system:kube-scheduler", groups: ["system:masters"]))
        _ = try await client.create(
            CoreV1.ConfigMap { ($0.metadata.name, $0.metadata.namespace) = ("c", "a") })
        let event = try #require(events.complete.last)
        #expect(event["requestURI"] == maps && event["objectRef.name"] == "c")
        #expect(event["requestObject.metadata.name"] == "c" && event["responseStatus.code"] == "201")
    }

    @Test("has the time of slow requests")
    func latency() async throws {
        let (world, events) = try await world("{level: Metadata, resources: [{resources: [pods]}]}")
        try await world.must(.post("/api/v1/namespaces", #"{"metadata":{"name":"new"}}"#))
        world.time.whilePausing { count in
            guard count == 1 else { return }
            world.time.advance(by: .seconds(2))
            try await world.must(
                .post("/api/v1/namespaces/new/serviceaccounts", #"{"metadata":{"name":"default"}}"#))
        }
        try await world.must(
            .post(
                "/api/v1/namespaces/new/pods",
                #"{"metadata":{"name":"p"},"spec":{"containers":[{"name":"c","image":"i"}]}}"#))
        #expect(events.complete.last?.annotation("apiserver.latency.k8s.io/total") == "2s")
        try await world.must(.get("/api/v1/namespaces/new/pods/p"))
        #expect(events.complete.last?.annotation("apiserver.latency.k8s.io/total") == nil)
    }

    @Test("says which token a client got")
    func tokens() async throws {
        let (world, events) = try await world("{level: Metadata, resources: [{resources: [serviceaccounts/token]}]}")
        try await world.must(.post("/api/v1/namespaces/a/serviceaccounts/default/token", "{}"))
        let event = try #require(events.complete.last)
        let id = event.annotation("authentication.kubernetes.io/issued-credential-id")
        #expect(id?.hasPrefix("JTI=00000000-0000-4000-8000-") == true)
    }

    @Test("has what the audit mode of Pod Security finds")
    func podSecurity() async throws {
        let (world, events) = try await world("{level: Metadata, resources: [{resources: [pods]}]}")
        try await world.must(
            .merge("/api/v1/namespaces/a", #"{"metadata":{"labels":{"pod-security.kubernetes.io/audit":"baseline"}}}"#))
        try await world.must(
            .post(
                "/api/v1/namespaces/a/pods",
                #"{"metadata":{"name":"p"},"spec":{"hostNetwork":true,"containers":[{"name":"c","image":"i"}]}}"#))
        let event = try #require(events.complete.last)
        #expect(event.annotation("pod-security.kubernetes.io/enforce-policy") == "privileged:latest")
        #expect(
            event.annotation("pod-security.kubernetes.io/audit-violations")
                == #"would violate PodSecurity "baseline:latest": host namespaces (hostNetwork=true)"#)
    }

    @Test("has the findings and annotations of admission policies")
    func policies() async throws {
        let (world, events) = try await world("{level: Metadata, resources: [{resources: [configmaps]}]}")
        try await world.policy(
            "validating", "p.example.com",
            #"""
            "validations":[{"expression":"true"},{"expression":"false","message":"no"}],
            "auditAnnotations":[{"key":"name","valueExpression":"'is ' + object.metadata.name"},
            {"key":"none","valueExpression":"null"}]
            """#, binding: #""validationActions":["Audit"]"#)
        try await world.configMap("m")
        let event = try #require(events.complete.last)
        #expect(event.annotation("p.example.com/name") == "is m" && event.annotation("p.example.com/none") == nil)
        let found = try #require(event.annotation("validation.policy.admission.k8s.io/validation_failure"))
        #expect(
            found == #"[{"binding":"p.example.com","expressionIndex":1,"message":"no","policy":"p.example.com","#
                + #""validationActions":["Audit"]}]"#)
    }

    @Test("has what webhooks say and change")
    func webhooks() async throws {
        var settings = AdmissionSettings()
        let patch = #"[{"op":"add","path":"/data/w","value":"2"}]"#
        settings.webhookClient = FakeWebhooks { review in
            review.response(
                #""allowed":true,"auditAnnotations":{"why":"late"},"patchType":"JSONPatch","#
                    + #""patch":"\#(Data(patch.utf8).base64EncodedString())""#)
        }
        let (world, events) = try await world(
            "{level: Request, resources: [{resources: [configmaps]}]}", admission: settings)
        try await world.webhook("mutating", "w")
        try await world.configMap("m")
        let event = try #require(events.complete.last)
        #expect(event.annotation("w.example.com/why") == "late" && event["requestObject.data.w"] == nil)
        let fields = #""configuration":"w","webhook":"w.example.com","#
        #expect(
            event.annotation("mutation.webhook.admission.k8s.io/round_0_index_0")
                == "{\(fields)\"mutated\":true}")
        #expect(
            event.annotation("patch.webhook.admission.k8s.io/round_0_index_0")
                == "{\(fields)\"patch\":\(patch),\"patchType\":\"JSONPatch\"}")
    }

    private func world(
        _ rules: String..., admission: AdmissionSettings = AdmissionSettings()
    ) async throws -> (World, RecordedEvents) {
        let events = RecordedEvents()
        let text = "apiVersion: audit.k8s.io/v1\nkind: Policy\nrules:\n" + rules.map { "- \($0)\n" }.joined()
        let policy = try AuditPolicy(Value(yaml: Array(text.utf8)))
        return (try await World(admission: admission, audit: AuditLog(policy: policy, backends: [events])), events)
    }
}

/// An audit log in memory.
final class RecordedEvents: AuditBackend {
    private let lines = Mutex<[[UInt8]]>([])
    /// Whether events can be written.
    let works = Mutex(true)

    func write(_ event: AuditEvent) async -> Bool {
        enqueue(event)
        return works.withLock { $0 }
    }

    func enqueue(_ event: AuditEvent) { lines.withLock { $0.append(event.json) } }
    func flush() async {}
    var losses: [(plugin: String, events: Int64)] { [] }
    func clear() { lines.withLock { $0 = [] } }

    var text: String { String(decoding: lines.withLock { $0.joined() }, as: UTF8.self) }
    var all: [RecordedEvent] { lines.withLock { $0 }.map(RecordedEvent.init) }
    var complete: [RecordedEvent] { all.filter { $0["stage"] == "ResponseComplete" } }
}

/// An event, which can be looked into by paths such as `objectRef.name`.
struct RecordedEvent {
    private let json: Value

    init(_ line: [UInt8]) { json = (try? Value(json: line)) ?? .null }

    subscript(path: String) -> String? { dig(path.split(separator: ".").map(String.init)) }
    func annotation(_ key: String) -> String? { dig(["annotations", key]) }

    private func dig(_ path: [String]) -> String? {
        var here: Value? = json
        for part in path {
            switch here {
            case .map(let fields): here = fields[part]
            case .list(let list): here = Int(part).flatMap { list.indices.contains($0) ? list[$0] : nil }
            default: return nil
            }
        }
        return here.map { value in
            if case .string(let text) = value { text } else { String(decoding: value.json, as: UTF8.self) }
        }
    }
}
