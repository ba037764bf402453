import API
import APIClient
import APIErrors
import Authentication
import InProcess
import Kubernetes
import Registry
import Store
import Testing
import Waiting
import Wire

@Suite("Watches")
struct WatchTests {
    private func client(_ world: World) -> InProcessClient {
        InProcessClient(
            server: world.server, as: UserInfo(name: "admin", groups: ["system:masters"]))
    }

    private func address(_ namespace: String?) -> ResourceAddress {
        ResourceAddress(CoreV1.ConfigMap.messageType, namespace: namespace)
    }

    /// The next events in words: `added m1`.
    private func told(_ watch: any WatchStream, _ count: Int) async throws -> [String] {
        var told: [String] = []
        while told.count < count, let event = await watch.next() {
            switch event {
            case .added(let object): told.append("added \(try name(object))")
            case .modified(let object): told.append("modified \(try name(object))")
            case .deleted(let object): told.append("deleted \(try name(object))")
            case .bookmark(_, let ends): told.append(ends ? "that was all" : "bookmark")
            case .error(let error): told.append("error \(error.code)")
            }
        }
        return told
    }

    private func name(_ object: StoredObject) throws -> String {
        try object.metadata().name
    }

    private func version(_ answer: Answer) throws -> ResourceVersion {
        try #require(answer["metadata.resourceVersion"].flatMap { ResourceVersion($0) })
    }

    private let maps = "/api/v1/namespaces/a/configmaps"

    @Test("have the age of an object at its event in tables")
    func ages() async throws {
        let world = try await World()
        let table = "application/json;as=Table;v=v1;g=meta.k8s.io"
        let response = await world.respond(.get("\(maps)?watch=true").with("accept", table))
        guard case .watch(let feed) = response.body else { throw WorldError(what: "status \(response.status)") }
        world.time.advance(by: .seconds(20))
        try await world.configMap("late")
        world.time.advance(by: .seconds(7))
        var event = ""
        try await wait(while: {
            if case .bytes(let bytes) = feed.next() { event += String(decoding: bytes, as: UTF8.self) }
            return event.isEmpty
        })
        #expect(event.contains(#""cells":["late",1,"7s"]"#), "\(event)")
    }

