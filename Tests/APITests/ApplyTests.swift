import Store
import Testing

@Suite("Server-side apply")
struct ApplyTests {
    let maps = "/api/v1/namespaces/a/configmaps"

    private func apply(_ path: String, _ body: String, by manager: String, _ more: String = "") -> Call {
        .apply(path, body, by: manager, more)
    }

    /// A config map with data, as YAML.
    private func map(_ data: String) -> String {
        "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: m}\ndata: \(data)\n"
    }

    @Test("creates, merges, and removes what is applied no more")
    func life() async throws {
        let world = try await World()
        let made = try await world.ask(apply("\(maps)/m", map("{a: '1', b: '2'}"), by: "one"))
        #expect(made.status == 201)
        #expect(made["metadata.managedFields.0.manager"] == "one")
        #expect(made["metadata.managedFields.0.operation"] == "Apply")
        let shared = try await world.must(apply("\(maps)/m", map("{b: '2', c: '3'}"), by: "two"))
        #expect(shared["data.a"] == "1")
        let less = try await world.must(apply("\(maps)/m", map("{}"), by: "one"))
        #expect(less["data.a"] == nil)
        #expect(less["data.b"] == "2")
        #expect(less.count("metadata.managedFields") == 2)
    }

    @Test("what is applied again writes nothing, however late")
    func again() async throws {
        let world = try await World()
        let made = try await world.must(apply("\(maps)/m", map("{x: '1'}"), by: "one"))
        world.time.advance(by: .seconds(60))
        let same = try await world.must(apply("\(maps)/m", map("{x: '1'}"), by: "one"))
        #expect(same.bytes == made.bytes)
    }

