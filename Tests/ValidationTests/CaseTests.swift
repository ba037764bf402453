import APIErrors
import CaseFiles
import Kubernetes
import Testing
import Wire

@testable import Validation

@Suite("Rules") struct CaseTests {
    private static let context = ValidationContext(now: Timestamp(seconds: 1_714_979_289), uid: "u")

    @Test("fill in defaults", arguments: try Case.load("defaults"))
    func defaults(_ example: Case) throws {
        var object = try Self.object(example.script.map(\.text))
        ObjectRules.applyDefaults(to: &object)
        let expected = try Value(yaml: example.expected.joined(separator: "\n"))
        let answer = try Value(json: ObjectCodec.encode(object, .json))
        #expect(answer.jsonText == expected.jsonText)
        let once = object
        ObjectRules.applyDefaults(to: &object)
        #expect(object == once, "defaults are given once")
    }

    @Test("fill in every default that OpenAPI names")
    func documentedDefaults() {
        let nothing: [Value] = [.string(""), .int(0)]
        for type in Schema.messageTypes {
            var message = Message(type)
            ObjectRules.applyDefaults(to: &message)
            for field in type.fields {
                guard let value = field.defaultValue, !nothing.contains(value) else { continue }
                #expect(message[field.number] == value, "\(type.name).\(field.name)")
            }
        }
    }

    /// An object that is created, or two with a line between them, of which the second replaces the first. What is
    /// expected is the spec that is stored. The first line may switch features: `features EnvFiles=false`.
    @Test("prepare objects for the store", arguments: try Case.load("preparation"))
    func preparation(_ example: Case) throws {
        var (lines, context) = (example.script.map(\.text), Self.context)
        if lines[0].hasPrefix("features ") {
            for change in lines.removeFirst().split(separator: " ").dropFirst() {
                let halves = change.split(separator: "=")
                context.optionalAPIs.features[String(halves[0])] = halves[1] == "true"
            }
            context.disabledFields = DisabledFields(context.optionalAPIs.features)
        }
        let parts = lines.split { $0.hasPrefix("---") }.map(Array.init)
        var object = try Self.object(parts[parts.count - 1])
        if parts.count == 1 {
            ObjectRules.prepareForCreate(&object, context)
        } else {
            ObjectRules.prepareForUpdate(&object, old: try Self.object(parts[0]), context)
        }
        let stored = try Value(json: ObjectCodec.encode(object, .json))["spec"]?.jsonText
        let expected = try Value(yaml: example.expected.joined(separator: "\n")).jsonText
        #expect(stored == expected)
    }

    private static let files = [
        "creates", "updates", "pods", "services", "workloads", "storage", "nodes", "networking", "admission",
    ]

    /// An object that is created, or two with a line between them, of which the second replaces the first.
    @Test("refuse what is wrong", arguments: try files.flatMap { try Case.load($0) })
    func answers(_ example: Case) throws {
        let lines = example.script.map(\.text)
        if let split = lines.firstIndex(where: { $0.hasPrefix("---") }) {
            let subresource = lines[split].split(separator: " ").dropFirst().first.map(String.init)
            let old = try Self.object(Array(lines[..<split]))
            let new = try Self.object(Array(lines[(split + 1)...]))
            let answers = Self.update(new, old, subresource)
            #expect(answers == example.expected)
        } else {
            let answers = Self.create(try Self.object(lines))
            #expect(answers == example.expected)
        }
    }

    private static func create(_ object: Message) -> [String] {
        var object = object
        ObjectRules.applyDefaults(to: &object)
        ObjectRules.prepareForCreate(&object, context)
        return ObjectRules.validate(object, old: nil, context).flatMap { error in
            error.description.split(separator: "\n").map(String.init)
        }
    }

    private static func update(_ new: Message, _ old: Message, _ subresource: String?) -> [String] {
        var (new, old) = (new, old)
        ObjectRules.applyDefaults(to: &old)
        ObjectRules.applyDefaults(to: &new)
        new.modify("metadata") { (metadata: inout MetaV1.ObjectMeta) in
            metadata.resourceVersion = "1"
        }
        ObjectRules.prepareForUpdate(&new, old: old, subresource: subresource, context)
        let errors = ObjectRules.validate(new, old: old, subresource: subresource, context)
        if errors.isEmpty { return ["generation \(ObjectRules.metadata(of: new).generation)"] }
        return errors.map { String($0.description.split(separator: "\n")[0]) }
    }

    private static func object(_ lines: [String]) throws -> Message {
        try ObjectCodec.decode(Array(lines.joined(separator: "\n").utf8), .yaml).object
    }
}
