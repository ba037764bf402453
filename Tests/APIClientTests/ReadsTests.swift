import APIClient
import FakeAPI
import Kubernetes
import Logging
import Synchronization
import Testing
import Wire

@Suite("The reads of a reconcile")
final class ReadsTests: Sendable {
    private let api: FakeAPI
    private let informer: Informer
    private let woken = Mutex<[String]>([])
    private let running: Task<Void, Never>

    init() async throws {
        let time = ManualTime()
        api = FakeAPI(time: time)
        informer = Informer(CoreV1.Pod.messageType, client: api, time: time, logger: Logger(label: "test"))
        informer.addIndex(.node)
        running = Task { [informer] in await informer.run() }
        try await put("there", on: "n0")
    }

    deinit { running.cancel() }

    private static func key(_ name: String) -> ObjectKey { ObjectKey(namespace: "default", name: name) }

    private func reads(of name: String, isAlike: @escaping Reads.Rules.IsAlike = { _, _ in false }) -> Reads {
        let rules = Reads.Rules(own: [informer.type], ignored: [], alike: [(informer.type, isAlike)]) {
            [weak self] key, _, _ in self?.woken.withLock { $0.append(key.name) }
        }
        return Reads(of: Self.key(name), rules)
    }

    /// Creates or moves a pod, and returns the keys that this wakes.
    @discardableResult
    private func put(_ name: String, on node: String) async throws -> Set<String> {
        let stored = api.all(CoreV1.Pod.self).first { $0.metadata.name == name }
        var pod = stored ?? CoreV1.Pod { ($0.metadata.namespace, $0.metadata.name) = ("default", name) }
        pod.spec.nodeName = node
        _ = stored == nil ? try await api.create(pod) : try await api.update(pod)
        // The informer wakes the readers of one change before it applies the next.
        let mark = try await api.create(
            CoreV1.Pod { ($0.metadata.namespace, $0.metadata.generateName) = ("marks", "m") })
        await informer.wait(for: .revision(try #require(ResourceVersion(mark.metadata.resourceVersion))), until: nil)
        return woken.withLock { Set(exchange(&$0, with: [])) }
    }

    @Test("do not include the counts by which the rarest value is chosen")
    func rarest() async throws {
        for name in ["a", "b"] { try await put(name, on: "n1") }
        await reads(of: "chooser").recording {
            #expect(informer.rarest(.node, among: ["n1", "n0"]) == "n0")
            #expect(informer.rarest(.node, among: ["n1", "n3", "n2"]) == "n3")
            #expect(informer.rarest(.node, among: []) == nil)
            _ = informer.objects(.node, "n0")
        }
        #expect(try await put("c", on: "n1") == [])
        #expect(try await put("c", on: "n0") == ["chooser"])
    }

    @Test("wake it when an absent object arrives, or an object enters or leaves an index value")
    func wake() async throws {
        await reads(of: "by-key").recording { _ = ["there", "a"].map { informer.object(Self.key($0)) } }
        await reads(of: "by-index").recording { _ = ["n0", "n1"].map { informer.objects(.node, $0) } }
        #expect(try await put("other", on: "n2") == [])
        #expect(try await put("a", on: "n2") == ["by-key"])
        #expect(try await put("other", on: "n1") == ["by-index"])
        #expect(try await put("other", on: "n2") == ["by-index"])
        #expect(try await put("other", on: "n3") == [])
    }

    @Test("are replaced by those of the next one, and dropped if that finds nothing")
    func end() async throws {
        let reads = reads(of: "reader")
        await reads.recording { _ = ["there", "a"].map { informer.contains(Self.key($0)) } }
        await reads.recording { _ = ["there", "b"].map { informer.contains(Self.key($0)) } }
        #expect(try await put("a", on: "n1") == [])
        #expect(try await put("b", on: "n1") == ["reader"])
        await reads.recording { _ = informer.contains(Self.key("c")) }
        #expect(reads.isEmpty)
        #expect(try await put("c", on: "n1") == [])
    }

    @Test("wake it for each of several selectors, and forget a selector that it no longer uses")
    func selectors() async throws {
        let (twice, later) = (reads(of: "twice"), reads(of: "later"))
        await twice.recording {
            for name in ["a", "b"] { _ = informer.objects(.node, "n0") { $0.objectMeta.name == name } }
        }
        await later.recording { _ = informer.objects(.node, "n0") { $0.objectMeta.name == "b" } }
        await later.recording { _ = informer.objects(.node, "n0") }
        #expect(try await put("a", on: "n0") == ["twice", "later"])
    }

    @Test("leave out its own object, what a selector rejects, and updates that make no difference")
    func skip() async throws {
        await reads(of: "there").recording { _ = informer.object(Self.key("there")) }
        await reads(of: "alike") { _, _ in true }.recording { _ = informer.objects(.node, "n0") }
        await reads(of: "selects").recording { _ = informer.objects(.node, "n0") { $0.objectMeta.name == "a" } }
        #expect(try await put("there", on: "n1") == [])
        #expect(try await put("b", on: "n0") == ["alike"])
        #expect(try await put("a", on: "n0") == ["alike", "selects"])
    }
}
