import API
import Registry
import Store
import StoreCore
import Synchronization
import Testing

@Suite("Admission webhooks")
struct WebhookTests {
    let maps = "/api/v1/namespaces/a/configmaps"
    let map = #"{"metadata":{"name":"m","labels":{"app":"x"}},"data":{"v":"1"}}"#

    @Test("change an object one after the other, by the names of their configurations")
    func order() async throws {
        let webhooks = FakeWebhooks { (review) throws(WebhookFailure) in
            let seen = review["object.data.v"] ?? ""
            return review.allowed(
                patch: #"[{"op":"replace","path":"/data/v","value":"\#(seen)\#(review.path)"}]"#,
                warnings: #"["by \#(review.path)"]"#)
        }
        let world = try await webhooks.world()
        for name in ["second", "first"] { try await world.webhook("mutating", name) }
        let made = try await world.must(.post(maps, map))
        #expect(made["data.v"] == "1/first/second")
        #expect(made.warnings == [#"299 - "by /first""#, #"299 - "by /second""#])
    }

    @Test("cannot damage the managed fields")
    func damagedOwners() async throws {
        let webhooks = FakeWebhooks { (review) throws(WebhookFailure) in
            review.allowed(patch: #"[{"op":"remove","path":"/metadata/managedFields/0/apiVersion"}]"#)
        }
        let world = try await webhooks.world()
        try await world.webhook("mutating", "old")
        let made = try await world.must(.post("\(maps)?fieldManager=me", map))
        #expect(made["metadata.managedFields.0.apiVersion"] == "v1")
        #expect(made.warnings.count == 1 && made.warnings[0].contains("was in an invalid state after admission"))
    }

    @Test("get no name when a collection is deleted")
    func collection() async throws {
        let webhooks = FakeWebhooks()
        let world = try await webhooks.world()
        try await world.must(.post(maps, map))
        try await world.webhook("validating", "v")
        try await world.must(.delete(maps))
        let review = try #require(webhooks.reviews.last)
        #expect(review["name"] == nil && review["oldObject.metadata.name"] == "m")
    }

    @Test("are told who wants what")
    func request() async throws {
        let webhooks = FakeWebhooks()
        let world = try await webhooks.world()
        try await world.webhook("validating", "v", #","timeoutSeconds":7"#)
        try await world.must(.post("\(maps)?dryRun=All&fieldManager=me", map))
        let review = try #require(webhooks.reviews.first)
        #expect(webhooks.reviews.count == 1)
        #expect(review.endpoint.target == "/v?timeout=7s")
        #expect(review.endpoint.authority == "hooks")
        #expect(review.timeout == .seconds(7))
        let expected = [
            "operation": "CREATE", "name": "m", "namespace": "a", "kind.kind": "ConfigMap",
            "kind.version": "v1", "resource.resource": "configmaps", "userInfo.username": "admin",
            "dryRun": "1", "options.kind": "CreateOptions", "options.fieldManager": "me",
            "options.apiVersion": "meta.k8s.io/v1",
            "object.kind": "ConfigMap", "object.metadata.name": "m", "requestKind.kind": "ConfigMap",
        ]
        for (path, value) in expected { #expect(review[path] == value, "\(path)") }
        #expect(review["oldObject"] == nil)
        try await world.must(Call.post("\(maps)?fieldValidation=Warn", map).with("user-agent", "curl/8"))
        let other = try #require(webhooks.reviews.last)
        #expect(other["options.fieldManager"] == nil)
        #expect(other["options.fieldValidation"] == "Warn")
    }

    @Test("are called at the cleaned path of their URL")
    func paths() async throws {
        let webhooks = FakeWebhooks()
        let world = try await webhooks.world()
        // envtest writes two slashes.
        let paths = [
            ("//check", "/check"), ("/check/", "/check"), ("/a//b/../check", "/a/check"), ("/../a/.", "/a"), ("", "/"),
            ("/a%20b+c!", "/a%20b+c%21"),
        ]
        for (index, (path, _)) in paths.enumerated() {
            try await world.webhook("mutating", "w\(index)", client: #"{"url":"https://hooks\#(path)"}"#)
        }
        try await world.must(.post(maps, map))
        #expect(webhooks.reviews.map(\.path) == paths.map { $0.1 })
    }

    @Test("that ask for patience are called again within their timeout")
    func retries() async throws {
        let calls = Mutex(0)
        let webhooks = FakeWebhooks { (review) throws(WebhookFailure) in
            let isReady = calls.withLock { calls in
                calls += 1
                return calls > 2
            }
            guard !isReady else { return review.allowed() }
            var busy = review.answer("busy", status: calls.withLock { $0 } == 1 ? 503 : 429, "text/plain")
            busy.retryAfterSeconds = 4
            return busy
        }
        let world = try await webhooks.world()
        try await world.webhook("validating", "w")
        let pausesBefore = world.time.pauses.count
        try await world.must(.post(maps, map))
        #expect(world.time.pauses.dropFirst(pausesBefore) == [.seconds(4), .seconds(4)])
        #expect(webhooks.reviews.count == 3)
        // The second pause would exceed the timeout.
        calls.withLock { $0 = 0 }
        try await world.must(.delete("/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations/w"))
        try await world.webhook("validating", "w", #","timeoutSeconds":7"#)
        #expect(
            try await world.ask(.post(maps, map))["message"]?
                .hasSuffix("the server has received too many requests and has asked us to try again later") == true)
        #expect(webhooks.reviews.count == 5)
    }

    @Test("are asked about reviews of users and rights")
    func reviews() async throws {
        let webhooks = FakeWebhooks()
        let world = try await webhooks.world()
        try await world.webhook("validating", "v", resources: #"["*"]"#)
        let attributes = #""resourceAttributes":{"verb":"get","resource":"pods","namespace":"none"}"#
        let reviews = [
            ("authorization.k8s.io/v1/selfsubjectaccessreviews", "{\(attributes)}"),
            ("authorization.k8s.io/v1/namespaces/none/localsubjectaccessreviews", #"{"user":"alice",\#(attributes)}"#),
            ("authentication.k8s.io/v1/tokenreviews", #"{"token":"alice"}"#),
        ]
        let before = webhooks.reviews.count
        for (path, spec) in reviews { try await world.must(.post("/apis/\(path)", #"{"spec":\#(spec)}"#)) }
        #expect(
            webhooks.reviews.dropFirst(before).map { $0["resource.resource"] }
                == ["selfsubjectaccessreviews", "localsubjectaccessreviews", "tokenreviews"])
        #expect(webhooks.reviews.last?["object.spec.token"] == "alice")
    }

    @Test(
        "refuse in their own words",
        arguments: [
            (nil, 400, "", " without explanation"),
            (#"{"message":"too blue"}"#, 400, "", ": too blue"),
            (#"{"reason":"Forbidden","code":403}"#, 403, "Forbidden", ": Forbidden"),
            (#"{"message":"no","code":422,"reason":"Invalid"}"#, 422, "Invalid", ": no"),
            (#"{"message":"no","code":200}"#, 400, "", ": no"),
        ])
    func refusals(status: String?, code: Int, reason: String, rest: String) async throws {
        for kind in ["mutating", "validating"] {
            let webhooks = FakeWebhooks { (review) throws(WebhookFailure) in review.refused(status) }
            let world = try await webhooks.world()
            try await world.webhook(kind, "w", #","failurePolicy":"Ignore""#)
            let refused = try await world.ask(.post(maps, map))
            #expect(refused.status == code)
            #expect(refused["reason"] ?? "" == reason)
            #expect(refused["message"] == #"admission webhook "w.example.com" denied the request"# + rest)
        }
    }

    @Test("fail a request, or not, as their failurePolicy says", arguments: ["mutating", "validating"])
    func failures(kind: String) async throws {
        let webhooks = FakeWebhooks { (_) throws(WebhookFailure) in throw .timedOut }
        let world = try await webhooks.world()
        try await world.webhook(kind, "w")
        let refused = try await world.ask(.post(maps, map))
        #expect(refused.status == 500)
        #expect(refused["reason"] == "InternalError")
        #expect(
            refused["message"] == #"Internal error occurred: failed calling webhook "w.example.com": "#
                + #"failed to call webhook: Post "https://hooks/w?timeout=10s": context deadline exceeded"#)
        try await world.must(
            .merge(
                "/apis/admissionregistration.k8s.io/v1/\(kind)webhookconfigurations/w",
                #"""
                {"webhooks":[{"name":"w.example.com","clientConfig":{"url":"https://hooks/w"},
                 "sideEffects":"None","admissionReviewVersions":["v1"],"failurePolicy":"Ignore",
                 "rules":[{"operations":["*"],"apiGroups":["*"],"apiVersions":["*"],"resources":["*"]}]}]}
                """#))
        try await world.must(.post(maps, map))
        #expect(webhooks.reviews.count == 2)
    }

    @Test("that answer what is no review fail", arguments: Answers.wrong)
    func wrongAnswers(kind: String, answer: String, status: Int, why: String) async throws {
        let webhooks = FakeWebhooks { (review) throws(WebhookFailure) in
            review.answer(answer.replacing("UID", with: review["uid"] ?? ""), status: status, "text/plain")
        }
        let world = try await webhooks.world()
        try await world.webhook(kind, "w")
        let refused = try await world.ask(.post(maps, map))
        #expect(refused.status == 500)
        let start = #"Internal error occurred: failed calling webhook "w.example.com": "#
        #expect(
            refused["message"]?.hasPrefix(start + why) == true,
            "\(refused["message"] ?? "")")
    }

    enum Answers {
        private static func review(_ response: String, version: String = "v1") -> String {
            #"{"apiVersion":"admission.k8s.io/\#(version)","kind":"AdmissionReview","response":\#(response)}"#
        }

        static let wrong: [(String, String, Int, String)] = [
            (
                "validating", "", 200,
                "failed to call webhook: 0-length response with status code: 200 and content type: text/plain"
            ),
            (
                "validating", "<html>", 200,
                "failed to call webhook: couldn't get version/kind; json parse error: "
                    + "json: cannot unmarshal string into Go value of type struct"
            ),
            (
                "validating", "no such page", 404,
                "failed to call webhook: the server could not find the requested resource"
            ),
            (
                "validating", "out of\nmemory\n", 500,
                #"failed to call webhook: an error on the server ("out of\nmemory") has prevented"#
            ),
            (
                "validating", review("null"), 200,
                "received invalid webhook response: webhook response was absent"
            ),
            (
                "validating", review(#"{"uid":"x","allowed":true}"#), 200,
                #"received invalid webhook response: expected response.uid=""#
            ),
            (
                "validating", #"{"response":{"uid":"UID","allowed":true}}"#, 200,
                "received invalid webhook response: expected webhook response of "
                    + "admission.k8s.io/v1, Kind=AdmissionReview, got /, Kind="
            ),
            (
                "validating", review(#"{"uid":"UID","allowed":true}"#, version: "v1beta1"), 200,
                "failed to call webhook: converting (v1beta1.AdmissionReview) to (v1.AdmissionReview): "
                    + "unknown conversion"
            ),
            (
                "validating", review(#"{"uid":"UID","allowed":true,"patch":"W10=","patchType":"JSONPatch"}"#),
                200, "received invalid webhook response: validating webhook may not return response.patch"
            ),
            (
                "mutating", review(#"{"uid":"UID","allowed":true,"patch":"W10="}"#), 200,
                "received invalid webhook response: webhook returned response.patch but not "
                    + "response.patchType"
            ),
            (
                "mutating", review(#"{"uid":"UID","allowed":true,"patch":"e30=","patchType":"JSONPatch"}"#),
                200, "received undecodable patch in webhook response: "
            ),
        ]
    }

    @Test("of version v1beta1 answer in it, without repeating the uid")
    func oldVersion() async throws {
        let webhooks = FakeWebhooks { (review) throws(WebhookFailure) in
            review.answer(
                #"""
                {"apiVersion":"admission.k8s.io/v1beta1","kind":"AdmissionReview","response":
                 {"allowed":false,"status":{"message":"old"}}}
                """#)
        }
        let world = try await webhooks.world()
        try await world.webhook("validating", "w", versions: #"["v2","v1beta1"]"#)
        #expect(
            try await world.ask(.post(maps, map))["message"]
                == #"admission webhook "w.example.com" denied the request: old"#)
        #expect(
            try #require(webhooks.reviews.first).body.starts(
                with: #"{"kind":"AdmissionReview","apiVersion":"admission.k8s.io/v1beta1""#.utf8))
    }

    @Test("select objects by the labels that others have set before")
    func selectedAfterChange() async throws {
        let webhooks = FakeWebhooks { (review) throws(WebhookFailure) in
            review.allowed(patch: #"[{"op":"replace","path":"/metadata/labels/app","value":"y"}]"#)
        }
        let world = try await webhooks.world()
        try await world.webhook("mutating", "a")
        for value in ["x", "y"] {
            try await world.webhook("mutating", "b\(value)", #","objectSelector":{"matchLabels":{"app":"\#(value)"}}"#)
        }
        try await world.must(.post(maps, map))
        #expect(webhooks.reviews.map(\.path) == ["/a", "/by"])
    }

    @Test("are called again if a later one changes the object and they ask for it")
    func reinvocation() async throws {
        let webhooks = FakeWebhooks { (review) throws(WebhookFailure) in
            guard review.path == "/b", review["object.data.b"] == nil else { return review.allowed() }
            return review.allowed(patch: #"[{"op":"add","path":"/data/b","value":"1"}]"#)
        }
        let world = try await webhooks.world()
        try await world.webhook("mutating", "a", #","reinvocationPolicy":"IfNeeded""#)
        try await world.webhook("mutating", "b", #","reinvocationPolicy":"IfNeeded""#)
        try await world.webhook("mutating", "c")
        try await world.must(.post(maps, map))
        #expect(webhooks.reviews.map(\.path) == ["/a", "/b", "/c", "/a"])
    }

    @Test("are asked about deletions, which they can refuse and not change")
    func deletion() async throws {
        let webhooks = FakeWebhooks { (review) throws(WebhookFailure) in
            review["oldObject.metadata.labels.app"] == "x"
                ? review.refused()
                : review.allowed(patch: review["name"] == "other" ? #"[{"op":"remove","path":"/data"}]"# : "[ ]")
        }
        let world = try await webhooks.world()
        try await world.configMap("other")
        try await world.must(.post(maps, map))
        try await world.webhook("mutating", "w", operations: #"["DELETE"]"#)
        #expect(try await world.ask(.delete("\(maps)/m")).status == 400)
        let other = try await world.ask(.delete("\(maps)/other"))
        #expect(
            other["message"] == #"Internal error occurred: admission webhook "w.example.com" "#
                + "attempted to modify the object, which is not supported for this operation")
        let review = try #require(webhooks.reviews.first)
        #expect(review["object"] == nil)
        #expect(review["operation"] == "DELETE")
        try await world.configMap("unchanged")
        try await world.must(.delete("\(maps)/unchanged"))
        #expect(review["options.kind"] == "DeleteOptions")
    }

    @Test("with side effects take no part in dry runs")
    func dryRun() async throws {
        let webhooks = FakeWebhooks()
        let world = try await webhooks.world()
        try await world.webhook("validating", "w")
        // Nobody can write this any more, but an older version of the API could.
        let key = world.key(
            "validatingwebhookconfigurations", "w", group: "admissionregistration.k8s.io")
        let stored = try #require(try world.store.get(key))
        _ = try await world.store.put(
            key, stored.value.replacing(Array("None".utf8), with: Array("Some".utf8)),
            expecting: stored.modRevision)
        let refused = try await world.ask(.post("\(maps)?dryRun=All", map))
        #expect(refused.status == 400)
        #expect(refused["message"] == #"admission webhook "w.example.com" does not support dry run"#)
        #expect(webhooks.reviews.isEmpty)
    }

    @Test("are never asked about webhooks")
    func configurations() async throws {
        let webhooks = FakeWebhooks { (_) throws(WebhookFailure) in throw .timedOut }
        let world = try await webhooks.world()
        try await world.webhook("validating", "w", resources: #"["*/*"]"#)
        try await world.webhook("mutating", "w", resources: #"["*/*"]"#)
        #expect(try await world.ask(.post(maps, map)).status == 500)
        for kind in ["validating", "mutating"] {
            try await world.must(
                .delete(
                    "/apis/admissionregistration.k8s.io/v1/\(kind)webhookconfigurations/w"))
        }
        try await world.must(.post(maps, map))
    }

    @Test("are left out if they are switched off")
    func disabled() async throws {
        let webhooks = FakeWebhooks { (review) throws(WebhookFailure) in review.refused() }
        let world = try await webhooks.world { $0.disabledPlugins = ["ValidatingAdmissionWebhook"] }
        try await world.webhook("validating", "w")
        try await world.must(.post(maps, map))
    }

    @Test(
        "are called only if all their conditions are true",
        arguments: [
            ("mutating", "object.data.v == '1' && oldObject == null", 201, 1, ""),
            ("validating", "request.name == 'm' && request.operation == 'CREATE'", 201, 1, ""),
            ("mutating", "'admin' != request.userInfo.username", 201, 0, ""),
            ("validating", "object.metadata.name.startsWith('n')", 201, 0, ""),
            (
                "mutating", "object.data.w == '1'", 403, 0,
                "expression 'object.data.w == '1'' resulted in error: no such key: w"
            ),
            (
                "validating", "object.data.w == '1'", 403, 0,
                "expression 'object.data.w == '1'' resulted in error: no such key: w"
            ),
        ])
    func conditions(kind: String, condition: String, status: Int, calls: Int, why: String) async throws {
        let webhooks = FakeWebhooks()
        let world = try await webhooks.world()
        let conditions =
            #","matchConditions":[{"name":"always","expression":"true"},"#
            + #"{"name":"c","expression":"\#(condition)"}]"#
        let written = try await world.webhook(kind, "w", conditions)
        #expect(written.warnings.isEmpty)
        let answer = try await world.ask(.post(maps, map))
        #expect(answer.status == status)
        if status == 403 { #expect(answer["message"] == #"configmaps "m" is forbidden: \#(why)"#) }
        #expect(webhooks.reviews.count == calls)
        try await world.must(
            .delete(
                "/apis/admissionregistration.k8s.io/v1/\(kind)webhookconfigurations/w"))
        try await world.webhook(kind, "w", conditions + #","failurePolicy":"Ignore""#)
        try await world.must(.post(maps, map.replacing(#""m""#, with: #""m2""#)))
    }

    @Test("with conditions that cannot be compiled are refused")
    func wrongConditions() async throws {
        let world = try await FakeWebhooks().world()
        await #expect(throws: WorldError.self) {
            try await world.webhook(
                "validating", "w", #","matchConditions":[{"name":"c","expression":"variables.x"}]"#)
        }
        try await world.webhook(
            "validating", "w",
            #","matchConditions":[{"name":"c","expression":"authorizer.requestResource.check('x').allowed()"}]"#)
    }
}
