@testable import APIClient
import Kubernetes
import SeededRandomness
import Testing
import Wire

@Suite("A copy of a resource")
struct ObjectCacheTests {
    func pod(_ name: String, at revision: UInt64, label: String = "web") -> StoredObject {
        StoredObject(
            CoreV1.Pod {
                $0.metadata.name = name
                $0.metadata.namespace = "default"
                $0.metadata.labels = ["app": label]
                $0.metadata.resourceVersion = String(revision)
            }.tree)
    }

    static let app = ObjectIndex("app") { [$0.objectMeta.labels["app"] ?? ""] }

    func names(_ cache: ObjectCache, _ label: String) -> Set<String> {
        Set(cache.objects(Self.app, label).map(\.knownTree.objectMeta.name))
    }

    @Test("follows changes of what an index reads, also in objects that were not checked again")
    func inputs() throws {
        let index = ObjectIndex("app", reading: .labels, values: Self.app.values)
        var cache = ObjectCache()
        cache.add(index)
        for (revision, label) in [(UInt64(1), "web"), (2, "web"), (3, "db")] {
            let bytes = pod("a", at: revision, label: label).packed.protobuf
            let object = StoredObject(
                CoreV1.Pod.messageType, protobuf: bytes, at: ResourceVersion(revision), isCanonical: true)
            #expect(try cache.put(object)?.new == pod("a", at: revision, label: label).tree())
            #expect(names(cache, label) == ["a"])
        }
        #expect(names(cache, "web").isEmpty)
    }

    @Test("indexes the objects that pass a filter, also one that came later, and reuses their slots")
    func filters() throws {
        let isWeb = ObjectFilter("web", reading: .labels) { $0.objectMeta.labels["app"] == "web" }
        let index = ObjectIndex("web", reading: ObjectFields(), only: isWeb) { _ in [""] }
        var cache = ObjectCache()
        func indexed() -> [String] { cache.objects(index, "").map(\.knownTree.objectMeta.name).sorted() }
        _ = try cache.put(pod("a", at: 1))
        _ = try cache.put(pod("b", at: 2, label: "db"))
        cache.add(index)
        #expect(indexed() == ["a"])
        _ = try cache.put(pod("a", at: 3, label: "db"))
        _ = try cache.put(pod("b", at: 4))
        #expect(indexed() == ["b"])
        // The final state of a deleted object can differ from the cached one.
        let member = cache.add(isWeb)
        #expect(try cache.remove(pod("a", at: 5))?.filters.contains(member) == true)
        #expect(try cache.remove(pod("b", at: 6, label: "db"))?.filters.contains(member) == true)
        #expect(try cache.put(pod("c", at: 7, label: "db"))?.filters == .unfiltered)
        #expect(indexed().isEmpty)
    }

    @Test("shows no revision of a list before the list is complete")
    func listRevision() throws {
        var cache = ObjectCache()
        cache.beginList()
        _ = try cache.put(listed: pod("late", at: 9))
        #expect(cache.revision == ResourceVersion(0))
        _ = try cache.put(listed: pod("early", at: 3))
        cache.advance(to: ResourceVersion(12))
        #expect(cache.revision == ResourceVersion(12))
    }

    @Test("loses what a complete list does not have, and keeps what it had")
    func unlisted() throws {
        var cache = ObjectCache()
        for name in ["a", "b", "c"] { _ = try cache.put(pod(name, at: 5)) }
        cache.beginList()
        let told = try cache.put(listed: pod("b", at: 5))
        #expect(told == nil)
        var gone: [String] = []
        while let change = cache.removeUnlisted() { gone.append(change.key.name) }
        #expect(gone.sorted() == ["a", "c"])
        #expect(cache.keys.map(\.name) == ["b"])
    }

    @Test("loses nothing for a list that broke off: the next one begins anew")
    func brokenList() throws {
        var cache = ObjectCache()
        for name in ["a", "b"] { _ = try cache.put(pod(name, at: 5)) }
        cache.beginList()
        _ = try cache.put(listed: pod("a", at: 5))
        cache.beginList()
        _ = try cache.put(listed: pod("b", at: 5))
        #expect(cache.removeUnlisted()?.key.name == "a")
        #expect(cache.removeUnlisted() == nil)
    }

