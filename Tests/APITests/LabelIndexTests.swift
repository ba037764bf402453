@testable import API
import Kubernetes
@testable import Registry
import SeededRandomness
import Store
import StoreCore
import Testing
import Wire

@Suite("Lists by label")
struct LabelIndexTests {
    private let maps = "/api/v1/namespaces/a/configmaps"

    private func put(_ name: String, in namespace: String = "a", _ labels: [String: String], _ world: World)
        -> Transaction.Operation
    {
        let map = CoreV1.ConfigMap {
            $0.metadata.name = name
            $0.metadata.namespace = namespace
            $0.metadata.labels = labels
        }
        return .put(key: world.key("configmaps", name, in: namespace), value: ObjectCodec.bytes(map.tree))
    }

    private func fill(_ world: World, _ count: Int) async throws {
        let puts = (0..<count).map { put("m\(1000 + $0)", ["all": "x", "app": "\($0 / 8)"], world) }
        _ = try await world.store.propose(Transaction(then: puts))
    }

    /// Reads all pages.
    private func names(_ world: World, _ target: String, first: String = "") async throws -> [String] {
        var page = try await world.must(.get(target + first))
        var names = page.each("metadata.name")
        while let token = page["metadata.continue"] {
            page = try await world.must(.get("\(target)&continue=\(token)"))
            names += page.each("metadata.name")
        }
        return names
    }

    @Test("read only the selected objects, however many others there are", arguments: [64, 640])
    func work(count: Int) async throws {
        let world = try await World()
        try await fill(world, count)
        for (selector, selected) in [("app=1", 8), ("all=x,app=2", 8), ("app in (1,3)", 16), ("absent", 0)] {
            var operation = Operation(caller: .system, verb: .list, of: CoreV1.ConfigMap.messageType, namespace: "a")
            operation.list.labelSelector = selector
            let source = world.server.registry.source(
                of: operation, try Selection(operation), below: world.key("configmaps", "", in: "a"),
                at: world.store.revision)
            #expect(source.names?.count == selected, "\(selector)")
        }
    }

    @Test("have what a search of all objects finds, in pages and at old revisions", arguments: Seeds.of(1...2))
    func history(seed: UInt64) async throws {
        let world = try await World()
        try await world.storeConfigMaps(LabelIndexes.objectsMin)
        var random = SeededRandom(seed: seed)
        var objects: [String: [String: String]] = [:]
        var states: [(Revision, [String: [String: String]])] = []
        let selectors = ["x=0", "x in (1,2)", "y", "x=1,y!=0", "x=2,y=2", "x="]
        for _ in 0..<150 {
            let namespace = Bool.random(using: &random) ? "a" : "b"
            let name = "\(namespace)\(Int.random(in: 0..<12, using: &random))"
            var labels: [String: String] = [:]
            for key in ["x", "y"] { labels[key] = ["0", "1", "2", "", nil][Int.random(in: 0..<5, using: &random)] }
            let isDeleted = Int.random(in: 0..<4, using: &random) == 0
            objects[name] = isDeleted ? nil : labels
            let key = world.key("configmaps", name, in: namespace)
            _ = try await world.store.propose(
                Transaction(then: [isDeleted ? .delete(.key(key)) : put(name, in: namespace, labels, world)]))
            states.append((world.store.revision, objects))
            let isNewest = Bool.random(using: &random)
            let (revision, state) = states[isNewest ? states.count - 1 : Int.random(in: states.indices, using: &random)]
            let text = selectors[Int.random(in: selectors.indices, using: &random)]
            let selector = try LabelSelector(parsing: text)
            let expected = state.filter { selector.matches($0.value) }.keys.sorted()
            let query = "?labelSelector=\(text)&limit=\(Int.random(in: 0..<4, using: &random))"
            let exact = "&resourceVersion=\(revision)&resourceVersionMatch=Exact"
            #expect(try await names(world, "/api/v1/configmaps" + query, first: exact) == expected)
            #expect(try await names(world, maps + query, first: exact) == expected.filter { $0.hasPrefix("a") })
        }
        #expect(world.server.registry.hub.labels.size > 0)
    }

    @Test("miss no change while their indexes are built and dropped")
    func concurrentChanges() async throws {
        let world = try await World()
        try await world.storeConfigMaps(100)
        let labels = Dictionary(uniqueKeysWithValues: (0..<10).map { ("l\($0)", "x") })
        _ = try await world.store.propose(Transaction(then: [put("n0", labels, world)]))
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                for step in 1...100 {
                    _ = try await world.store.propose(
                        Transaction(then: [put("n\(step - 1)", [:], world), put("n\(step)", labels, world)]))
                }
            }
            for step in 0..<100 {
                #expect(try await names(world, "\(maps)?labelSelector=l\(step / 3 % 10)=x").count == 1)
            }
            try await group.waitForAll()
        }
    }

    @Test("keep a limited number of names")
    func limit() async throws {
        let world = try await World()
        try await fill(world, 64)
        let indexes = LabelIndexes(world.store, world.server.registry.layout, sizeMax: 100)
        for (labels, count) in [(["all": "x"], 64), (["app": "1"], 8), (["all": "x"], 64)] {
            let found = try indexes.candidates(for: LabelSelector(labels), below: world.key("configmaps", "", in: "a"))
            { _, _ in true }
            #expect(found?.names.count == count && indexes.size <= 100)
        }
    }

    @Test("fail for an unreadable object, which may have the label")
    func unreadable() async throws {
        let world = try await World()
        try await fill(world, 64)
        #expect(try await names(world, maps + "?labelSelector=app=1").count == 8)
        _ = try await world.store.propose(
            Transaction(then: [.put(key: world.key("configmaps", "bad", in: "a"), value: [0xff])]))
        #expect(try await world.ask(.get(maps + "?labelSelector=app=1")).status == 500)
    }
}
