import CaseFiles
import Testing
import Wire

@testable import CEL

@Suite("An expression") struct ProgramTests {
    /// Lines of `expression` and its value or error. `x` is a dynamic variable, set by lines `x = YAML`.
    @Test("has a value", arguments: try Case.load("values"))
    func values(_ example: Case) throws {
        var variables: [String: CELValue] = ["x": .null]
        var answers: [String] = []
        for line in example.script.map(\.text) {
            if line.hasPrefix("x = ") {
                variables["x"] = try CELValue(Value(yaml: Array(line.dropFirst(4).utf8)))
            } else {
                answers.append(Self.answer(line, variables))
            }
        }
        #expect(answers == example.expected)
    }

    private static func answer(_ source: String, _ variables: [String: CELValue]) -> String {
        do {
            let program = try Program(source, in: Environment(variables: ["x": .dyn]))
            var cost = 0
            let value = try program.run(variables, cost: &cost)
            if let json = value.freeForm { return String(decoding: json.json, as: UTF8.self) }
            return value.type.plainName
        } catch let error as CompilationError {
            return String(error.description.split(separator: "\n")[0])
        } catch { return "\(error)" }
    }

    /// Expressions, and for each one its first error in a new rule. All of them compile, as a stored rule must.
    @Test("is checked more strictly in a new rule", arguments: try Case.load("new-rules"))
    func newRules(_ example: Case) throws {
        let user = CELType.object(ObjectType(source: .fields(["name": .string], name: "kubernetes.UserInfo")))
        let environment = Environment(variables: ["x": .dyn, "text": .string, "user": user])
        let answers: [String] = try example.script.map { line in
            let error: CompilationError? = try Program(line.text, in: environment).errorInNewRule
            return error.map { String($0.message.split(separator: "\n")[0]) } ?? "valid"
        }
        #expect(answers == example.expected)
    }

    @Test(
        "reads a field as Kubernetes does",
        arguments: [
            (#"{"type": "integer"}"#, "1", "1"),
            (#"{"type": "integer"}"#, "1.0", "invalid data, expected int, got float64"),
            (
                #"{"x-kubernetes-int-or-string": true}"#, "1.0",
                "invalid data, expected XIntOrString value to be either a string or integer"
            ),
            (#"{"type": "number"}"#, "1.5", "1.5"),
            (#"{"type": "string", "format": "byte"}"#, #""YWI=""#, "ab"),
            (
                #"{"type": "string", "format": "byte"}"#, #""YW+/""#,
                "Invalid byte formatted string YW+/: illegal base64 data at input byte 2"
            ),
        ])
    func fields(schema: String, json: String, expected: String) throws {
        let node: SchemaNode = try StructuralSchema(json: Array(schema.utf8)).root
        let value = try Value(json: Array(json.utf8))
        do throws(EvaluationError) {
            let answer: String = Self.answer("string(x)", ["x": try CELValue(value, node)])
            #expect(answer == "\"\(expected)\"")
        } catch { #expect(error.description == expected) }
    }

    @Test("costs what it costs in Kubernetes", arguments: try Case.load("costs"))
    func costs(_ example: Case) throws {
        var variables: [String: CELValue] = [:]
        for (line, expected) in zip(example.script.map(\.text).dropFirst(), example.expected) {
            let data = try #require(example.given.first).dropFirst(4)
            variables["x"] = try CELValue(Value(yaml: Array(data.utf8)))
            var cost = 0
            _ = try Program(line, in: Environment(variables: ["x": .dyn])).run(variables, cost: &cost)
            #expect(String(cost) == expected, "\(line)")
        }
    }

    /// A schema, `---`, expressions over `self`, and for each one its mistakes, or its type and estimated cost.
    @Test("is checked against a schema", arguments: try Case.load("checks"))
    func checks(_ example: Case) throws {
        let lines = example.script.map(\.text)
        let split = try #require(lines.firstIndex(of: "---"))
        let schema = try StructuralSchema(json: Value(yaml: Array(lines[..<split].joined(separator: "\n").utf8)).json)
        let isResource = schema.root.kind == .object && schema.root.additionalProperties == nil
        let type = try #require(CELType(of: schema.root, isResource: isResource))
        let environment = Environment(
            variables: ["self": type, "oldSelf": type], shape: Shape(schema.root, isResource: isResource))
        var answers: [String] = []
        for source in lines[(split + 1)...] {
            do throws(CompilationError) {
                let program = try Program(source, in: environment)
                answers.append("\(program.type) at most \(program.estimatedCost.max)")
            } catch { answers += error.description.split(separator: "\n").map(String.init) }
        }
        #expect(answers == example.expected)
    }

    @Test("stops when it costs too much")
    func budget() throws {
        let numbers = "lists.range(1000)"
        let program = try Program(
            "\(numbers).all(a, \(numbers).all(b, \(numbers).all(c, a + b + c >= 0)))",
            in: Environment())
        var cost = 0
        #expect(throws: EvaluationError.overBudget) { try program.run([:], cost: &cost) }
        #expect(cost > Program.costMax && cost < 2 * Program.costMax)
    }

    @Test("knows time zones by name, with their summer time")
    func timeZones() throws {
        // The rule that the database has for New York.
        let rules = "EST5EDT,M3.2.0,M11.1.0\n"
        let header = Array("TZif2".utf8) + Array(repeating: 0, count: 15)
        func counts(_ types: UInt8, _ characters: UInt8) -> [UInt8] {
            Array(repeating: 0, count: 19) + [types, 0, 0, 0, characters]
        }
        let type: [UInt8] = [0xFF, 0xFF, 0xB9, 0xB0, 0, 0]
        let file =
            header + counts(1, 4) + type + Array("EST\0".utf8) + header + counts(1, 4) + type + Array("EST\0".utf8)
            + Array("\n\(rules)".utf8)
        let zone = try TimeZoneRules(file: file)
        TimeZoneDatabase.use { $0 == "America/New_York" ? zone : nil }
        for (source, expected) in [
            ("timestamp('2024-01-15T12:00:00Z').getHours('America/New_York') == 7", "true"),
            ("timestamp('2024-07-15T12:00:00Z').getHours('America/New_York') == 8", "true"),
            ("timestamp('2024-07-15T12:00:00Z').getHours('Nowhere') == 8", "unknown time zone Nowhere"),
        ] {
            #expect(Self.answer(source, [:]) == expected)
        }
    }

    @Test("has a limit of depth")
    func depth() {
        for source in [
            String(repeating: "(", count: 5000), String(repeating: "[", count: 5000),
            "x" + String(repeating: ".a", count: 5000), "1" + String(repeating: "+1", count: 5000),
            String(repeating: "!", count: 5000) + "true" + String(repeating: "?1:", count: 5000),
        ] {
            #expect(throws: CompilationError.self) { try Program(source, in: Environment(variables: ["x": .dyn])) }
        }
        #expect(throws: Never.self) {
            try Program(
                Array(repeating: "x.a == 1", count: 500).joined(separator: " && "),
                in: Environment(variables: ["x": .dyn]))
        }
    }

    @Test("reads fields whose names are no identifiers")
    func names() {
        #expect(FieldName.escaped("a-b.c/d__e") == "a__dash__b__dot__c__slash__d__underscores__e")
        #expect(FieldName.escaped("namespace") == "__namespace__" && FieldName.escaped("é") == nil)
        for name in ["a-b.c/d__e", "namespace", "plain", "_a"] {
            #expect(FieldName.escaped(name).map(FieldName.unescaped) == name)
        }
    }
}
