@testable import API
import Authentication
import Authorization
import Foundation
import Kubernetes
@testable import Registry
import SeededRandomness
import Store
import StoreCore
import Testing
import Wire

/// A debug build also compares each write that follows a recipe with the general path, and traps if they differ.
@Suite("Writes that follow recipes")
struct RecipeTests {
    private let pods = "/api/v1/namespaces/a/pods"

    private func pod(_ name: String) -> Call {
        .post(
            pods,
            #"{"metadata":{"name":"\#(name)","labels":{"v":"\#(name)"}},"spec":{"containers":[{"name":"c","image":"i:\#(name)"}]}}"#
        )
    }

    private func limitPods(to count: Int, in world: World) async throws {
        let quotas = "/api/v1/namespaces/a/resourcequotas"
        let hard = #""hard":{"pods":"\#(count)"}"#
        try await world.must(.post(quotas, #"{"metadata":{"name":"q"},"spec":{\#(hard)}}"#))
        try await world.must(.merge("\(quotas)/q/status", #"{"status":{\#(hard),"used":{"pods":"0"}}}"#))
    }

    private func followed(_ world: World) -> Int { world.server.registry.recipes.followedCount }

    @Test("have the results of the general path, whatever their values", arguments: Seeds.of((1...4).reversed()))
    func sameResults(seed: UInt64) async throws {
        let worlds = [try await World(recipeUse: .always), try await World(recipeUse: .never)]
        for world in worlds {
            try await world.grant("system:nodes", rule: #"{"apiGroups":["*"],"resources":["*"],"verbs":["*"]}"#)
            guard seed > 2 else { continue }
            try await limitPods(to: 25, in: world)
            try await world.policy(
                "validating", "p", #""validations":[{"expression":"object.metadata.labels.app != 'c'"}]"#,
                operations: #"["CREATE"]"#, resources: #","resources":["pods"]"#)
        }
        var writes = SimilarWrites(random: SeededRandom(seed: seed))
        var statuses: Set<Int> = []
        for step in 0..<500 {
            let call = writes.next()
            var answers: [String] = []
            for world in worlds {
                if step % 50 == 0 { world.time.advance(by: .seconds(1)) }
                let answer = try await world.ask(call)
                statuses.insert(answer.status)
                answers.append("\(answer.status) \(answer.warnings) \(Self.withoutRandomParts(answer.text))")
            }
            try #require(answers[0] == answers[1], "step \(step): \(call)")
        }
        #expect(statuses.isSuperset(of: [200, 201, 403, 409, 422]))
        #expect(followed(worlds[0]) > 30 && followed(worlds[1]) == 0, "\(followed(worlds[0]))")
    }

    private static func withoutRandomParts(_ text: String) -> String {
        text.replacingOccurrences(
            of: #"00000000-0000-4000-8000-\w{12}|(?<=made-|kube-api-access-)\w{5}"#, with: "",
            options: .regularExpression)
    }

    @Test("begin with the ninth pod or Job")
    func areUsed() async throws {
        let world = try await World()
        func count(_ make: (Int) -> Call) async throws -> Int {
            let before = followed(world)
            for index in 1...12 { try await world.must(make(index)) }
            return followed(world) - before
        }
        #expect(try await count { pod("p\($0)") } == 4)
        let spec = #""spec":{"restartPolicy":"Never","containers":[{"name":"c","image":"i"}]}"#
        #expect(
            try await count {
                let template = #"{"metadata":{"labels":{"task":"t\#($0)"},"annotations":{"url":"u\#($0)"}},\#(spec)}"#
                return .post(
                    "/apis/batch/v1/namespaces/a/jobs",
                    #"{"metadata":{"name":"j\#($0)"},"spec":{"template":\#(template)}}"#)
            } == 4)
        let made = try await world.must(.get("/apis/batch/v1/namespaces/a/jobs/j12"))
        #expect(made["spec.template.metadata.labels.job-name"] == "j12")
        #expect(made["spec.template.metadata.labels.task"] == "t12" && made["metadata.labels.task"] == "t12")
        #expect(made["spec.template.metadata.labels.controller-uid"] == made["metadata.uid"])
    }

    @Test("are seldom looked for after many misses, until one is found")
    func misses() {
        let counts = MissCounts()
        let writer = MissCounts.Writer(of: Operation(caller: .system, verb: .create, of: CoreV1.Pod.messageType))
        func lookups(in writes: Int) -> Int { (0..<writes).count { _ in counts.beginLookup(for: writer) } }
        #expect(lookups(in: 512) == 512)
        #expect(lookups(in: 1700) == 100)
        counts.recordHit(for: writer)
        #expect(lookups(in: 512) == 512)
    }

    @Test(
        "end when what admission reads changes",
        arguments: [
            (Call.delete("/api/v1/namespaces/a/serviceaccounts/default"), "403"),
            (.delete("/api/v1/namespaces/a"), "403"),
            (
                .merge(
                    "/api/v1/namespaces/a",
                    #"{"metadata":{"labels":{"pod-security.kubernetes.io/enforce":"restricted"}}}"#),
                "403"
            ),
            (
                .post(
                    "/api/v1/namespaces/a/limitranges",
                    #"{"metadata":{"name":"l"},"spec":{"limits":[{"type":"Container","default":{"cpu":"7"}}]}}"#),
                #""cpu":"7""#
            ),
            (
                .post("/api/v1/namespaces/a/resourcequotas", #"{"metadata":{"name":"q"},"spec":{"hard":{"cpu":"1"}}}"#),
                "201"
            ),
            (
                .post(
                    "/apis/scheduling.k8s.io/v1/priorityclasses",
                    #"{"metadata":{"name":"c"},"value":77,"globalDefault":true}"#), #""priority":77"#
            ),
        ])
    func changes(change: Call, expected: String) async throws {
        let world = try await World()
        for index in 1...10 { try await world.must(pod("p\(index)")) }
        let before = followed(world)
        try await world.must(change)
        let answer = try await world.ask(pod("p11"))
        #expect("\(answer.status) \(answer.text)".contains(expected))
        #expect(before == 2 && followed(world) == before)
    }

    @Test(
        "call each webhook once for the objects that it selects",
        arguments: [
            ("validating", "objectSelector", ["p11"], 7), ("mutating", "objectSelector", ["p11"], 6),
            ("validating", "namespaceSelector", [], 7), ("mutating", "namespaceSelector", [], 7),
        ] as [(String, String, [String], Int)])
    func webhooks(kind: String, selector: String, called: [String], count: Int) async throws {
        let webhooks = FakeWebhooks()
        let world = try await webhooks.world()
        try await world.webhook(kind, "w", resources: #"["pods"]"#, #","\#(selector)":{"matchLabels":{"v":"p11"}}"#)
        for index in 1...15 { try await world.must(pod("p\(index)")) }
        #expect(webhooks.reviews.compactMap { $0["name"] } == called && followed(world) == count)
        try await world.must(.merge("/api/v1/namespaces/a", #"{"metadata":{"labels":{"v":"p11"}}}"#))
        for _ in 1...12 { #expect(try await world.ask(pod("p11")).status == 409) }
        #expect(webhooks.reviews.count == called.count + 12)
    }

    @Test("are subject to policies and quotas")
    func policiesAndQuotas() async throws {
        let world = try await World(recipeUse: .always)
        try await limitPods(to: 5, in: world)
        try await world.policy(
            "validating", "p", #""validations":[{"expression":"object.spec.containers[0].image != 'i:p4'"}]"#,
            resources: #","resources":["pods"]"#)
        var statuses: [Int] = []
        for index in 1...7 { statuses.append(try await world.ask(pod("p\(index)")).status) }
        #expect(statuses == [201, 201, 201, 422, 201, 201, 403] && followed(world) == 4)
        for index in 1...3 {
            try await world.must(.merge("\(pods)/p\(index)/status", #"{"status":{"phase":"Failed"}}"#))
        }
        #expect(try await world.must(.get("/api/v1/namespaces/a/resourcequotas/q"))["status.used.pods"] == "2")
    }

    @Test("can be repeated with a request ID", arguments: ["name", "generateName"])
    func requestIDs(field: String) async throws {
        let world = try await World(recipeUse: .always)
        var headers: [ObjectHeader] = []
        for index in 0..<10 {
            let target = RequestTarget(
                verb: "create", apiVersion: "v1", resource: "pods", namespace: "a", name: nil, subresource: nil,
                query: QueryParameters([]))
            var request = ObjectRequest(
                caller: UserInfo(name: "admin", groups: ["system:masters"]), target: target,
                parameters: QueryParameters([]))
            request.mediaType = "application/json"
            request.body = Array(
                #"{"metadata":{"\#(field)":"p\#(index % 5)"},"spec":{"containers":[{"name":"c","image":"i"}]}}"#.utf8)
            request.requestID = RequestID("\(index % 5)", in: RequestSeries(.ids))
            if case .object(let object, _) = try await world.server.respond(to: request).result.get() {
                headers.append(try ObjectHeader(object.bytes))
            }
        }
        #expect(headers.prefix(5) == headers.dropFirst(5) && followed(world) == 9)
    }

    @Test("count in the metrics of admission like others")
    func metrics() async throws {
        var counts: [[Substring]] = []
        for use in [RecipeUse.never, .always] {
            let world = try await World(recipeUse: use)
            for index in 1...5 { try await world.must(pod("p\(index)")) }
            counts.append(
                try await world.must(.get("/metrics")).text.split(separator: "\n").filter {
                    $0.hasPrefix("pod_security") || $0.hasPrefix("apiserver_admission_step") && $0.contains("_count")
                })
        }
        #expect(counts[0] == counts[1] && counts[0].count >= 3)
    }
}

/// Writes of few shapes. Their values come from one small pool for all fields, so that they are often equal to each other
/// or to a fixed part, and sometimes invalid.
private struct SimilarWrites {
    var random: SeededRandom

    private static let usual = ["a", "b", "c"]
    private static let odd = [
        "", "default", "n1", "latest", "i", "i:latest", "i:1", "i@sha256:0", " i:1", "A_b", "a.b", "a-", "-a", "$(A)",
        "x$(A)",
        #"a\"<b>\n"#, #"\u0061"#, "é", #"e\u0301"#, "0", "010.0.0.1", "10.0.0.1", "fd00::1", "c-v",
        "kube-api-access-aaaaa",
        String(repeating: "a", count: 63), String(repeating: "a", count: 64), String(repeating: "a", count: 1025),
    ]

    private mutating func pick(_ values: [String]) -> String { values[Int(random.next() % UInt64(values.count))] }

    private mutating func text(_ usual: [String] = usual) -> String {
        "\"\(pick(random.next() % 16 == 0 ? Self.odd : usual))\""
    }

    private mutating func metadata(_ name: String) -> String {
        #""metadata":{\#(name),"labels":{"app":\#(text())},"annotations":{"note":\#(text())}}"#
    }

    private mutating func spec(_ more: String = "") -> String {
        #""spec":{\#(more)"containers":[{"name":"c","image":\#(text(["i:1", "i:2"])),"args":[\#(text())],"#
            + #""env":[{"name":"A","value":\#(text())}]}]}"#
    }

    mutating func next() -> Call {
        let name = pick(["a", "b", "c", "d", "e", "f", "n1"])
        let (named, core) = (#""name":"\#(name)""#, "/api/v1/namespaces/a")
        switch random.next() % 8 {
        case 0:
            let owner = #""ownerReferences":[{"apiVersion":"v1","kind":"Node","name":\#(text()),"uid":\#(text())}]"#
            return .post("\(core)/pods", "{\(metadata(#""generateName":"made-","# + owner)),\(spec())}")
        case 1: return .post("\(core)/pods", "{\(metadata(named)),\(spec(#""nodeName":\#(text(["n1", "n2"])),"#))}")
        case 2:
            let template = #""template":{\#(metadata(#""name":"t""#)),\#(spec(#""restartPolicy":"Never","#))}"#
            return .post(
                "/apis/batch/v1/namespaces/a/jobs",
                #"{"metadata":{"name":\#(text())},"spec":{\#(template)}}"#)
        case 3, 4: return .post("\(core)/pods", "{\(metadata(#""name":"u\#(name)""#)),\(spec())}")
        case 5: return .delete("\(core)/pods/u\(name)?gracePeriodSeconds=0")
        case 6: return .post("\(core)/pods", "{\(metadata(named)),\(spec())}").by("n1")
        default:
            // A Job without labels gets those of its template.
            let labels = pick(["", #","labels":{"app":\#(text())}"#])
            let template =
                #""template":{"metadata":{"labels":{"app":\#(text())}},"spec":{"restartPolicy":"Never","containers":[{"name":"c","image":"i"}]}}"#
            let selector = pick([
                #""matchLabels":{"app":"a"}"#, #""matchExpressions":[{"key":"app","operator":"NotIn","values":["b"]}]"#,
            ])
            let manual = pick(["", #""manualSelector":true,"selector":{\#(selector)},"#])
            return .post(
                "/apis/batch/v1/namespaces/a/jobs",
                #"{"metadata":{"generateName":"made-"\#(labels)},"spec":{\#(manual)\#(template)}}"#)
        }
    }
}
