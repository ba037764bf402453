import APIErrors
import Kubernetes
import Testing
import Wire

@testable import Validation

@Suite("Unchanged values of custom objects")
struct UnchangedValueTests {
    private let schema: StructuralSchema

    init() throws {
        let yaml = """
            type: object
            properties:
              status: {type: object, properties: {count: {type: integer}}}
              spec:
                type: object
                x-kubernetes-validations: [{rule: "!has(self.turn) || self.turn != oldSelf.turn"}]
                properties:
                  turn: {type: integer}
                  note: {type: string}
                  parts:
                    type: array
                    x-kubernetes-list-type: set
                    items: {type: integer, maximum: 500, x-kubernetes-validations: [{rule: "1000 / self > 0"}]}
            """
        schema = try StructuralSchema(json: Value(yaml: Array(yaml.utf8)).json)
    }

    /// Returns the errors of a write, and the steps that it took.
    private func write(_ spec: String, over old: String?) throws -> (errors: [String], steps: Int, warnings: [String]) {
        func object(_ spec: String, count: Int64) throws -> CustomObject {
            let status = Value.map(ValueMap([("count", .int(count))]))
            let content = ValueMap([("spec", try Value(yaml: Array(spec.utf8))), ("status", status)])
            return CustomObject(apiVersion: "a.b/v1", kind: "Kite", metadata: MetaV1.ObjectMeta(), content: content)
        }
        let new = try object(spec, count: 2)
        let stored = try old.map { try object($0, count: 1) }
        var errors = ErrorCollector(ValidationContext(now: Timestamp(seconds: 0)))
        var steps = 0
        Budget.counting(steps: &steps) {
            CustomObjectRules.check(new, old: stored, schema, subresource: spec == old ? "status" : nil, &errors)
        }
        return (errors.all.map(\.description), steps, errors.ratcheted.map(\.description))
    }

    @Test("cost nothing once they have passed", arguments: ["a", "b"])
    func cost(note: String) throws {
        let old = "{note: a, parts: \(Array(1...200))}"
        // Another test can displace one record.
        let steps = try (0..<2).map { _ in
            #expect(try write(old, over: nil).steps > 2000)
            return try write("{note: \(note), parts: \(Array(1...200))}", over: old).steps
        }
        #expect(steps.contains { $0 < 200 })
    }

    @Test("get a warning for each ratcheted rule, in every write")
    func warnings() throws {
        for note in ["a", "b", "b", "a"] {
            let written = try write("{note: \(note), parts: [2000]}", over: "{note: a, parts: [2000]}")
            #expect(written.errors == [])
            #expect(written.warnings == ["spec.parts[0]: Invalid value: 2000: failed rule: 1000 / self > 0"])
        }
    }

    @Test("are ratcheted, except for transition rules and rules that fail to evaluate")
    func ratcheting() throws {
        #expect(try write("{turn: 1}", over: nil).errors == [])
        for _ in 0..<3 {
            #expect(try write("{turn: 1}", over: "{turn: 1}").errors.count == 1)
            #expect(try write("{turn: 1}", over: "{turn: 2}").errors == [])
            #expect(try write("{parts: [0]}", over: "{parts: [0]}").errors.first?.contains("by zero") == true)
            #expect(try write("{parts: [2000, 1, 1]}", over: "{parts: [2000, 1, 1]}").errors == [])
            #expect(try write("{parts: [2000, 1, 1]}", over: "{parts: [1]}").errors.count == 3)
        }
    }
}
