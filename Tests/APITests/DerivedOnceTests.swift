@testable import API
import APIErrors
import Authentication
import Encodings
import Kubernetes
@testable import Registry
import SeededRandomness
import Store
import StoreCore
import Synchronization
import Testing
import Wire

private let pods = "/api/v1/namespaces/a/pods"
private let secrets = "/api/v1/namespaces/a/secrets"
private let widgets = "/apis/example.com/v1/namespaces/a/widgets"
private let oldWidgets = "/apis/example.com/v1beta1/namespaces/a/widgets"
private let definition = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/widgets.example.com"
private let padding = String(repeating: "x", count: 3000)
private let oldVersion = #"""
    ,{"name":"v1beta1","served":true,"storage":false,"schema":{"openAPIV3Schema":{"type":"object",
     "properties":{"spec":{"type":"object","properties":{"size":{"type":"integer"}}}}}}}
    """#

extension World {
    /// A pod that is large enough for a summary, and pulls its image with a Secret.
    fileprivate func largePod(_ name: String, node: String = "", secret: String = "none") async throws {
        try await must(
            .post(
                pods,
                #"""
                {"metadata":{"name":"\#(name)"},"spec":{"nodeName":"\#(node)","imagePullSecrets":[{"name":"\#(secret)"}],
                 "containers":[{"name":"c","image":"i","args":["\#(padding)"]}]}}
                """#))
    }

    fileprivate func widget(_ name: String, _ spec: String) async throws {
        try await must(
            .post(
                widgets,
                #"{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"\#(name)"},"spec":\#(spec)}"#))
    }

    fileprivate func names(_ target: String) async throws -> [String] {
        try await must(.get(target)).each("metadata.name")
    }

    fileprivate func session(_ type: MessageType, after: Revision, fields: String = "") throws -> WatchSession {
        var operation = Operation(caller: .system, verb: .watch, type: type, resource: try #require(type.resource))
        operation.definition = type.isCustom ? server.registry.resources.current.definition(of: type) : nil
        operation.list.resourceVersion = "\(after)"
        operation.list.fieldSelector = fields
        return try server.registry.watch(operation)
    }

    fileprivate func widgetResource(_ version: String) throws -> ResourceDefinition {
        try #require(
            server.registry.resources.current.definition(group: "example.com", version: version, resource: "widgets"))
    }
}

extension WatchSession {
    /// Ends the watch, and returns its changes.
    fileprivate func changes() async -> [String] {
        end()
        var changes: [String] = []
        while let items = await next() {
            for item in items {
                guard case .event(let type, let event) = item else { return changes + ["\(item)"] }
                changes.append("\(type.rawValue) \(event.name) \(event.revision)")
            }
        }
        return changes
    }
}

@Suite("What is derived from a stored version")
struct DerivedOnceTests {
    @Test("a pod is decoded once for all Secrets that its node reads, and access ends with the pod")
    func podNeeds() async throws {
        let world = try await World()
        func status(_ secret: String, _ node: String) async throws -> Int {
            try await world.ask(Call.get("\(secrets)/\(secret)").by(node)).status
        }
        for number in 0..<10 { try await world.largePod("p\(number)", node: "n1", secret: "s\(number)") }
        for number in 0..<20 { #expect(try await status("s\(number % 10)", "n1") == 404) }
        #expect(try await status("other", "n1") == 403)
        #expect(try await status("s0", "n2") == 403)
        #expect(world.server.registry.nodes.needs.derivationCount == 10)
        for name in ["p0", "p1", "p2"] { try await world.must(.delete("\(pods)/\(name)?gracePeriodSeconds=0")) }
        try await world.largePod("p0", node: "n2", secret: "s0")
        try await world.largePod("p1", node: "n1", secret: "other")
        for secret in ["s0", "s1", "s2"] { #expect(try await status(secret, "n1") == 403) }
        #expect(try await status("s0", "n2") == 404)
        #expect(try await status("other", "n1") == 404)
    }

    @Test("the header of a token's large object follows the object")
    func headers() async throws {
        let world = try await World()
        let registry = world.server.registry
        try await world.largePod("p")
        let uids = try (0..<3).map { _ in try registry.found(.pod, namespace: "a", name: "p")?.uid }
        #expect(Set(uids).count == 1 && registry.summaries.headers.derivationCount == 1)
        try await world.must(.delete("\(pods)/p?gracePeriodSeconds=0"))
        #expect(try registry.found(.pod, namespace: "a", name: "p") == nil)
        try await world.largePod("p")
        let new = try #require(try registry.found(.pod, namespace: "a", name: "p"))
        #expect(new.uid != uids[0])
    }

    @Test("watches that resume by node or name share one search of the log, and miss nothing")
    func resumedWatches() async throws {
        let world = try await World()
        let type = CoreV1.Pod.messageType
        let selectors =
            ["spec.nodeName=n0", "spec.nodeName=n1", "spec.nodeName=n9", "metadata.name=p1"]
            + ["spec.nodeName=n0,status.phase=Pending", "spec.nodeName=n0,status.phase=Running"]
        var live: [(start: Revision, selector: String, session: WatchSession)] = []
        for round in 0..<3 {
            let start = world.store.revision
            live += try selectors.map { (start, $0, try world.session(type, after: start, fields: $0)) }
            for number in 0..<3 {
                try await world.pod("p\(number)")
                let binding = #"{"metadata":{"name":"p\#(number)"},"target":{"name":"n\#((number + round) % 3)"}}"#
                try await world.must(.post("\(pods)/p\(number)/binding", binding))
                try await world.must(.merge("\(pods)/p\(number)", #"{"metadata":{"labels":{"a":"b"}}}"#))
                try await world.must(.merge("\(pods)/p\(number)/status", #"{"status":{"phase":"Running"}}"#))
                try await world.must(.delete("\(pods)/p\(number)?gracePeriodSeconds=0"))
            }
            // The last round is in another block of the index.
            if round == 1 { try await world.storeConfigMaps(600) }
        }
        var expected: [[String]] = []
        for watch in live { expected.append(await watch.session.changes()) }
        #expect(expected.map(\.isEmpty) == live.map { $0.selector.hasSuffix("n9") })
        var searchCounts: [Int] = []
        for _ in 0..<2 {
            for (watch, changes) in zip(live, expected).reversed() {
                #expect(try await world.session(type, after: watch.start, fields: watch.selector).changes() == changes)
            }
            searchCounts.append(world.server.registry.hub.changes.searchCount)
        }
        #expect(searchCounts[0] > 0 && searchCounts[0] < live.count && searchCounts[1] == searchCounts[0])
    }

    @Test("the fields of a selector are read once, for any values and for lists at old revisions")
    func fields() async throws {
        let world = try await World()
        let cache = world.server.registry.summaries.fields
        try await world.define()
        for color in ["blue", "green", "red"] { try await world.widget(color, #"{"color":"\#(color)"}"#) }
        for color in ["blue", "green", "red"] {
            #expect(try await world.names("\(widgets)?fieldSelector=spec.color%3D\(color)") == [color])
        }
        #expect(try await world.names("\(widgets)?fieldSelector=spec.color!%3Dblue&limit=1") == ["green"])
        #expect(cache.derivationCount == 3)
        let before = "resourceVersionMatch=Exact&resourceVersion=\(world.store.revision)"
        try await world.must(.merge("\(widgets)/red", #"{"spec":{"color":"blue"}}"#))
        #expect(try await world.names("\(widgets)?fieldSelector=spec.color%3Dblue") == ["blue", "red"])
        #expect(try await world.names("\(widgets)?fieldSelector=spec.color%3Dblue&\(before)") == ["blue"])

        try await world.largePod("p")
        let running = "\(pods)?fieldSelector=status.phase%3DRunning"
        for _ in 0..<2 { #expect(try await world.names(running) == []) }
        try await world.must(.merge("\(pods)/p/status", #"{"status":{"phase":"Running"}}"#))
        for _ in 0..<2 { #expect(try await world.names(running) == ["p"]) }
        #expect(try await world.names(running + "&labelSelector=a") == [])
        #expect(cache.derivationCount == 7)
    }

    /// Counts decryptions.
    private final class Inverting: ValueEncryption {
        let count = Atomic<Int>(0)
        var keyServiceState: KeyServiceState { .notNeeded }

        private func isSecret(_ key: [UInt8]) -> Bool { key.starts(with: "/registry/default/core/secrets/".utf8) }

        func encrypted(_ value: [UInt8], of key: [UInt8]) -> [UInt8] { isSecret(key) ? value.map { ~$0 } : value }

        func decrypted(_ stored: RawSpan, of key: RawSpan) -> [UInt8]? {
            guard isSecret(key.array) else { return nil }
            count.add(1, ordering: .relaxed)
            return stored.array.map { ~$0 }
        }

        func isOutdated(_ stored: RawSpan, of key: RawSpan) -> Bool { false }
        func isMissing(in stored: RawSpan, of key: RawSpan) -> Bool { false }
    }

    @Test("a protobuf list of Secrets takes its length from their summaries")
    func secretSizes() async throws {
        let encryption = Inverting()
        var options = StoreOptions()
        options.encryption = encryption
        let world = try await World(options: options)
        while world.server.registry.hub.readability.startCheckedAt == nil { await Task.yield() }
        for number in 0..<12 {
            let data = String(repeating: "x", count: number == 10 ? 1 : 100_000)
            try await world.must(
                .post(secrets, #"{"metadata":{"name":"s\#(10 + number)"},"stringData":{"k":"\#(data)"}}"#))
        }
        let all = Call.get(secrets).with("accept", "application/vnd.kubernetes.protobuf")
        var selected = all
        selected.target += "?fieldSelector=type%3DOpaque"
        for value in ["short", "a longer one"] {
            try await world.must(.merge(secrets + "/s21", #"{"stringData":{"l":"\#(value)"}}"#))
            let expected = try await world.must(all).bytes
            for call in [all, selected] {
                let before = encryption.count.load(ordering: .relaxed)
                #expect(try await world.must(call).bytes == expected)
                // The small one has no summary.
                #expect(encryption.count.load(ordering: .relaxed) == before + 13)
            }
        }
    }

    @Test("a Secret is decrypted once for lists that do not show its data, which no summary has")
    func secretSummaries() async throws {
        let encryption = Inverting()
        var options = StoreOptions()
        options.encryption = encryption
        let world = try await World(options: options)
        func create(_ name: String, annotation: String) async throws {
            try await world.must(
                .post(
                    secrets,
                    #"""
                    {"metadata":{"name":"\#(name)","annotations":{"a":"\#(annotation)"}},"type":"release",
                     "stringData":{"k":"\#(padding)","l":""}}
                    """#))
        }
        for name in ["s1", "s2"] { try await create(name, annotation: "short") }
        let table = Call.get(secrets).with("accept", "application/json;as=Table;g=meta.k8s.io;v=v1")
        var calls = ["application/json", "application/vnd.kubernetes.protobuf"].map {
            Call.get(secrets).with("accept", $0 + ";as=PartialObjectMetadataList;g=meta.k8s.io;v=v1")
        }
        calls += [table, .get(secrets + "?fieldSelector=type!%3Drelease&limit=1")]
        var answers: [[UInt8]] = []
        for call in calls {
            let fresh = try world.anotherServer()
            defer { fresh.stop() }
            answers.append(try await world.ask(call, of: fresh).bytes)
            // Its check of the stored objects decrypts them too.
            while fresh.registry.hub.readability.startCheckedAt == nil { await Task.yield() }
        }
        while world.server.registry.hub.readability.startCheckedAt == nil { await Task.yield() }
        let before = encryption.count.load(ordering: .relaxed)
        for (call, answer) in zip(calls + calls, answers + answers) {
            #expect(try await world.must(call).bytes == answer)
        }
        #expect(encryption.count.load(ordering: .relaxed) == before + 2)

        let data = Base64.encode(Array(padding.utf8))
        #expect(try await world.must(.get(secrets + "?fieldSelector=type%3Drelease")).each("data.k") == [data, data])
        var withObjects = table
        withObjects.target += "?includeObject=Object"
        #expect(try await world.must(withObjects).each("object.data.k", in: "rows") == [data, data])

        try await create("applied", annotation: padding)
        #expect(try await world.must(table).each("cells.2", in: "rows") == ["2", "2", "2"])
        let kept = ["s1", "applied"].map { name in
            let key = Array("/registry/default/core/secrets/a/\(name)".utf8)
            return world.server.registry.summaries.secrets.last(at: key)?.value.bytes?.count
        }
        #expect(try #require(kept[0]) < 1000 && kept[1] == nil)
    }

    @Test("an object is converted once for each version and definition")
    func conversions() async throws {
        let world = try await World()
        let conversions = world.server.registry.resources.conversions
        try await world.define(others: oldVersion)
        for name in ["a", "b"] { try await world.widget(name, #"{"size":1}"#) }
        for _ in 0..<2 {
            let list = try await world.must(.get(oldWidgets))
            #expect(list.each("spec.size") == ["1", "1"] && list.each("spec.color") == [])
            #expect(try await world.must(.get("\(oldWidgets)/a"))["apiVersion"] == "example.com/v1beta1")
        }
        #expect(conversions.conversionCount == 2)
        try await world.must(.merge("\(widgets)/a", #"{"spec":{"size":2}}"#))
        #expect(try await world.must(.get(oldWidgets)).each("spec.size") == ["2", "1"])
        #expect(conversions.conversionCount == 3)
        for shape in ["round", "square"] {
            let path = "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/shape"
            let patch = #"""
                [{"op":"add","path":"\#(path)","value":{"type":"string","default":"\#(shape)"}},
                 {"op":"add","path":"/spec/versions/0/selectableFields","value":[{"jsonPath":".spec.shape"}]}]
                """#
            try await world.must(Call.merge(definition, patch).with("content-type", "application/json-patch+json"))
            #expect(try await world.must(.get(widgets)).each("spec.shape") == [shape, shape])
            #expect(try await world.must(.get("\(widgets)/a"))["spec.shape"] == shape)
            #expect(try await world.names("\(widgets)?fieldSelector=spec.shape%3D\(shape)") == ["a", "b"])
        }
    }

    /// Changes only the version.
    private final class Webhook: ObjectConverter {
        let state = Mutex((calls: 0, isBroken: false))

        func convert(_ objects: [Message], to type: MessageType, of kind: CustomKind) async throws(APIError)
            -> [Message]
        {
            state.withLock { $0.calls += 1 }
            // Lets other watches find the call in progress.
            for _ in 0..<100 { await Task.yield() }
            if state.withLock({ $0.isBroken }) { throw .internalError("broken") }
            return objects.map { $0.relabeled(as: type) }
        }
    }

    @Test("a webhook converts a change once for all watches and lists, until the result is old; failures are not kept")
    func webhook() async throws {
        let world = try await World()
        let webhook = Webhook()
        world.server.registry.converter.use(webhook)
        try await world.define(
            others: oldVersion,
            conversion: #"""
                {"strategy":"Webhook","webhook":{"conversionReviewVersions":["v1"],"clientConfig":
                 {"url":"https://converter.example.com"}}}
                """#)
        let type = try world.widgetResource("v1beta1").type
        func changesOfWatches(creating name: String) async throws -> [[String]] {
            let sessions = try (0..<20).map { _ in try world.session(type, after: world.store.revision) }
            try await world.widget(name, "{}")
            return await withTaskGroup { group in
                for session in sessions { group.addTask { await session.changes() } }
                return await group.reduce(into: []) { $0.append($1) }
            }
        }
        let changes = try await changesOfWatches(creating: "a")
        #expect(Set(changes) == [["ADDED a \(world.store.revision)"]])
        #expect(try await world.names(oldWidgets) == ["a"])
        #expect(webhook.state.withLock { $0.calls } == 1)
        world.time.advance(by: .seconds(300))
        #expect(try await world.names(oldWidgets) == ["a"])
        #expect(webhook.state.withLock { $0.calls } == 2)

        webhook.state.withLock { $0.isBroken = true }
        #expect(try await changesOfWatches(creating: "b").allSatisfy { $0.count == 1 && $0[0].contains("broken") })
        #expect(try await world.ask(.get(oldWidgets)).status == 500)
        webhook.state.withLock { $0.isBroken = false }
        #expect(try await world.names(oldWidgets) == ["a", "b"])
    }

    @Test("nothing is kept from work whose budget ends at a random step", arguments: Seeds.of(0..<4))
    func exhaustedBudget(seed: UInt64) async throws {
        var random = SeededRandom(seed: seed)
        let world = try await World()
        try await world.define(
            others: #"""
                ,{"name":"v1beta1","served":true,"storage":false,"selectableFields":[{"jsonPath":".spec.size"}],
                 "schema":{"openAPIV3Schema":{"type":"object","properties":{"spec":{"type":"object",
                 "x-kubernetes-validations":[{"rule":"self.size > 0"},{"rule":"self.size < 10"}],
                 "properties":{"size":{"type":"integer"},"name":{"type":"string","pattern":"^[a-z]+$"}}}}}}}
                """#)
        for name in ["a", "b"] { try await world.widget(name, #"{"size":1}"#) }
        try await world.largePod("p", node: "n1", secret: "s")
        let invalid = #"{"apiVersion":"example.com/v1beta1","kind":"Widget","metadata":{"name":"c"},"spec":"#
        let bodies = [invalid + #"{"size":11}}"#, invalid + #"{"size":1,"name":"1"}}"#]
        let selected = "\(oldWidgets)?fieldSelector=spec.size%3D1"
        let calls = bodies.map { Call.post(oldWidgets, $0) } + [.get(selected), Call.get("\(secrets)/s").by("n1")]
        var expected: [String] = []
        for call in calls { expected.append(try await world.ask(call).text) }

        var exhaustedCount = 0
        for round in 0..<8 {
            let server = try world.anotherServer()
            defer { server.stop() }
            let registry = server.registry
            let served = try #require(
                registry.resources.current.definition(group: "example.com", version: "v1beta1", resource: "widgets"))
            var operation = Operation(
                caller: .system, verb: .create, type: served.type, resource: served.resource, namespace: "a")
            operation.definition = served
            operation.write.isDryRun = true
            let budget = Budget(steps: random.below(1 << (2 * round)))
            await budget.run {
                for body in bodies.shuffled(using: &random) {
                    operation.body = .encoded(Array(body.utf8), mediaType: "application/json")
                    _ = try? await registry.executeHere(.objects, operation)
                }
                var listing = operation.part(.list)
                listing.list.fieldSelector = "spec.size=1"
                try? registry.list(listing).forEachObject { _ in }
                _ = registry.nodes.claims(on: "n1")
            }
            if budget.exceeded != nil { exhaustedCount += 1 }
            for (call, text) in zip(calls, expected) { #expect(try await world.ask(call, of: server).text == text) }
        }
        #expect(exhaustedCount > 0)
    }
}