    @Test("tell what happened since a version, and then what happens")
    func fromVersion() async throws {
        let world = try await World()
        let first = try await world.configMap("m1")
        try await world.configMap("m2")
        let watch = try await client(world).watch(
            address("a"), WatchOptions(resourceVersion: try version(first)))
        #expect(try await told(watch, 1) == ["added m2"])
        try await world.must(.merge("\(maps)/m1", #"{"data":{"v":"2"}}"#))
        try await world.configMap("other", in: "b")
        try await world.must(.delete("\(maps)/m2"))
        #expect(try await told(watch, 2) == ["modified m1", "deleted m2"])
    }

    @Test("begin with what is there, and say when that was all")
    func initialEvents() async throws {
        let world = try await World()
        try await world.configMap("m1")
        var options = WatchOptions()
        options.sendInitialEvents = true
        options.allowBookmarks = true
        let watch = try await client(world).watch(address(nil), options)
        #expect(try await told(watch, 2) == ["added m1", "that was all"])
        try await world.configMap("m2", in: "b")
        #expect(try await told(watch, 1) == ["added m2"])
    }

    @Test("tell all changes of the past, however large they are")
    func largeHistory() async throws {
        let world = try await World()
        let start = try version(try await world.configMap("m"))
        let value = String(repeating: "x", count: 200_000)
        for index in 0..<5 { try await world.must(.merge("\(maps)/m", #"{"data":{"v":"\#(index)\#(value)"}}"#)) }
        try await world.must(.delete("\(maps)/m"))
        let watch = try await client(world).watch(address("a"), WatchOptions(resourceVersion: start))
        #expect(try await told(watch, 6) == Array(repeating: "modified m", count: 5) + ["deleted m"])
    }

    @Test("without initial events begin with the next change", arguments: [nil, ResourceVersion(0)])
    func noInitialEvents(version: ResourceVersion?) async throws {
        let world = try await World()
        try await world.configMap("m1")
        try await world.must(.delete("\(maps)/m1"))
        try await world.configMap("m2")
        let text = version?.text ?? ""
        let answer = try await world.must(
            .get(
                "\(maps)?watch=true&timeoutSeconds=1&sendInitialEvents=false&resourceVersionMatch=NotOlderThan"
                    + "&resourceVersion=\(text)"))
        #expect(answer.text == "")
    }

    @Test("from a version that is still to come get an error if they begin with what is there")
    func future() async throws {
        let world = try await World()
        let answer = try await world.must(
            .get(
                "\(maps)?watch=true&timeoutSeconds=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan"
                    + "&resourceVersion=999999"))
        #expect(answer["type"] == "ERROR")
        #expect(answer["object.code"] == "504")
        #expect(answer["object.details.causes.0.reason"] == "ResourceVersionTooLarge")
    }

    @Test("by a field of the pod tell each node of its own, and of what leaves it")
    func nodes() async throws {
        let world = try await World()
        let start = try version(try await world.configMap("m"))
        let pods = ResourceAddress(CoreV1.Pod.messageType)
        var watches: [any WatchStream] = []
        for node in ["n1", "n2"] {
            var options = WatchOptions(resourceVersion: start)
            options.selection.fields = "spec.nodeName=\(node),metadata.namespace=a"
            watches.append(try await client(world).watch(pods, options))
        }
        try await world.pod("p", node: "n1")
        try await world.pod("lonely")
        try await world.pod("q", node: "n2")
        try await world.must(.delete("/api/v1/namespaces/a/pods/p?gracePeriodSeconds=0"))
        #expect(try await told(watches[0], 3) == ["added p", "modified p", "deleted p"])
        #expect(try await told(watches[1], 1) == ["added q"])
    }

    @Test("show a selection: what enters it is added, what leaves it deleted")
    func transitions() async throws {
        let world = try await World()
        let start = try await world.configMap("m", labels: #"{"x":"0"}"#)
        var options = WatchOptions(resourceVersion: try version(start))
        options.selection.labels = "x=1"
        let watch = try await client(world).watch(address("a"), options)
        for label in ["1", "1", "2", "3", "1"] {
            try await world.must(
                .merge(
                    "\(maps)/m", #"{"metadata":{"labels":{"x":"\#(label)"}},"data":{"v":"\#(label)"}}"#))
            try await world.must(.merge("\(maps)/m", #"{"data":{"turn":"\#(label)"}}"#))
        }
        try await world.must(.delete("\(maps)/m"))
        #expect(
            try await told(watch, 5) == [
                "added m", "modified m", "deleted m", "added m", "modified m",
            ])
        #expect(try await told(watch, 1) == ["deleted m"])
    }

    @Test("with label selectors get their own objects, however many labels and keys are watched")
    func manySelectors() async throws {
        let world = try await World()
        var options = WatchOptions(resourceVersion: try version(await world.configMap("start")))
        var watches: [any WatchStream] = []
        for number in 0..<40 {
            options.selection.labels = number % 2 == 0 ? "app=spark,driver in (d\(number))" : "app=spark,k\(number)=v"
            watches.append(try await client(world).watch(address(number % 3 == 0 ? nil : "a"), options))
        }
        for number in 0..<40 {
            let own = number % 2 == 0 ? #""driver":"d\#(number)""# : #""k\#(number)":"v""#
            try await world.configMap("other\(number)", labels: "{\(own)}")
            try await world.configMap("m\(number)", labels: #"{"app":"spark",\#(own)}"#)
            try await world.must(.merge("\(maps)/m\(number)", #"{"metadata":{"labels":null}}"#))
        }
        for (number, watch) in watches.enumerated() {
            #expect(try await told(watch, 2) == ["added m\(number)", "deleted m\(number)"])
        }
    }

    @Test("tell every change once and in order, however many there are")
    func everyChangeOnce() async throws {
        let world = try await World()
        let start = try await world.configMap("m")
        let watch = try await client(world).watch(
            address("a"), WatchOptions(resourceVersion: try version(start)))
        async let writes: Void = {
            for index in 0..<200 { try await world.configMap("m\(index)") }
        }()
        let events = try await told(watch, 200)
        try await writes
        #expect(events == (0..<200).map { "added m\($0)" })
    }

    @Test("from a version whose history is gone end with 410")
    func compacted() async throws {
        let world = try await World()
        let first = try await world.configMap("m1")
        try await world.configMap("m2")
        try await world.configMap("m3")
        try await world.store.compact(at: world.store.revision)
        let watch = try await client(world).watch(
            address("a"), WatchOptions(resourceVersion: try version(first)))
        #expect(try await told(watch, 2) == ["error 410"])
    }

    @Test("of a watcher that does not keep up end, so that memory does not grow")
    func slow() async throws {
        let world = try await World()
        let start = try await world.configMap("m")
        let watch = try await client(world).watch(
            address("a"), WatchOptions(resourceVersion: try version(start)))
        try await world.storeConfigMaps(10_100)
        let events = try await told(watch, 20_000)
        #expect(events.count == 10_000)
    }

    @Test("end when the server stops")
    func stop() async throws {
        let world = try await World()
        let watch = try await client(world).watch(address("a"), WatchOptions())
        world.server.stop()
        #expect(await watch.next() == nil)
    }

    @Test("are written as lines of JSON, and end after their time")
    func lines() async throws {
        let world = try await World()
        try await world.configMap("m1")
        let answer = try await world.must(.get("\(maps)?watch=true&timeoutSeconds=1"))
        let lines = answer.text.split(separator: "\n")
        #expect(lines.count == 1)
        #expect(lines.first?.hasPrefix(#"{"type":"ADDED","object":{"#) == true)
    }
}
