import Kubernetes
import SeededRandomness
import Testing

@testable import Wire

/// Writes skip what they do not change. Each test compares that with the same work on whole values.
@Suite("The unchanged parts of an object")
struct UnchangedPartsTests {
    /// A stored object, and a valid body that differs from it in a few places.
    private struct Write {
        let old: Message
        let new: Message
        let written: ValueMap
    }

    private static let deployment = #"""
        {"metadata":{"name":"a","labels":{"a":"1","b":"2"},"finalizers":["x","y"]},"spec":{"replicas":2,"template":{
        "spec":{"volumes":[{"name":"v","emptyDir":{}},{"name":"w","secret":{"secretName":"s"}}],"containers":[
        {"name":"c","args":["a","b"],"resources":{"limits":{"cpu":"1"}},"env":[{"name":"B","value":"1"},{"name":"A"}]},
        {"name":"d","ports":[{"containerPort":8080},{"containerPort":90,"protocol":"UDP"}]}]}}}}
        """#
    private static let widget = #"""
        {"metadata":{"name":"a"},"data":[1],"spec":{"a":{"b":"<\"é","c":[{"d":true},null,0.5]},"e":2},"status":{"f":"g"}}
        """#

    private func read(_ json: some Sequence<UInt8>, as type: MessageType) throws -> Message {
        try ObjectCodec.decode(Array(json), .json, default: type).object
    }

    private func stored(_ object: Message) throws -> Message {
        try ObjectCodec.message(ObjectCodec.bytes(object), as: object.type)
    }

    private func members(_ object: Message) throws -> ValueMap {
        try #require(try Value(json: ObjectCodec.encode(object, .json)).asMap)
    }

    private func writes(seed: UInt64) throws -> [Write] {
        var objects = Schema.resourceTypes.filter(\.hasObjectMeta).enumerated().map { index, type in
            var random = RandomObject(seed: seed << 32 | UInt64(index))
            return random.object(type)
        }
        objects += repeatElement(try read(Self.deployment.utf8, as: AppsV1.Deployment.messageType), count: 80)
        objects += repeatElement(try read(Self.widget.utf8, as: CustomObjectTests.widget), count: 40)
        var edits = RandomEdits(seed: seed)
        var writes: [Write] = []
        for var object in objects {
            object.managedFields = nil
            let original = try members(object)
            let written = edits.edited(original)
            guard let old = try? read(Value.map(edits.edited(original)).json, as: object.type),
                let new = try? read(Value.map(written).json, as: object.type),
                AppliedFieldError.all(in: written, as: object.type).isEmpty
            else { continue }
            writes.append(Write(old: try stored(old), new: new, written: written))
        }
        try #require(writes.count > objects.count / 2)
        return writes
    }

    @Test("are shared without a change to the value or to its changed paths")
    func sharing() throws {
        for write in try writes(seed: Seeds.one(1)) {
            var shared = write.new
            shared.shareUnchangedParts(with: write.old)
            #expect(ObjectCodec.bytes(shared) == ObjectCodec.bytes(write.new))
            #expect(FieldChanges(from: write.old, to: shared) == FieldChanges(from: write.old, to: write.new))
            let changed = ChangedPaths(from: write.old, to: shared)
            #expect((changed.fields.count == 0) == (ObjectCodec.bytes(write.old) == ObjectCodec.bytes(write.new)))
            for field in shared.type.fields {
                let isSame = write.old[field.number] == write.new[field.number]
                #expect(changed.fields.contains(field.number) != isSame)
                #expect(changed.contains(field: field.number) != isSame)
                #expect(!isSame || shared[field.number]?.asMessage?.isEncoded != false)
            }
        }
    }

    @Test("of a custom object stay bytes, unless only an equivalent text replaces them")
    func customContent() throws {
        let type = CustomObjectTests.widget
        let old = try stored(read(Self.widget.utf8, as: type))
        for (text, isShared) in [("\u{e9}", true), ("e\u{301}", false)] {
            var new = try read(Self.widget.replacing("é", with: text).utf8, as: type)
            new.content["status"] = nil
            let bytes = ObjectCodec.bytes(new)
            new.shareUnchangedParts(with: old)
            #expect(ObjectCodec.bytes(new) == bytes)
            #expect((new.content["spec"]?.asMap?.stored != nil) == isShared)
        }
    }

    @Test(
        "of a custom object give a path the values of the parsed object, however often it is followed",
        arguments: [".spec.a.b", ".spec.e", ".spec.a.c[0].d", ".spec.a.c[*]", ".spec.none", ".status.f", ".spec..d"])
    func paths(text: String) throws {
        let parsed = try read(Self.widget.utf8, as: CustomObjectTests.widget)
        let (path, lazy) = (try JSONPath(text), try stored(parsed))
        try #require(lazy.content["spec"]?.asMap?.stored != nil)
        let expected = try path.values(in: .map(parsed.content))
        #expect(expected.isEmpty == (text == ".spec.none"))
        for _ in 0..<6 { #expect(try path.values(in: .map(lazy.content)) == expected) }
    }

    @Test("of a body in protobuf stay bytes")
    func protobufBody() throws {
        for write in try writes(seed: Seeds.one(6)) where !write.new.type.isCustom {
            let body = try ObjectCodec.decode(ObjectCodec.encode(write.old, .protobuf), .protobuf).object
            #expect(body == write.old && body["spec"]?.asMessage?.isEncoded != false)
        }
    }

    @Test("of a custom object are checked when it is read", arguments: [#"{"a":{"b":1e999}}"#, #"{"a":{"b":[}}"#])
    func damagedContent(json: String) {
        let bytes = [0x12, UInt8(json.utf8.count)] + Array(json.utf8)
        #expect(throws: ProtobufError.self) { try ObjectCodec.message(bytes, as: CustomObjectTests.widget) }
    }

    @Test("are skipped by an apply, whose result is that of merging every field")
    func merging() throws {
        for write in try writes(seed: Seeds.one(2)) {
            let type = write.old.type
            if let parsed = MembersReader(isParsed: true).message(write.written, as: type) {
                #expect(parsed == write.new)
            }
            let merged = Merging.merge(write.new, written: write.written, into: write.old)
            guard !type.isCustom else {
                let content = Value.map(write.new.content)
                #expect(.map(merged.object.content) == merge(content, content, .map(write.old.content), .free))
                continue
            }
            let expected = merge(.message(write.new), .map(write.written), .message(write.old), .message(type))
            #expect(.message(merged.object) == expected)
            #expect(merged.rewritten == WrittenValues.fields(of: write.written, changing: write.old))
        }
    }

    private func merge(_ new: Value?, _ written: Value, _ old: Value?, _ schema: MergeSchema) -> Value? {
        switch (schema.resolved(old, written), written, old) {
        case (.whole, _, _): return new
        case (_, .null, _): return old
        case (.set, _, _): return merge(new, written, old, .list(keys: [], .whole))
        case (.message(let type), .map(let written), .message(var old)?):
            for entry in written.entries {
                guard let path = type.path(to: entry.key) else { continue }
                let value = merge(new?.asMessage?.value(path), entry.value, old.value(path), path.field.mergeSchema)
                old.setValue(path, value)
            }
            return .message(old)
        case (.map(let members), .map(let written), .map(var old)?):
            for entry in written.entries {
                old[entry.key] = merge(
                    new?.asMap?[entry.key], entry.value, old[entry.key], members.schema(of: entry.key))
            }
            return .map(old)
        case (.list(let keys, let element), .list(let written), .list(let old)?):
            let new = new?.asList ?? []
            var items = ItemMerge(old: old.map { $0.step(keys, element) }, new: new.map { $0.step(keys, element) })
            return .list(
                items.order().compactMap { pair in
                    let item = pair.old.map { old[$0] }
                    return pair.new.flatMap { merge(new[$0], written[$0], item, element.schema) } ?? item
                })
        default: return new
        }
    }

    @Test("keep their owners, whose fields are not decoded", arguments: ["creator", "other"])
    func owners(name: String) throws {
        let creator = FieldManager("creator", .update, apiVersion: "v1")
        let updater = FieldManager(name, .update, apiVersion: "v1")
        for write in try writes(seed: Seeds.one(3)) {
            var managed = ManagedFields(
                creationOf: write.old, by: creator, at: Timestamp(seconds: 1), ignoring: FieldSet())
            let changes = FieldChanges(from: write.old, to: write.new)
            var kept = managed.owners.first?.fields ?? FieldSet()
            #expect(managed.entries.allSatisfy { $0.owned(of: changes.changed) == kept.intersection(changes.changed) })
            kept.subtract(changes.changed.union(changes.removed))
            var gained = changes.changed
            gained.subtract(ManagedFields.unowned)
            let expected = updater == creator ? [kept.union(gained)] : [kept, gained]
            managed.record(updateBy: updater, at: Timestamp(seconds: 2)) { _ in changes }
            #expect(managed.owners.map(\.fields) == expected.filter { !$0.isEmpty })
            #expect(managed.entries.contains { $0.time?.seconds == 2 } == !gained.isEmpty)
        }
    }

    @Test("of the metadata stay bytes when managed fields and resourceVersion change")
    func splicing() throws {
        let manager = FieldManager("a", .update, apiVersion: "v1")
        for write in try writes(seed: Seeds.one(5)) {
            var tree = write.new
            tree.setResourceVersion(7)
            var spliced = try stored(tree)
            // Metadata without other fields has no bytes to keep.
            let isBare = write.new["metadata"]?.asMessage?.isEmpty != false
            for source in [write.new, write.old, Message(tree.type)] {
                let managed = ManagedFields(
                    creationOf: source, by: manager, at: Timestamp(seconds: 1), ignoring: FieldSet())
                managed.write(into: &tree)
                managed.write(into: &spliced)
                #expect(ObjectCodec.bytes(spliced) == ObjectCodec.bytes(tree))
                tree.removeResourceVersion()
                spliced.removeResourceVersion()
                #expect(spliced == tree && spliced.resourceVersion.isEmpty)
                #expect(
                    isBare || spliced["metadata"]?.asMessage?.isEncoded == true,
                    "\(String(decoding: ObjectCodec.encode(tree, .json), as: UTF8.self))")
            }
        }
    }

    @Test("are the whole object if a configuration is applied again")
    func repeatedApply() throws {
        let json = Array(Self.deployment.utf8)
        let written = try #require(try Value(json: json).asMap)
        let configuration = try AppliedConfiguration(json: json, written, as: AppsV1.Deployment.messageType)
        func applied(to current: Message?, at seconds: Int64) throws -> Message {
            var managed = try current.map { try ManagedFields(of: $0, isStored: true) } ?? ManagedFields()
            var object = try configuration.apply(
                to: current, &managed, by: FieldManager("a", .apply, apiVersion: "apps/v1"), ignoring: FieldSet(),
                force: false, at: Timestamp(seconds: seconds), convert: { object, _ in object })
            managed.write(into: &object)
            return object
        }
        let first = try stored(applied(to: nil, at: 1))
        let second = try applied(to: first, at: 2)
        #expect(second == first)
        #expect(second["spec"]?.asMessage?.isEncoded == true)
    }

    @Test("are found by searches and comparisons that read a word at a time")
    func words() {
        var random = SeededRandom(seed: Seeds.one(4))
        func text(upTo count: Int) -> String {
            (0..<Int.random(in: 1...count, using: &random)).map { _ in random.next() % 6 == 0 ? "c" : "b" }.joined()
        }
        for _ in 0..<1000 {
            let long = text(upTo: 30)
            let short = text(upTo: 12)
            #expect(Array(long.utf8).contains(text: short) == long.contains(short))
            #expect(long.precedes(short) == (long < short))
            let keys = (0..<6).map { _ in text(upTo: 12) + ["", "\0", "ж"][Int(random.next() % 3)] }
            #expect(ValueMap(keys.map { (key: $0, value: Value.null) }).entries.map(\.key) == Set(keys).sorted())
        }
    }
}
