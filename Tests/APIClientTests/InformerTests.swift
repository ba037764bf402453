import APIClient
import APIErrors
import FakeAPI
import Kubernetes
import Logging
import Synchronization
import Testing
import Wire

@Suite("An informer")
struct InformerTests {
    let time = ManualTime()
    let api: FakeAPI
    let informer: Informer

    init() {
        api = FakeAPI(time: time)
        informer = Informer(
            CoreV1.Pod.messageType, client: api, time: time, logger: Logger(label: "test"))
    }

    func pod(_ name: String, owner: String? = nil) -> CoreV1.Pod {
        CoreV1.Pod {
            $0.metadata.name = name
            $0.metadata.namespace = "default"
            guard let owner else { return }
            $0.metadata.ownerReferences = [
                MetaV1.OwnerReference {
                    $0.uid = owner
                    $0.controller = true
                }
            ]
        }
    }

    func running(_ body: () async throws -> Void) async throws {
        let task = Task { await informer.run() }
        await informer.waitUntilSynced()
        try await body()
        task.cancel()
        await task.value
    }

    @Test("shows what was there and what came after")
    func follows() async throws {
        _ = try await api.create(pod("a"))
        try await running {
            let b = try await api.create(pod("b"))
            await informer.wait(for: .revision(ResourceVersion(b.metadata.resourceVersion)!), until: nil)
            #expect(informer.count == 2)
            try await api.delete(CoreV1.Pod.self, namespace: "default", name: "a")
            let a = ObjectKey(namespace: "default", name: "a")
            await informer.wait(for: .doomed(a, uid: "uid-101"), until: nil)
            #expect(informer.keys.map(\.name) == ["b"])
        }
    }

    @Test("stops waiting at a deadline")
    func deadline() async throws {
        let uid = try await api.create(pod("a")).metadata.uid
        try await running {
            await informer.waitUntilSynced()
            let result = Mutex<Bool?>(nil)
            async let waiting: Void = {
                let key = ObjectKey(namespace: "default", name: "a")
                let isShown = await informer.wait(for: .doomed(key, uid: uid), until: .seconds(3))
                result.withLock { $0 = isShown }
            }()
            #expect(await time.advance { result.withLock { $0 } == false })
            #expect(time.uptime >= .seconds(3))
            await waiting
        }
    }

    @Test("waits for the removal of an object that is being deleted")
    func removal() async throws {
        var held = pod("a")
        held.metadata.finalizers = ["example.com/a"]
        let uid = try await api.create(held).metadata.uid
        try await api.delete(CoreV1.Pod.self, namespace: "default", name: "a", DeleteOptions(gracePeriodSeconds: 0))
        try await running {
            let waiting = Task { [informer] in
                await informer.wait(for: .gone(ObjectKey(namespace: "default", name: "a"), uid: uid), until: nil)
                return informer.count
            }
            var released = try await api.get(CoreV1.Pod.self, namespace: "default", name: "a")
            released.metadata.finalizers = []
            _ = try await api.update(released)
            #expect(await waiting.value == 0)
        }
    }

    @Test("reads lists of many pages")
    func pages() async throws {
        for number in 0..<1201 { _ = try await api.create(pod("p\(number)")) }
        try await running { #expect(informer.count == 1201) }
    }

    @Test("finds objects by an index, also by one that came later")
    func indexes() async throws {
        informer.addIndex(.controller)
        _ = try await api.create(pod("a", owner: "o1"))
        try await running {
            let b = try await api.create(pod("b", owner: "o2"))
            let c = try await api.create(pod("c"))
            await informer.wait(for: .revision(ResourceVersion(c.metadata.resourceVersion)!), until: nil)
            informer.addIndex(.uncontrolled)
            #expect(informer.objects(.controller, "o1").map(\.objectMeta.name) == ["a"])
            #expect(informer.objects(.controller, "o2").map(\.objectMeta.name) == ["b"])
            #expect(informer.objects(.uncontrolled, "default").map(\.objectMeta.name) == ["c"])
            var changed = b
            changed.metadata.ownerReferences = []
            changed = try await api.update(changed)
            await informer.wait(for: .revision(ResourceVersion(changed.metadata.resourceVersion)!), until: nil)
            #expect(informer.objects(.controller, "o2").isEmpty)
            #expect(informer.objects(.uncontrolled, "default").count == 2)
        }
    }

    @Test("tells its handlers the old and the new state, and in the end the last one")
    func handlers() async throws {
        let told = Mutex<[String]>([])
        informer.onChange { change in
            let phases = [change.old, change.new].map { pod in
                pod.flatMap(CoreV1.Pod.init)?.status.phase ?? "-"
            }
            let line = phases.joined(separator: " to ")
            told.withLock { $0.append(line) }
        }
        try await running {
            var a = try await api.create(pod("a"))
            a.status.phase = "Running"
            _ = try await api.updateStatus(a)
            try await api.delete(CoreV1.Pod.self, namespace: "default", name: "a")
            #expect(await eventually { informer.count == 0 && told.withLock { $0.count } == 3 })
        }
        #expect(told.withLock { $0 } == ["- to ", " to Running", "Running to -"])
    }

    @Test("tells a handler with a filter of the objects that pass it, and of those that cease to")
    func filteredHandlers() async throws {
        let filter = ObjectFilter("owned", reading: .ownerReferences) { !$0.objectMeta.ownerReferences.isEmpty }
        let told = Mutex<[String]>([])
        var a = try await api.create(pod("a", owner: "o"))
        var b = try await api.create(pod("b"))
        try await running {
            informer.onChange(only: filter) { change in told.withLock { $0.append(change.key.name) } }
            for phase in ["Running", "Failed"] {
                a.status.phase = phase
                b.status.phase = phase
                a = try await api.updateStatus(a)
                b = try await api.updateStatus(b)
                a.metadata.ownerReferences = []
                a = try await api.update(a)
            }
            _ = try await api.create(pod("c", owner: "o"))
            try await api.delete(CoreV1.Pod.self, namespace: "default", name: "b")
            try await api.delete(CoreV1.Pod.self, namespace: "default", name: "c")
            #expect(await eventually { told.withLock { $0.count } >= 5 })
        }
        #expect(told.withLock { $0 } == ["a", "a", "a", "c", "c"])
    }

    @Test("lists again when its revision is gone, and tells what it missed")
    func compaction() async throws {
        _ = try await api.create(pod("a"))
        try await running {
            #expect(await eventually { informer.count == 1 && api.hasWatches })
            api.failNext("watch", "pods", with: .serviceUnavailable("restarting"))
            api.breakWatches()
            #expect(await eventually { time.sleeperCount == 1 })
            try await api.delete(CoreV1.Pod.self, namespace: "default", name: "a")
            _ = try await api.create(pod("b"))
            api.compact()
            time.advance(by: .seconds(1))
            #expect(await eventually { time.sleeperCount == 1 })
            time.advance(by: .seconds(2))
            #expect(await eventually { time.sleeperCount == 1 })
            time.advance(by: .seconds(4))
            #expect(await eventually { informer.keys.map(\.name) == ["b"] })
        }
    }

    @Test("does not stop for errors of the server")
    func errors() async throws {
        _ = try await api.create(pod("a"))
        api.failNext("list", "pods", with: .serviceUnavailable("starting"))
        let task = Task { await informer.run() }
        #expect(await eventually { time.sleeperCount == 1 })
        time.advance(by: .milliseconds(800))
        #expect(await eventually { informer.count == 1 })
        task.cancel()
        await task.value
    }
}
