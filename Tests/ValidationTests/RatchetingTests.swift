import APIErrors
import Kubernetes
import Testing
import Wire

@testable import Validation

@Suite("An update that leaves an invalid value unchanged")
struct RatchetingTests {
    /// A schema has `BROKEN` in the place of a constraint that the object violates.
    @Test(
        "is accepted only where Kubernetes can compare the value",
        arguments: [
            ("BROKEN, properties: {a: {type: integer}}", "a: 1", false),
            ("properties: {spec: {type: object, BROKEN, properties: {a: {type: integer}}}}", "spec: {a: 1}", true),
            ("properties: {spec: {type: object, BROKEN, additionalProperties: {type: integer}}}", "spec: {a: 1}", true),
            ("properties: {spec: {type: object, BROKEN, OPEN}}", "spec: {a: 1}", false),
            (
                "properties: {spec: {type: object, BROKEN, properties: {a: {type: object, OPEN}}}}",
                "spec: {a: {b: 1}}", false
            ),
            (
                "properties: {spec: {type: object, OPEN, properties: {a: {type: object, BROKEN}}}}",
                "spec: {a: {}, b: 1}", true
            ),
            ("properties: {l: {type: array, items: {type: object, BROKEN, OPEN}}}", "l: [{a: 1}]", true),
            ("properties: {l: {type: array, KEYED, items: {type: object, BROKEN, ITEM}}}", "l: [{k: 1}, {k: 2}]", true),
            ("properties: {l: {type: array, KEYED, items: {type: object, BROKEN, ITEM}}}", "l: [{v: 1}]", false),
            (
                "properties: {l: {type: array, KEYED, items: {type: object, BROKEN, ITEM}}}",
                "l: [{k: 1}, {k: 1, v: 1}]", false
            ),
        ], ["minProperties: 9", "x-kubernetes-validations: [{rule: 'false'}]"])
    func verdict(example: (schema: String, content: String, isAccepted: Bool), constraint: String) throws {
        let parts: [(String, String)] = [
            ("BROKEN", constraint), ("OPEN", "x-kubernetes-preserve-unknown-fields: true"),
            ("KEYED", "x-kubernetes-list-type: map, x-kubernetes-list-map-keys: [k]"),
            ("ITEM", "properties: {k: {type: integer}, v: {type: integer}}"),
        ]
        let yaml: String = parts.reduce("{type: object, \(example.schema)}") { $0.replacing($1.0, with: $1.1) }
        let schema = try StructuralSchema(json: Value(yaml: Array(yaml.utf8)).json)
        let content: Value = try Value(yaml: Array(example.content.utf8))
        let object = CustomObject(
            apiVersion: "a.b/v1", kind: "Kite", metadata: MetaV1.ObjectMeta(), content: content.asMap ?? ValueMap())
        for (old, isAccepted) in [(nil, false), (object, example.isAccepted)] as [(CustomObject?, Bool)] {
            var errors = ErrorCollector(ValidationContext(now: Timestamp(seconds: 0)))
            CustomObjectRules.check(object, old: old, schema, &errors)
            #expect(errors.all.isEmpty == isAccepted)
        }
    }
}
