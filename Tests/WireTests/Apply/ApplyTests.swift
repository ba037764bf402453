import CaseFiles
import Kubernetes
import SeededRandomness
import Testing
import Wire

@Suite("Server-side apply")
struct ApplyTests {
    @Test("Applied configurations and updates", arguments: try Case.load("apply"))
    func examples(_ example: Case) throws {
        var object = OwnedObject(try type(try #require(example.given.first)))
        var told: [String] = []
        for line in example.given.dropFirst() {
            let words = line.split(separator: " ", maxSplits: 2).map(String.init)
            try #require(words.count == 3, "a line is a manager, a verb and an object: \(line)")
            let body = Array(words[2].utf8)
            do {
                switch words[1] {
                case "applies": try object.apply(body, by: words[0])
                case "forces": try object.apply(body, by: words[0], force: true)
                case "updates": try object.update(body, by: words[0])
                default: Issue.record("no such verb: \(line)")
                }
            } catch let conflicts as ApplyConflicts {
                told += conflicts.all.map { "\(words[0]) conflicts with \($0.manager.name): \($0.field)" }
            } catch AppliedConfiguration.Failure.invalid(let errors) {
                let message = AppliedFieldError.message(errors).replacing("\n", with: "\\n")
                told.append("\(words[0]) fails: \(message)")
            }
        }
        let expected = try #require(example.expected.first { $0.hasPrefix("{") })
        #expect(object.tree == (try object.read(Array(expected.utf8))))
        told += object.owners
        #expect(told == example.expected.filter { !$0.hasPrefix("{") })
    }

    /// `apps.v1.Deployment`, or `custom` and a schema.
    private func type(_ line: String) throws -> MessageType {
        guard line.hasPrefix("custom ") else { return try #require(Schema.find("kubernetes.\(line)")) }
        let resource = Resource(
            name: "widgets", singular: "widget", shortNames: [], categories: [], isNamespaced: true, verbs: [],
            subresources: [])
        return MessageType(
            customKind: "Widget", group: "example.com", version: "v1", resource: resource,
            structure: try StructuralSchema(json: Array(line.dropFirst("custom ".count).utf8)))
    }

    @Test("fieldsV1 is read as it was written, and as Kubernetes writes it")
    func fieldsV1() throws {
        let json = #"{"f:a":{},"f:b":{".":{},"k:{\"name\":\"x\",\"port\":80}":{"f:c":{}},"v:\"s\"":{}}}"#
        let set = try FieldSet(json: Array(json.utf8))
        #expect(String(decoding: set.json, as: UTF8.self) == json)
        var paths: [String] = []
        set.forEachPath { paths.append($0) }
        #expect(paths == [".a", ".b", #".b[="s"]"#, #".b[name="x",port=80].c"#])
        let other = #"""
            {"f:b": {"v:\"s\"":{}, "k:{\"port\": 80, \"name\":\"x\"}":{"f:c":{}}, ".":{}}, "x:y": {}, "f:a":{}}
            """#
        #expect(try FieldSet(json: Array(other.utf8)) == set)
        for wrong in ["", "[]", #"{"a":{}}"#, #"{"f:a":1}"#, #"{"k:[]":{}}"#, #"{"i:x":{}}"#] {
            #expect(throws: JSONError.self) { try FieldSet(json: Array(wrong.utf8)) }
        }
    }

    /// The plain model: a value belongs to all who applied it last, and goes with the last of them.
    @Test("Random configurations give the owners of a plain model", arguments: Seeds.of(0..<60))
    func random(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        var object = OwnedObject(CoreV1.Pod.messageType)
        var values: [String: String] = [:]
        var owners: [String: Set<String>] = [:]
        for _ in 0..<40 {
            let (manager, force) = (["a", "b", "c"].randomElement(using: &random)!, Bool.random(using: &random))
            let configuration = RandomConfiguration(using: &random)
            let others = owners.filter { $0.key != manager }
            let taken = configuration.values.filter { field, value in
                values[field] != value && others.contains { $0.value.contains(field) }
            }
            do {
                try object.apply(configuration.json, by: manager, force: force)
                #expect(force || taken.isEmpty)
            } catch let conflicts as ApplyConflicts {
                #expect(!force && Set(conflicts.all.map(\.field)) == Set(taken.keys))
                continue
            }
            for other in others.keys { owners[other]?.subtract(taken.keys) }
            for field in owners[manager] ?? [] where configuration.values[field] == nil {
                if !others.contains(where: { $0.value.contains(field) }) { values[field] = nil }
            }
            owners[manager] = Set(configuration.values.keys)
            values.merge(configuration.values) { $1 }
            #expect(object.ownedFields == owners.filter { !$0.value.isEmpty })
            #expect(RandomConfiguration.values(of: object.tree) == values)
        }
    }

    @Test("The fields of a new object are those that differ between nothing and it")
    func newObjects() throws {
        let manager = FieldManager("m", .update, apiVersion: "v1")
        let now = Timestamp(seconds: 1)
        for (index, type) in Schema.resourceTypes.enumerated() where type.hasObjectMeta {
            for round in 0..<4 {
                var random = RandomObject(seed: UInt64(index * 10 + round))
                let object = random.object(type)
                var recorded = ManagedFields()
                recorded.record(updateBy: manager, at: now) { _ in FieldChanges(from: nil, to: object) }
                let made = ManagedFields(creationOf: object, by: manager, at: now, ignoring: FieldSet())
                #expect(made == recorded, "\(type.name), round \(round)")
            }
        }
    }

    @Test("New objects of the same shape have the same fields")
    func shapes() {
        let manager = FieldManager("m", .update, apiVersion: "v1")
        func fields(_ object: Message) -> ManagedFields {
            ManagedFields(creationOf: object, by: manager, at: Timestamp(seconds: 1), ignoring: FieldSet())
        }
        var counts = (same: 0, other: 0)
        for (index, type) in Schema.resourceTypes.enumerated() where type.hasObjectMeta {
            for round in 0..<3 {
                var random = RandomObject(seed: UInt64(index * 10 + round))
                let object = random.object(type)
                let (shape, expected) = (object.shape, fields(object))
                for case .message(let variant) in Self.variants(of: .message(object)) {
                    guard variant.shape == shape else {
                        counts.other += 1
                        continue
                    }
                    counts.same += 1
                    #expect(fields(variant) == expected, "\(type.name), round \(round)")
                }
            }
        }
        #expect(counts.same > 1000 && counts.other > 1000)
    }

    /// Returns the value with each single change.
    private static func variants(of value: Value) -> [Value] {
        switch value {
        case .string(let text): return [.string(text == "1" ? "0" : "1"), .string("0")]
        case .int(let number): return [.int(number == 7 ? 8 : 7)]
        case .list(let list):
            return [.list(Array(list.dropLast()))]
                + list.indices.flatMap { index in
                    variants(of: list[index]).map { .list(list[..<index] + [$0] + list[(index + 1)...]) }
                }
        case .map(let map):
            return map.entries.map { entry in
                var renamed = map
                (renamed[entry.key], renamed[entry.key + "x"]) = (nil, entry.value)
                return .map(renamed)
            }
        case .message(let message):
            return message.contents.flatMap { number, value in
                ([nil] + variants(of: value)).map { (new: Value?) -> Value in
                    var changed = message
                    changed[number] = new
                    return .message(changed)
                }
            }
        default: return []
        }
    }
}