    @Test("a conflict names the owner and the field; force takes it")
    func conflict() async throws {
        let world = try await World()
        try await world.must(.post("\(maps)?fieldManager=editor", #"{"metadata":{"name":"m"},"data":{"x":"1"}}"#))
        let refused = try await world.ask(apply("\(maps)/m", map("{x: '2'}"), by: "one"))
        #expect(refused.status == 409)
        #expect(refused["message"] == #"Apply failed with 1 conflict: conflict with "editor" using v1: .data.x"#)
        #expect(refused["details.causes.0.field"] == ".data.x")
        let forced = try await world.must(apply("\(maps)/m", map("{x: '2'}"), by: "one", "&force=true"))
        #expect(forced["data.x"] == "2")
    }

    @Test("a create by apply needs the right to create")
    func right() async throws {
        let world = try await World()
        try await world.grant("devs", rule: #"{"apiGroups":[""],"resources":["configmaps"],"verbs":["patch"]}"#)
        let refused = try await world.ask(apply("\(maps)/m", map("{x: '1'}"), by: "one").by("alice"))
        #expect(refused.status == 403)
        try await world.configMap("m")
        #expect(try await world.ask(apply("\(maps)/m", map("{x: '1'}"), by: "one").by("alice")).status == 200)
    }

    @Test("clients are known by their User-Agent, and each write by its time")
    func managers() async throws {
        let world = try await World()
        let made = try await world.must(
            .post(maps, #"{"metadata":{"name":"m"},"data":{"x":"1"}}"#).with("user-agent", "helm/4.0 (linux)"))
        #expect(made["metadata.managedFields.0.manager"] == "helm")
        #expect(made["metadata.managedFields.0.time"] == "2023-11-14T22:13:20Z")
        world.time.advance(by: .seconds(60))
        let changed = try await world.must(.merge("\(maps)/m", #"{"data":{"y":"2"}}"#).with("user-agent", "helm/4.0"))
        #expect(changed.count("metadata.managedFields") == 1)
        #expect(changed["metadata.managedFields.0.time"] == "2023-11-14T22:14:20Z")
        let same = try await world.must(.merge("\(maps)/m", #"{"data":{"y":"2"}}"#).with("user-agent", "other"))
        #expect(same.bytes == changed.bytes)
    }

    @Test("more than ten managers that update are too many: the oldest become one")
    func tenUpdaters() async throws {
        let world = try await World()
        try await world.configMap("m")
        for index in 1...12 {
            world.time.advance(by: .seconds(1))
            try await world.must(.merge("\(maps)/m?fieldManager=m\(index)", #"{"data":{"k\#(index)":"1"}}"#))
        }
        let object = try await world.must(.get("\(maps)/m"))
        #expect(object.count("metadata.managedFields") == 10)
        #expect(object["metadata.managedFields.0.manager"] == "ancient-changes")
    }

    @Test("a client may forget all owners; who applies then meets those before the first apply")
    func forget() async throws {
        let world = try await World()
        try await world.configMap("m")
        let reset = try await world.must(
            .merge("\(maps)/m", #"{"metadata":{"managedFields":[{}]},"data":{"w":"5"}}"#))
        #expect(reset["metadata.managedFields"] == nil)
        #expect(try await world.must(.merge("\(maps)/m", #"{"data":{"w":"6"}}"#))["metadata.managedFields"] == nil)
        let refused = try await world.ask(apply("\(maps)/m", map("{w: '7'}"), by: "one"))
        #expect(refused["message"]?.contains(#"conflict with "before-first-apply" using v1: .data.w"#) == true)
    }

    @Test("managed fields that make no sense are replaced by those that are stored")
    func tampered() async throws {
        let world = try await World()
        let made = try await world.configMap("m")
        for entry in [
            #"{"manager":"x","operation":"Steal","apiVersion":"v1","fieldsType":"FieldsV1","fieldsV1":{}}"#,
            #"{"manager":"x","operation":"Update","apiVersion":"v1","fieldsType":"FieldsV1","fieldsV1":{"x":1}}"#,
            #"{"manager":"x","operation":"Update","fieldsType":"FieldsV1","fieldsV1":{}}"#,
        ] {
            let kept = try await world.must(.merge("\(maps)/m", #"{"metadata":{"managedFields":[\#(entry)]}}"#))
            #expect(kept.bytes == made.bytes)
        }
    }

    @Test("who scales owns the replicas")
    func scale() async throws {
        let world = try await World()
        let path = "/apis/apps/v1/namespaces/a/deployments"
        let deployment = #"""
            {"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"d"},"spec":{"replicas":1,
             "selector":{"matchLabels":{"a":"b"}},"template":{"metadata":{"labels":{"a":"b"}},
             "spec":{"containers":[{"name":"c","image":"i"}]}}}}
            """#
        try await world.must(apply("\(path)/d", deployment, by: "one"))
        try await world.must(.merge("\(path)/d/scale?fieldManager=scaler", #"{"spec":{"replicas":2}}"#))
        let refused = try await world.ask(apply("\(path)/d", deployment, by: "one"))
        #expect(
            refused["message"]?.hasSuffix(
                #"conflict with "scaler" with subresource "scale" using apps/v1: .spec.replicas"#) == true)
        let scale = #"{"apiVersion":"autoscaling/v1","kind":"Scale","metadata":{"name":"d"},"spec":{"replicas":3}}"#
        #expect(try await world.ask(apply("\(path)/d/scale", scale, by: "two")).status == 409)
        #expect(try await world.must(apply("\(path)/d/scale", scale, by: "two", "&force=true"))["spec.replicas"] == "3")
    }

    @Test("kubectl goes from its own apply to that of the server without conflicts")
    func migration() async throws {
        let world = try await World()
        let applied = #"{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"data\":{\"x\":\"1\"}}"#
        let name = "kubectl.kubernetes.io/last-applied-configuration"
        try await world.must(
            .post(
                "\(maps)?fieldManager=kubectl-client-side-apply",
                #"""
                {"metadata":{"name":"m","annotations":{"\#(name)":"\#(applied)"}},"data":{"x":"1","other":"1"}}
                """#))
        let moved = try await world.must(apply("\(maps)/m", map("{x: '2'}"), by: "kubectl"))
        #expect(moved["data.x"] == "2")
        #expect(moved.annotation(name)?.contains(#""data":{"x":"2"}"#) == true)
        #expect(try await world.ask(apply("\(maps)/m", map("{other: '2'}"), by: "kubectl")).status == 409)
    }

    @Test(
        "what cannot be applied",
        arguments: [
            ("", 400, "invalid object type: /, Kind="),
            (
                "[1]", 400,
                "error decoding YAML: error unmarshaling JSON: while decoding JSON: "
                    + "json: cannot unmarshal array into Go value of type map[string]interface {}"
            ),
            (#"{"apiVersion":"v1","kind":"Secret"}"#, 400, "invalid object type: /v1, Kind=Secret"),
            (
                #"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"n"}}"#, 400,
                "the name of the object (n) does not match the name on the URL (m)"
            ),
            (
                #"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"managedFields":[]}}"#, 400,
                "metadata.managedFields must be nil"
            ),
            (
                #"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"m"},"dat":{}}"#, 500,
                "failed to create typed patch object (/m; /v1, Kind=ConfigMap): .dat: field not declared in schema"
            ),
        ])
    func refusals(_ body: String, _ code: Int, _ message: String) async throws {
        let world = try await World()
        let refused = try await world.ask(apply("\(maps)/m", body, by: "one"))
        #expect(refused.status == code)
        #expect(refused["message"] == message)
    }

    @Test("what would be too large with its managed fields is stored without them")
    func tooLarge() async throws {
        let world = try await World()
        let data = (10_000..<70_000).map { #""key-\#($0)-x":"""# }.joined(separator: ",")
        let made = try await world.must(.post(maps, #"{"metadata":{"name":"m"},"data":{\#(data)}}"#))
        #expect(made["metadata.managedFields"] == nil)
        #expect(made["data.key-69999-x"] == "")
    }

    @Test("an apply that makes an object too large with its managed fields is refused")
    func growth() async throws {
        let world = try await World()
        let data = { (from: Int) in (from..<from + 25_000).map { #""key-\#($0)-x":"""# }.joined(separator: ",") }
        let body = { (from: Int) in
            #"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"m"},"data":{\#(data(from))}}"#
        }
        try await world.must(apply("\(maps)/m", body(10_000), by: "one"))
        let refused = try await world.ask(apply("\(maps)/m", body(60_000), by: "two"))
        #expect(refused.status == 413 && refused["message"] == "etcdserver: request is too large")
        #expect(try await world.must(.get("\(maps)/m"))["data.key-10000-x"] == "")
    }
}

extension Call {
    /// A server-side apply.
    ///
    /// - Parameter more: Further parameters, `&force=true`.
    static func apply(_ path: String, _ body: String, by manager: String, _ more: String = "") -> Call {
        Call(
            method: "PATCH", target: "\(path)?fieldManager=\(manager)\(more)", body: body,
            headers: ["content-type": "application/apply-patch+yaml"])
    }
}