    @Test("finds an object under what it is now, and no more under what it was")
    func indexes() throws {
        var cache = ObjectCache()
        cache.add(Self.app)
        _ = try cache.put(pod("a", at: 1))
        _ = try cache.put(pod("b", at: 2))
        _ = try cache.put(pod("a", at: 3, label: "db"))
        #expect(names(cache, "web") == ["b"])
        #expect(names(cache, "db") == ["a"])
        _ = try cache.remove(pod("b", at: 4))
        #expect(names(cache, "web").isEmpty)
    }

    @Test("moves an object between many values, which may repeat, as a new index would list it")
    func manyValues() throws {
        var random = SeededRandom(seed: Seeds.one(1))
        var cache = ObjectCache()
        let letters = ObjectIndex("letters", reading: .labels) { Self.app.values($0)[0].map(String.init) }
        cache.add(letters)
        var labels: [String: String] = [:]
        for revision in UInt64(1)...1000 {
            let name = "\(Int.random(in: 0..<3, using: &random))"
            let count = Int.random(in: 0..<6, using: &random)
            let label = (0..<count).map { _ in "\(Int.random(in: 0..<4, using: &random))" }.joined()
            let change = try cache.put(pod(name, at: revision, label: label))
            let both = (labels.updateValue(label, forKey: name) ?? "") + label
            #expect(change.map { Set(cache.values(of: $0, inIndexAt: 0)) } == Set(both.map(String.init)))
            for letter in "0123" {
                let found = Set(cache.objects(letters, "\(letter)").map(\.knownTree.objectMeta.name))
                #expect(found == Set(labels.filter { $0.value.contains(letter) }.keys))
            }
        }
    }

    private struct Label: ObjectDigest {
        let text: String
        init(_ object: Message, _ stored: StoredObject) { text = object.objectMeta.labels["app"] ?? "" }
    }

    @Test("has the digests and index values of each object as it is now, whenever it was first read")
    func digests() throws {
        var random = SeededRandom(seed: Seeds.one(1))
        var cache = ObjectCache()
        let index = ObjectIndex("app", reading: .labels, values: Self.app.values)
        cache.add(index)
        var labels: [String: String] = [:]
        for revision in UInt64(1)...1000 {
            let name = "\(Int.random(in: 0..<12, using: &random))"
            let label = "\(Int.random(in: 0..<4, using: &random))"
            let object = pod(name, at: revision, label: label)
            if revision == 5 { cache.add(Label.self) }
            switch revision < 5 ? 3 : Int.random(in: 0..<6, using: &random) {
            case 0:
                let found = cache.digests(Label.self, index, label).map(\.text)
                #expect(found == labels.values.filter { $0 == label })
            case 1:
                let found = cache.digest(Label.self, ObjectKey(namespace: "default", name: name))?.text
                #expect(found == labels[name])
            case 2:
                let values = try cache.remove(object).map { cache.values(of: $0, inIndexAt: 0) }
                let expected = labels.removeValue(forKey: name).map { _ in [label] }
                #expect(values == expected)
            default:
                let values = try cache.put(object).map { Set(cache.values(of: $0, inIndexAt: 0)) }
                let expected: Set = [labels.updateValue(label, forKey: name) ?? label, label]
                #expect(values == expected)
            }
        }
    }

    @Test("drops managed fields, of trees and of bytes")
    func managedFields() throws {
        var managed = CoreV1.Pod {
            ($0.metadata.name, $0.metadata.finalizers) = ("a", ["example.com/f"])
            $0.spec.nodeName = "n1"
        }
        let plain = managed
        managed.metadata.managedFields = [MetaV1.ManagedFieldsEntry { $0.manager = "kubectl" }]
        for object in [StoredObject(managed.tree), StoredObject(managed.tree).packed] {
            var cache = ObjectCache()
            var tree = try cache.put(object)?.new
            tree?.objectMeta.resourceVersion = ""
            #expect(tree == plain.tree)
        }
        #expect(try ObjectCodec.withoutManagedFields(ObjectCodec.bytes(managed.tree)) == ObjectCodec.bytes(plain.tree))
    }

    @Test("keeps few objects in decoded form: those that changed last")
    func recent() {
        var recent = RecentObjects()
        var kept: Set<Int32> = []
        let size = RecentObjects.bytesMax / 16
        for slot in Int32(0)..<100 {
            kept.insert(slot)
            kept.subtract(recent.record(slot, bytes: size))
            #expect(kept.contains(slot) && kept.count <= 18)
        }
        #expect(recent.record(99, bytes: size).isDisjoint(with: [99]))
    }
}
