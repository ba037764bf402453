import CaseFiles
import Testing
import Wire

@Suite("A structural schema") struct StructuralSchemaTests {
    @Test("prunes and fills in defaults", arguments: try Case.load("structural"))
    func coerces(_ example: Case) throws {
        let split = try #require(example.given.firstIndex(of: "---"))
        let schema = try Self.schema(example.given[..<split])
        let object = example.given[(split + 1)...].joined(separator: "\n")
        guard case .map(var content) = try Value(yaml: Array(object.utf8))
        else { return #expect(Bool(false), "no object") }
        var answers: [String] = []
        do {
            answers = try schema.coerce(&content, reportsUnknown: true).map { "unknown field \"\($0)\"" }
        } catch { answers = [error.description] }
        schema.applyDefaults(to: &content)
        let once = content
        schema.applyDefaults(to: &content)
        #expect(content == once, "defaults are given once")
        #expect([String(decoding: Value.map(content).json, as: UTF8.self)] + answers == example.expected)
    }

    static func schema(_ lines: some Sequence<String>) throws -> StructuralSchema {
        try StructuralSchema(json: Value(yaml: Array(lines.joined(separator: "\n").utf8)).json)
    }

    @Test("says how lists and maps are merged")
    func topology() throws {
        let schema = try Self.schema([
            """
            type: object
            properties:
              spec:
                type: object
                x-kubernetes-map-type: atomic
                properties:
                  ports:
                    type: array
                    x-kubernetes-list-type: map
                    x-kubernetes-list-map-keys: [port, protocol]
                    items:
                      type: object
                      properties:
                        port: {type: integer, maximum: 9, minimum: 1, exclusiveMinimum: true}
                        protocol: {type: string, default: TCP}
                  size: {x-kubernetes-int-or-string: true, nullable: true}
                  tags: {type: array, x-kubernetes-list-type: set, items: {type: string}}
            """
        ])
        let spec = try #require(schema.root.property("spec"))
        #expect(spec.isAtomicMap && spec.kind == .object)
        #expect(spec.properties.map(\.name) == ["ports", "size", "tags"])
        let ports = try #require(spec.property("ports"))
        #expect(ports.listType == .map && ports.listMapKeys == ["port", "protocol"])
        #expect(ports.items?.property("protocol")?.defaultValue == .string("TCP"))
        #expect(ports.items?.field("port")?.keywords.count == 2)
        #expect(spec.property("size")?.kind == .intOrString && spec.property("size")?.isNullable == true)
        #expect(spec.property("tags")?.listType == .set && spec.field("none") == nil)
    }

    @Test(
        "refuses what no definition may have",
        arguments: [
            ("type: object\nproperties: {a: {$ref: x}}", "OpenAPIV3Schema '$ref' is not supported"),
            ("type: object\n$schema: x", "OpenAPIV3Schema 'schema' is not supported"),
            ("type: array\nitems: [{type: string}]", "OpenAPIV3Schema 'items' must be a schema, but is an array"),
        ])
    func refuses(_ schema: String, _ words: String) {
        let error = #expect(throws: SchemaError.self) { try Self.schema([schema]) }
        #expect(error?.description == words)
    }
}
