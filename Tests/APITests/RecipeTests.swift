@testable import API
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
        .post(pods, #"{"metadata":{"name":"\#(name)"},"spec":{"containers":[{"name":"c","image":"i:\#(name)"}]}}"#)
    }

    private func followed(_ world: World) -> Int { world.server.registry.recipes.followedCount }

    @Test("have the results of the general path, whatever their values", arguments: 1...4 as ClosedRange<UInt64>)
    func sameResults(seed: UInt64) async throws {
        let worlds = [try await World(recipeUse: .always), try await World(recipeUse: .never)]
        for world in worlds {
            try await world.grant("system:nodes", rule: #"{"apiGroups":["*"],"resources":["*"],"verbs":["*"]}"#)
            try await world.must(.post("/api/v1/namespaces", #"{"metadata":{"name":"kube-node-lease"}}"#))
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
        #expect(followed(worlds[0]) > 50 && followed(worlds[1]) == 0, "\(followed(worlds[0]))")
    }

    private static func withoutRandomParts(_ text: String) -> String {
        text.replacingOccurrences(
            of: #"00000000-0000-4000-8000-\w{12}|(?<=made-|kube-api-access-)\w{5}"#, with: "",
            options: .regularExpression)
    }

    @Test("begin with the third one, in each format and for each kind of write")
    func areUsed() async throws {
        let world = try await World()
        func count(_ make: (Int) -> Call) async throws -> Int {
            let before = followed(world)
            for index in 1...6 { try await world.must(make(index)) }
            return followed(world) - before
        }
        #expect(try await count { pod("p\($0)") } == 4)
        #expect(
            try await count {
                .post("\(pods)/p\($0)/binding", #"{"metadata":{"name":"p\#($0)"},"target":{"name":"n\#($0)"}}"#)
            } == 4)
        #expect(try await world.must(.get("\(pods)/p6"))["spec.nodeName"] == "n6")
        let status = { (index: Int, phase: String) in
            Call.merge(
                "\(pods)/p\(index)/status",
                #"{"status":{"phase":"\#(phase)","podIP":"10.0.0.\#(index)","startTime":"2026-01-0\#(index)T00:00:00Z"}}"#
            ).with("content-type", "application/strategic-merge-patch+json")
        }
        #expect(try await count { status($0, "Running") } == 4)
        #expect(try await count { status($0, "Running") } == 4, "without a change")
        #expect(try await count { status($0, "Failed") } == 4, "with an address in the managed fields")
        let job = #"{"spec":{"restartPolicy":"Never","containers":[{"name":"c","image":"i"}]}}"#
        #expect(
            try await count {
                .post(
                    "/apis/batch/v1/namespaces/a/jobs", #"{"metadata":{"name":"j\#($0)"},"spec":{"template":\#(job)}}"#)
            } == 4)
        let made = try await world.must(.get("/apis/batch/v1/namespaces/a/jobs/j6"))
        #expect(made["spec.template.metadata.labels.job-name"] == "j6")
        #expect(made["spec.template.metadata.labels.controller-uid"] == made["metadata.uid"])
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
        for index in 1...4 { try await world.must(pod("p\(index)")) }
        let before = followed(world)
        try await world.must(change)
        let answer = try await world.ask(pod("p5"))
        #expect("\(answer.status) \(answer.text)".contains(expected))
        #expect(before == 2 && followed(world) == before)
    }

    @Test("are not those that a webhook may want, which is called once for each")
    func webhooks() async throws {
        let webhooks = FakeWebhooks()
        let world = try await webhooks.world()
        try await world.webhook("validating", "v", #","objectSelector":{"matchLabels":{"v":"5"}}"#)
        for index in 1...9 { try await world.configMap("m\(index)", labels: #"{"v":"\#(index)"}"#) }
        #expect(webhooks.reviews.map { $0["name"] } == ["m5"] && followed(world) == 0)
        for index in 1...4 { try await world.must(pod("p\(index)")) }
        #expect(followed(world) == 2)
    }

    @Test("count in the metrics of admission like others")
    func metrics() async throws {
        var counts: [[Substring]] = []
        for use in [RecipeUse.never, .always] {
            let world = try await World(recipeUse: use)
            for index in 1...5 { try await world.must(pod("p\(index)")) }
            counts.append(
                try await world.must(.get("/metrics")).text.split(separator: "\n").filter {
                    $0.hasPrefix("pod_security") || $0.hasPrefix("apiserver_admission") && $0.contains("_count")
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

    private mutating func time(_ fraction: String = "") -> String {
        let zones = [String](repeating: "Z", count: 15) + ["+00:00"]
        return "\"2026-01-0\(pick(["1", "2"]))T00:00:00\(fraction)\(pick(zones))\""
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
        let apply = { (path: String, body: String) in
            Call.merge(path, body).with("content-type", "application/apply-patch+yaml")
        }
        switch random.next() % 16 {
        case 0:
            let owner = #""ownerReferences":[{"apiVersion":"v1","kind":"Node","name":\#(text()),"uid":\#(text())}]"#
            return .post("\(core)/pods", "{\(metadata(#""generateName":"made-","# + owner)),\(spec())}")
        case 1: return .post("\(core)/pods", "{\(metadata(named)),\(spec(#""nodeName":\#(text(["n1", "n2"])),"#))}")
        case 2, 3:
            let status =
                #"{"status":{"podIP":\#(text(["10.0.0.1", "10.0.0.2"])),"#
                + #""conditions":[{"type":"Ready","status":"True","lastTransitionTime":\#(time())}]}}"#
            return Call.merge("\(core)/pods/\(name)/status", status).by(pick(["n1", "n2"]))
                .with("content-type", "application/strategic-merge-patch+json")
        case 4:
            return .post(
                "\(core)/configmaps",
                #"{\#(metadata(#""name":\#(text(["a", "b", "c", "d"]))"#)),"data":{"v":\#(text())}}"#)
        case 5:
            return .merge("\(core)/configmaps/\(name)?fieldManager=\(pick(["x", "y"]))", #"{"data":{"v":\#(text())}}"#)
        case 6:
            return apply(
                "\(core)/configmaps/\(name)?fieldManager=x",
                #"{"apiVersion":"v1","kind":"ConfigMap","metadata":{\#(named)},"data":{"v":\#(text())}}"#)
        case 7:
            let template = #""template":{"metadata":{"labels":{"app":"a"}},\#(spec())}"#
            return apply(
                "/apis/apps/v1/namespaces/a/deployments/\(name)?fieldManager=x\(pick(["", "&dryRun=All", "&dryRun=All"]))",
                #"{"apiVersion":"apps/v1","kind":"Deployment",\#(metadata(named)),"#
                    + #""spec":{"selector":{"matchLabels":{"app":"a"}},\#(template)}}"#)
        case 8:
            let template = #""template":{\#(spec(#""restartPolicy":"Never","#))}"#
            return .post(
                "/apis/batch/v1/namespaces/a/jobs?dryRun=All",
                #"{"metadata":{"name":\#(text())},"spec":{\#(template)}}"#)
        case 9:
            return .post(
                "/apis/events.k8s.io/v1/namespaces/a/events",
                #"{"metadata":{"generateName":"made-"},"eventTime":\#(time(".000001")),"regarding":{"namespace":"a","#
                    + #""name":\#(text())},"note":\#(text()),"reportingInstance":\#(text()),"reportingController":"c","#
                    + #""action":"a","reason":"r","type":"Normal"}"#)
        case 12, 13: return .post("\(core)/pods", "{\(metadata(#""name":"u\#(name)""#)),\(spec())}")
        case 14:
            let target = #""target":{"kind":"Node","name":\#(text(["n1", "n2", "a"]))}"#
            return .post("\(core)/pods/u\(name)/binding", "{\(metadata(#""name":"u\#(name)""#)),\(target)}")
        case 15: return .delete("\(core)/pods/u\(name)?gracePeriodSeconds=0")
        case 10:
            let leases = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
            return Call.post(leases, #"{"metadata":{"name":\#(text(["n1", "n2"]))}}"#).by(pick(["n1", "n2"]))
        default:
            return Call.merge(
                "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/\(pick(["n1", "n2"]))",
                #"{"spec":{"renewTime":\#(time(".000001"))}}"#
            ).by(pick(["n1", "n2"]))
        }
    }
}
