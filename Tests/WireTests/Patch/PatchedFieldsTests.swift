import Kubernetes
import SeededRandomness
import Testing

@testable import Wire

/// Patches are applied to the fields of an object. The result is that of a patch of its JSON.
@Suite("A patch of an object")
struct PatchedFieldsTests {
    private static let pod = #"""
        {"apiVersion":"v1","kind":"Pod","metadata":{"name":"a","uid":"u","labels":{"x":"1"},"managedFields":[{"manager":"m",
        "operation":"Update","apiVersion":"v1","fieldsType":"FieldsV1","fieldsV1":{"f:metadata":{}}}]},
        "spec":{"containers":[{"name":"c","image":"i"}],"nodeSelector":{"a":"b"},"securityContext":{}},
        "status":{"phase":"Running","conditions":[{"type":"Ready","status":"True"},{"type":"Initialized","status":"True"}]}}
        """#

    @Test(
        "changes what it names",
        arguments: [
            (.merge, #"{"metadata":{"labels":{"y":"2"}}}"#, "metadata.labels.y"),
            (.merge, #"{"metadata":{"labels":null},"status":{"phase":null}}"#, "status.phase"),
            (.merge, #"{"spec":{"nodeSelector":{"a":null}}}"#, "spec"),
            (.merge, #"{"apiVersion":"v1","kind":"Pod","spec":{"priority":1,"affinity":{"nodeAffinity":{}}}}"#, "spec"),
            (
                .strategic,
                #"{"status":{"$setElementOrder/conditions":[{"type":"Initialized"},{"type":"Ready"}],"#
                    + #""conditions":[{"type":"Ready","status":"False"}]}}"#, "status.conditions"
            ),
            (.strategic, #"{"status":{"conditions":[{"$patch":"delete","type":"Ready"}]}}"#, "status.conditions"),
            (.strategic, #"{"spec":{"$patch":"replace","containers":[{"name":"d"}]}}"#, "spec"),
            (.strategic, #"{"spec":{"$retainKeys":["containers"],"containers":[{"name":"c","image":"j"}]}}"#, "spec"),
            (.json, #"[{"op":"add","path":"/metadata/labels/y","value":"2"}]"#, "metadata.labels.y"),
            (
                .json,
                #"[{"op":"test","path":"/status/phase","value":"Running"},{"op":"remove","path":"/spec/nodeSelector"}]"#,
                "spec"
            ),
            (.json, #"[{"op":"copy","from":"/spec/nodeSelector","path":"/metadata/annotations"}]"#, "metadata"),
        ] as [(ObjectPatch.Kind, String, String)])
    func part(kind: ObjectPatch.Kind, text: String, changed: String) throws {
        let listed = try ObjectCodec.decode(Array(Self.pod.utf8), .json).object
        let kept = try ObjectCodec.message(ObjectCodec.bytes(listed), as: listed.type)
        var issues: [String] = []
        let patch = try ObjectPatch(kind, Array(text.utf8), issues: &issues)
        let expected = try whole(patch, listed)
        #expect(json(expected) != json(listed), "\(changed) is changed")
        for object in [listed, kept] {
            #expect(patch.applyToFields(of: object, "v1").map(json) == json(expected))
        }
    }

    @Test("leaves what it does not reach in its bytes")
    func untouched() throws {
        let revision = #"{"apiVersion":"apps/v1","kind":"ControllerRevision","data":{"b":1.0,"a":2},"revision":1}"#
        let patch = ObjectPatch.merge(MergePatch(ValueMap([("metadata", .map(ValueMap([("name", .string("b"))])))])))
        for (text, field) in [(Self.pod, "spec"), (revision, "data")] {
            let listed = try ObjectCodec.decode(Array(text.utf8), .json).object
            let patched = try patch.apply(to: ObjectCodec.message(ObjectCodec.bytes(listed), as: listed.type)).object
            #expect(patched[field] == listed[field] && patched[field]?.asMessage?.isEncoded != false)
        }
    }

    @Test("has the same result on fields and on JSON, for any kind", arguments: Seeds.of(0..<2))
    func any(seed: UInt64) throws {
        var (direct, valid) = (0, 0)
        for (index, type) in (RandomObjectTests.kinds + [CustomObjectTests.widget]).enumerated() {
            var random = RandomObject(seed: seed << 32 | UInt64(index))
            var other = RandomObject(seed: ~(seed << 32 | UInt64(index)))
            let object = try ObjectCodec.message(ObjectCodec.bytes(random.object(type)), as: type)
            let (own, foreign) = (try freeForm(object), try freeForm(other.object(type)))
            for patch in try patches(own, foreign, &random.random) where !type.isCustom || !patch.isStrategic {
                let expected = try? patch.applyToJSON(of: object, type.clientAPIVersion)
                if expected?.issues == [] { valid += 1 }
                guard let patched = patch.applyToFields(of: object, type.clientAPIVersion) else { continue }
                direct += 1
                let place: Comment = "seed \(seed), \(type.name): \(patch)"
                try #require(expected?.issues == [], place)
                try #require(try freeForm(patched) == expected.map { try freeForm($0.object) }, place)
            }
        }
        #expect(valid > 1000 && direct > valid * 3 / 4, "\(direct) of \(valid) patches need no JSON")
    }

    /// Patches of all sorts, from parts of an object's JSON and of another's.
    private func patches(_ own: Value, _ foreign: Value, _ random: inout SeededRandom) throws -> [ObjectPatch] {
        var patches: [ObjectPatch] = []
        for source in [own, foreign, foreign] {
            let document = try #require(varied(source, &random).asMap)
            patches += [.merge(MergePatch(document)), .strategic(StrategicMergePatch(document))]
        }
        for _ in 0..<12 {
            let operations = (0..<Int.random(in: 1...2, using: &random)).map { _ in
                let (here, there) = (
                    place(in: own, &random), place(in: Bool.random(using: &random) ? own : foreign, &random)
                )
                let name = ["add", "remove", "replace", "move", "copy", "test"].randomElement(using: &random) ?? ""
                return Value.map(
                    ValueMap([
                        ("op", .string(name)), ("from", .string(here.path)), ("path", .string(there.path)),
                        ("value", there.value),
                    ]))
            }
            var issues: [String] = []
            patches.append(try ObjectPatch(.json, Value.list(operations).json, issues: &issues))
        }
        return patches
    }

    /// A value in which some members are missing, null, of another sort, or directives.
    private func varied(_ value: Value, _ random: inout SeededRandom) -> Value {
        if case .list(let list) = value { return .list(list.map { varied($0, &random) }) }
        guard case .map(let members) = value else { return value }
        var map = ValueMap()
        for entry in members.entries {
            switch Int.random(in: 0..<60, using: &random) {
            case 0..<10: continue
            case 10..<14: map[entry.key] = .null
            case 14: map[entry.key] = .map(ValueMap([("a", .double(1))]))
            case 15: map["$patch"] = .string(Bool.random(using: &random) ? "replace" : "delete")
            case 16: map["$setElementOrder/\(entry.key)"] = .list((entry.value.asList ?? []).reversed())
            case 17: map["$deleteFromPrimitiveList/\(entry.key)"] = entry.value
            default: map[entry.key] = varied(entry.value, &random)
            }
        }
        return .map(map)
    }

    /// A JSON pointer into a value, and what is there.
    private func place(in value: Value, _ random: inout SeededRandom) -> (path: String, value: Value) {
        let members =
            value.asMap?.entries.map { ($0.key, $0.value) } ?? value.asList?.enumerated().map { ("\($0)", $1) }
        guard let (name, inner) = members?.randomElement(using: &random) else { return ("", value) }
        let rest = Int.random(in: 0..<4, using: &random) == 0 ? ("", inner) : place(in: inner, &random)
        return ("/\(name.replacing("~", with: "~0"))\(rest.0)", rest.1)
    }

    private func freeForm(_ object: Message) throws -> Value { try Value(json: ObjectCodec.encode(object, .json)) }

    @Test("is refused with the whole object in the message")
    func refused() throws {
        let object = try ObjectCodec.decode(Array(Self.pod.utf8), .json).object
        var issues: [String] = []
        let patch = try ObjectPatch(.merge, Array(#"{"spec":{"containers":"x"}}"#.utf8), issues: &issues)
        let error = #expect(throws: PatchError.self) { try patch.apply(to: object) }
        guard case .unreadable(let shown, let reason)? = error else { return #expect(Bool(false), "\(error as Any)") }
        #expect(shown.contains(#""managedFields":[{"#) && shown.contains(#""phase":"Running""#))
        #expect(reason.contains("PodSpec.spec.containers"), "\(reason)")
        let unknown = try ObjectPatch(.merge, Array(#"{"status":{"phase":"x"}}"#.utf8), issues: &issues)
        #expect(try unknown.apply(to: object).shown.contains(#""managedFields":[{"#))
    }

    /// Applies a patch to all of an object's JSON.
    private func whole(_ patch: ObjectPatch, _ object: Message) throws -> Message {
        let original = try Value(json: ObjectCodec.encode(object, .json))
        let patched =
            switch patch {
            case .json(let patch): try patch.apply(to: original)
            case .merge(let patch): patch.apply(to: original)
            case .strategic(let patch): try patch.apply(to: original, object.type)
            }
        return try ObjectCodec.decode(patched.json, .json).object
    }

    private func json(_ object: Message) -> String {
        String(decoding: ObjectCodec.encode(object, .json), as: UTF8.self)
    }
}

extension ObjectPatch {
    fileprivate var isStrategic: Bool { if case .strategic = self { true } else { false } }
}
