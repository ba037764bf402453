import API
import Registry
import Store
import StoreCore
import Synchronization
import Testing

@Suite("Deletion")
struct DeletionTests {
    let maps = "/api/v1/namespaces/a/configmaps"
    let pods = "/api/v1/namespaces/a/pods"

    @Test("an object with finalizers waits for the last of them")
    func finalizers() async throws {
        let world = try await World()
        try await world.must(
            .post(
                maps, #"{"metadata":{"name":"m","finalizers":["x.io/one","x.io/two"]}}"#))
        let marked = try await world.must(.delete("\(maps)/m"))
        #expect(marked["metadata.deletionTimestamp"] != nil)
        let again = try await world.must(.delete("\(maps)/m"))
        #expect(again["metadata.resourceVersion"] == marked["metadata.resourceVersion"])
        try await world.must(.merge("\(maps)/m", #"{"metadata":{"finalizers":["x.io/two"]}}"#))
        #expect(try await world.ask(.get("\(maps)/m")).status == 200)
        try await world.must(.merge("\(maps)/m", #"{"metadata":{"finalizers":null}}"#))
        #expect(try await world.ask(.get("\(maps)/m")).status == 404)
    }

    @Test(
        "a deletion returns the object of some kinds, and a status for others",
        arguments: [
            ("/apis/resource.k8s.io/v1/deviceclasses", "DeviceClass", ""),
            (
                "/apis/storage.k8s.io/v1/volumeattributesclasses", "VolumeAttributesClass",
                #","driverName":"d.example.com","parameters":{"a":"b"}"#
            ),
            ("/api/v1/namespaces/a/configmaps", "Status", ""),
        ])
    func returned(path: String, kind: String, fields: String) async throws {
        let world = try await World()
        try await world.must(.post(path, #"{"metadata":{"name":"o"}\#(fields)}"#))
        #expect(try await world.must(.delete("\(path)/o"))["kind"] == kind)
    }

    /// What a deletion of a pod leaves behind, and what it says.
    struct PodCase: Sendable, CustomTestStringConvertible {
        let testDescription: String
        var node = "n"
        var grace = 30
        var asked: String?
        /// Seconds that the pod is given; nil if it is gone at once.
        let leaves: String?
    }

    @Test(
        "a pod is given time to end, if it runs somewhere",
        arguments: [
            PodCase(testDescription: "its own grace", leaves: "30"),
            PodCase(testDescription: "the grace that is asked for", asked: "5", leaves: "5"),
            PodCase(testDescription: "more than its own", asked: "60", leaves: "60"),
            PodCase(testDescription: "at once", asked: "0", leaves: nil),
            PodCase(testDescription: "a negative grace of its own", grace: -30, leaves: "1"),
            PodCase(testDescription: "a negative grace that is asked for", asked: "-5", leaves: "1"),
            PodCase(testDescription: "the longest grace", grace: .max, leaves: "\(Int.max)"),
            PodCase(testDescription: "no grace of its own", grace: 0, leaves: nil),
            PodCase(testDescription: "on no node", node: "", leaves: nil),
        ])
    func graceful(example: PodCase) async throws {
        let world = try await World()
        try await world.pod("p", node: example.node, grace: example.grace)
        let query = example.asked.map { "?gracePeriodSeconds=\($0)" } ?? ""
        try await world.must(.delete("\(pods)/p\(query)"))
        let left = try await world.ask(.get("\(pods)/p"))
        #expect(left["metadata.deletionGracePeriodSeconds"] == example.leaves)
        #expect((left.status == 404) == (example.leaves == nil))
    }

    @Test(
        "a pod that is given longer than there are dates ends in the last year",
        arguments: [
            "{}", #"{"gracePeriodSeconds":\#(Int.max)}"#, #"{"gracePeriodSeconds":253402300799}"#,
        ])
    func longestGrace(options: String) async throws {
        let world = try await World()
        try await world.pod("p", node: "n", grace: .max)
        let marked = try await world.must(.delete("\(pods)/p", options))
        #expect(marked["metadata.deletionTimestamp"] == "9999-12-31T23:59:59Z")
        #expect(try await world.must(.get(pods)).each("metadata.name") == ["p"])
        let shortened = try await world.must(.delete("\(pods)/p?gracePeriodSeconds=5"))
        #expect(shortened["metadata.deletionTimestamp"] == "2023-11-14T22:13:25Z")
    }

    /// The first deletion is at 22:13:20, the second 10 seconds later.
    @Test(
        "a pod's time to end can be shortened, not lengthened, and counts from the first deletion",
        arguments: [
            ("?gracePeriodSeconds=20", "20", "22:13:40"), ("?gracePeriodSeconds=40", "30", "22:13:50"),
            ("", "30", "22:13:50"), ("?gracePeriodSeconds=5", "1", "22:13:30"),
        ])
    func shortened(query: String, seconds: String, end: String) async throws {
        let world = try await World()
        try await world.pod("p", node: "n")
        let first = try await world.must(.delete("\(pods)/p"))
        world.time.advance(by: .seconds(10))
        try await world.must(.delete("\(pods)/p\(query)"))
        let pod = try await world.must(.get("\(pods)/p"))
        #expect(pod["metadata.deletionGracePeriodSeconds"] == seconds)
        #expect(pod["metadata.deletionTimestamp"] == "2023-11-14T\(end)Z")
        let version = "metadata.resourceVersion"
        #expect((pod[version] == first[version]) == (seconds == "30"))
        try await world.must(.delete("\(pods)/p?gracePeriodSeconds=0"))
        #expect(try await world.ask(.get("\(pods)/p")).status == 404)
    }

    @Test(
        "a deletion that is not complete is accepted where the client wants the dependents deleted",
        arguments: [
            (#"{"orphanDependents":false}"#, 202), (#"{"orphanDependents":true}"#, 200),
            (#"{"propagationPolicy":"Background"}"#, 200), ("", 200),
        ])
    func acceptance(options: String, status: Int) async throws {
        let world = try await World()
        try await world.pod("p", node: "n")
        #expect(try await world.must(.delete("\(pods)/p", options)).status == status)
        #expect(try await world.must(.delete("\(pods)/p", options)).status == status)
        try await world.pod("q")
        #expect(try await world.must(.delete("\(pods)/q", options)).status == (status == 202 ? 200 : status))
    }

    @Test("a pod with finalizers stays even without grace")
    func podFinalizers() async throws {
        let world = try await World()
        try await world.pod("p", finalizers: #"["x.io/f"]"#)
        try await world.must(.delete("\(pods)/p?gracePeriodSeconds=0"))
        let pod = try await world.must(.get("\(pods)/p"))
        #expect(pod["metadata.deletionGracePeriodSeconds"] == "0")
        try await world.must(.merge("\(pods)/p", #"{"metadata":{"finalizers":null}}"#))
        #expect(try await world.ask(.get("\(pods)/p")).status == 404)
    }

    @Test("preconditions are of the object that is there")
    func preconditions() async throws {
        let world = try await World()
        let made = try await world.configMap("m")
        for wrong in [#""uid":"other""#, #""resourceVersion":"1""#] {
            let refused = try await world.ask(
                .delete("\(maps)/m", #"{"preconditions":{\#(wrong)}}"#))
            #expect(refused.status == 409)
        }
        let uid = try #require(made["metadata.uid"])
        let version = try #require(made["metadata.resourceVersion"])
        try await world.must(
            .delete(
                "\(maps)/m",
                #"""
                {"preconditions":{"uid":"\#(uid)","resourceVersion":"\#(version)"}}
                """#))
    }

    @Test(
        "who wants dependents dealt with first leaves it to the garbage collector",
        arguments: [
            ("Foreground", "foregroundDeletion"), ("Orphan", "orphan"),
        ])
    func propagation(policy: String, finalizer: String) async throws {
        let world = try await World()
        try await world.configMap("m")
        let marked = try await world.must(.delete("\(maps)/m?propagationPolicy=\(policy)"))
        #expect(marked["metadata.finalizers.0"] == finalizer)
        let left = try await world.must(.get("\(maps)/m"))
        #expect(left["metadata.deletionTimestamp"] != nil)
    }

    @Test(
        "jobs and replication controllers leave their pods behind, unless the client says otherwise",
        arguments: [("", "orphan"), ("?propagationPolicy=Background", nil)] as [(String, String?)])
    func orphans(query: String, finalizer: String?) async throws {
        let world = try await World()
        let template =
            #""template":{"metadata":{"labels":{"x":"y"}},"#
            + #""spec":{"restartPolicy":"%","containers":[{"name":"c","image":"i"}]}}"#
        for (path, policy) in [
            ("/apis/batch/v1/namespaces/a/jobs", "Never"),
            ("/api/v1/namespaces/a/replicationcontrollers", "Always"),
        ] {
            let spec = template.replacing("%", with: policy)
            try await world.must(.post(path, #"{"metadata":{"name":"o"},"spec":{\#(spec)}}"#))
            try await world.must(.delete("\(path)/o\(query)"))
            let left = try await world.ask(.get("\(path)/o"))
            #expect(left["metadata.finalizers.0"] == finalizer)
            #expect((left.status == 404) == (finalizer == nil))
        }
    }

    @Test(
        "the priority classes and the namespaces of the system stay",
        arguments: [
            (
                "/apis/scheduling.k8s.io/v1/priorityclasses", "system-node-critical", #","value":2000001000"#,
                #"priorityclasses.scheduling.k8s.io "system-node-critical" is forbidden: "#
                    + "this is a system priority class and cannot be deleted"
            ),
            (
                "/api/v1/namespaces", "kube-system", "",
                #"namespaces "kube-system" is forbidden: this namespace may not be deleted"#
            ),
        ])
    func ofTheSystem(path: String, name: String, value: String, message: String) async throws {
        let world = try await World()
        try await world.must(.post(path, #"{"metadata":{"name":"\#(name)"}\#(value)}"#))
        let refused = try await world.ask(.delete("\(path)/\(name)"))
        #expect(refused.status == 403)
        #expect(refused["message"] == message)
    }

    @Test(
        "options that make no sense are refused",
        arguments: [
            ("?propagationPolicy=Sideways", 422), ("?dryRun=Some", 422), ("?dryRun=", 422), ("?dryRun", 422),
            ("?uid=other", 409), ("?resourceVersion=1", 409),
            ("?propagationPolicy=Orphan&orphanDependents=true", 422), ("?gracePeriodSeconds=x", 400),
        ])
    func options(query: String, code: Int) async throws {
        let world = try await World()
        try await world.configMap("m")
        #expect(try await world.ask(.delete("\(maps)/m\(query)")).status == code)
        #expect(try await world.ask(.get("\(maps)/m")).status == 200)
    }

    @Test("a collection goes as far as it is selected")
    func collection() async throws {
        let world = try await World()
        try await world.configMap("m1", labels: #"{"x":"1"}"#)
        try await world.configMap("m2", labels: #"{"x":"2"}"#)
        try await world.configMap("m1", in: "b", labels: #"{"x":"1"}"#)
        try await world.must(.delete("\(maps)?labelSelector=x%3D1"))
        #expect(try await world.must(.get("/api/v1/configmaps")).each("metadata.name") == ["m2", "m1"])
    }

    /// Has the history of the store discarded with each deletion, as a full store does.
    private final class CompactingWebhook: WebhookClient {
        let store = Mutex<Store?>(nil)

        func post(
            _ body: [UInt8], to endpoint: WebhookEndpoint, timeout: Duration
        ) async throws(WebhookFailure) -> WebhookAnswer {
            if let store = store.withLock({ $0 }) {
                do throws(StoreError) { try await store.compact(at: store.revision) } catch {
                    // Another deletion may have been faster.
                    if case .compacted = error {} else { Issue.record(error) }
                }
            }
            return Review(endpoint: endpoint, timeout: timeout, body: body).allowed()
        }
    }

    @Test("a collection is deleted to its end while a full store discards its history")
    func discardedHistory() async throws {
        let webhook = CompactingWebhook()
        var admission = AdmissionSettings()
        admission.webhookClient = webhook
        let world = try await World(admission: admission)
        try await world.storeConfigMaps(300)
        try await world.webhook("validating", "w", operations: #"["DELETE"]"#)
        webhook.store.withLock { $0 = world.store }
        let answer = try await world.must(.delete(maps))
        #expect(answer["kind"] == "Status" && answer["status"] == "Success")
        #expect(try await world.must(.get(maps)).count("items") == 0)
    }

    @Test("a collection that takes too long is deleted as far as time allowed")
    func longCollection() async throws {
        let world = try await World(collectionDeletionMax: .zero)
        let count = 300
        try await world.storeConfigMaps(count)
        let late = try await world.ask(.delete(maps))
        #expect(late.status == 504)
        let left = try await world.must(.get(maps)).count("items")
        #expect((1..<count).contains(left))
        try await world.must(.delete(maps))
        #expect(try await world.must(.get(maps)).count("items") == 0)
    }
}
