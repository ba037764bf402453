import Testing

@Suite("Subresources are for the object that the client means")
struct MeantObjectTests {
    @Test(
        "a token",
        arguments: [
            ("", 201, nil), (#""uid":"ITS-OWN""#, 201, nil), (#""name":"default","namespace":"a""#, 201, nil),
            (
                #""uid":"gone""#, 409,
                #"Operation cannot be fulfilled on TokenRequest.authentication.k8s.io "default": the UID in the "#
                    + "token request (gone) does not match the UID of the service account (ITS-OWN)"
            ),
            (
                #""name":"admin""#, 422,
                #"TokenRequest.authentication.k8s.io "default" is invalid: metadata.name: Invalid value: "admin": "#
                    + "must match the service account name if specified"
            ),
            (
                #""namespace":"b""#, 400,
                "the namespace of the provided object does not match the namespace sent on the request"
            ),
        ] as [(String, Int, String?)])
    func token(metadata: String, status: Int, message: String?) async throws {
        let world = try await World()
        let account = "/api/v1/namespaces/a/serviceaccounts/default"
        let uid = try #require(try await world.must(.get(account))["metadata.uid"])
        let answer = try await world.ask(
            .post("\(account)/token", "{\"metadata\":{\(metadata.replacing("ITS-OWN", with: uid))}}"))
        #expect(answer.status == status)
        #expect(answer["message"] == message?.replacing("ITS-OWN", with: uid))
        guard status == 201 else { return }
        #expect(answer["metadata.uid"] == uid && answer["metadata.name"] == "default")
    }

    @Test("a scale, by an update, a patch and an apply")
    func scale() async throws {
        let world = try await World()
        let deployments = "/apis/apps/v1/namespaces/a/deployments"
        let made = try await world.must(
            .post(
                deployments,
                #"""
                {"metadata":{"name":"web"},"spec":{"replicas":0,"selector":{"matchLabels":{"a":"b"}},"template":
                 {"metadata":{"labels":{"a":"b"}},"spec":{"containers":[{"name":"c","image":"i"}]}}}}
                """#))
        let uid = try #require(made["metadata.uid"])
        func body(_ uid: String) -> String {
            #"{"metadata":{"name":"web","namespace":"a","uid":"\#(uid)"},"spec":{"replicas":2}}"#
        }
        let refused = try await world.ask(.put("\(deployments)/web/scale", body("gone")))
        #expect(refused.status == 409)
        #expect(
            refused["message"]?.hasSuffix(
                "Precondition failed: UID in precondition: gone, UID in object meta: \(uid)") == true)
        #expect(
            try await world.ask(.merge("\(deployments)/web/scale", body("gone")))["message"]
                == #"Operation cannot be fulfilled on deployments/scale.apps "web": Precondition failed: UID in "#
                + "precondition: gone, UID in object meta: \(uid)")
        #expect(try await world.must(.get("\(deployments)/web"))["spec.replicas"] == "0")
        #expect(try await world.must(.put("\(deployments)/web/scale", body(uid)))["spec.replicas"] == "2")
        let elsewhere = body(uid).replacing(#""a""#, with: #""b""#)
        #expect(try await world.ask(.put("\(deployments)/web/scale", elsewhere)).status == 400)
        func apply(_ metadata: String) async throws -> Int {
            let scale = "{apiVersion: autoscaling/v1, kind: Scale, metadata: {\(metadata)}, spec: {replicas: 2}}"
            return try await world.ask(.apply("\(deployments)/web/scale", scale, by: "kubectl")).status
        }
        for (metadata, status) in [
            ("name: b", 400), ("namespace: b", 400), ("uid: b", 409), ("resourceVersion: '1'", 409),
        ] {
            #expect(try await apply(metadata) == status, "\(metadata)")
        }
        #expect(try await apply("name: web, labels: {x: z}, finalizers: [a.b/c]") == 200)
        let scaled = try await world.must(.get("\(deployments)/web"))
        #expect(scaled["metadata.labels"] == nil && scaled["metadata.finalizers"] == nil, "only replicas are applied")
    }

    @Test("a status needs the object's name")
    func status() async throws {
        let world = try await World()
        try await world.pod("p")
        #expect(
            try await world.ask(.put("/api/v1/namespaces/a/pods/p/status", #"{"status":{}}"#))["message"]
                == "the name of the object (p based on URL) was undeterminable: name must be provided")
    }

    @Test("an eviction and a binding in another namespace")
    func namespaces() async throws {
        let world = try await World()
        try await world.pod("p")
        let metadata = #""metadata":{"name":"p","namespace":"b"}"#
        let pod = "/api/v1/namespaces/a/pods/p"
        #expect(try await world.ask(.post("\(pod)/eviction", "{\(metadata)}")).status == 400)
        let target = #""target":{"kind":"Node","name":"n1"}"#
        #expect(try await world.ask(.post("\(pod)/binding", "{\(metadata),\(target)}")).status == 400)
    }
}
