import APIErrors
import CaseFiles
import Kubernetes
import Testing
import Wire

@testable import Validation

@Suite("CustomResourceDefinitions") struct DefinitionTests {
    private static let context = ValidationContext(now: Timestamp(seconds: 1_714_979_289), uid: "u")

    @Test("are refused if they are wrong", arguments: try Case.load("definitions"))
    func creates(_ example: Case) throws {
        var object = try Self.object(example.script.map(\.text))
        ObjectRules.applyDefaults(to: &object)
        ObjectRules.prepareForCreate(&object, Self.context)
        let errors = ObjectRules.validate(object, old: nil, Self.context)
        let lines = errors.flatMap { $0.description.split(separator: "\n").map(String.init) }
        #expect(lines == example.expected)
    }

    @Test("get names, a conversion and the stored version")
    func defaults() throws {
        var object = try Self.object([
            """
            apiVersion: apiextensions.k8s.io/v1
            kind: CustomResourceDefinition
            metadata: {name: kites.example.com}
            spec:
              group: example.com
              scope: Cluster
              names: {plural: kites, kind: Kite}
              versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
            """
        ])
        ObjectRules.applyDefaults(to: &object)
        ObjectRules.prepareForCreate(&object, Self.context)
        let definition = try #require(Definition(object))
        #expect(definition.spec.names.singular == "kite" && definition.spec.names.listKind == "KiteList")
        #expect(definition.spec.conversion?.strategy == "None" && definition.status.storedVersions == ["v1"])
        #expect(ObjectRules.validate(object, old: nil, Self.context) == [])
    }

    @Test("keep their group, scope and stored versions")
    func updates() throws {
        var old = try Self.object([Self.kites])
        ObjectRules.applyDefaults(to: &old)
        old.modify("metadata") { (metadata: inout MetaV1.ObjectMeta) in metadata.resourceVersion = "1" }
        var definition = try #require(Definition(old))
        definition.status.conditions = [
            ApiextensionsV1.CustomResourceDefinitionCondition {
                $0.type = "Established"
                $0.status = "True"
            }
        ]
        old = definition.tree
        definition.spec.scope = "Namespaced"
        definition.spec.versions[0].name = "v2"
        var new = definition.tree
        ObjectRules.prepareForUpdate(&new, old: old, Self.context)
        let errors = ObjectRules.validate(new, old: old, Self.context).map(\.description)
        #expect(
            errors == [
                #"spec.scope: Invalid value: "Namespaced": field is immutable"#,
                #"status.storedVersions[0]: Invalid value: "v1": missing from spec.versions; v1 was previously a "#
                    + "storage version, and must remain in spec.versions until a storage migration ensures no data "
                    + "remains persisted in v1 and removes v1 from status.storedVersions",
            ])
        #expect(Definition(new)?.status.storedVersions == ["v1", "v2"])
    }

    @Test("keep a rule that costs too much, unless their schema changes")
    func expensiveRules() throws {
        func definition(_ label: String, _ type: String) throws -> Message {
            var object = try Self.object([
                """
                apiVersion: apiextensions.k8s.io/v1
                kind: CustomResourceDefinition
                metadata: {name: kites.example.com, resourceVersion: "1", labels: {a: \(label)}}
                spec:
                  group: example.com
                  scope: Cluster
                  names: {plural: kites, kind: Kite}
                  versions:
                  - name: v1
                    served: true
                    storage: true
                    schema:
                      openAPIV3Schema:
                        type: object
                        properties:
                          a: {type: string, maxLength: 20000, x-kubernetes-validations: [{rule: self.contains(self)}]}
                          b: {type: \(type)}
                """
            ])
            ObjectRules.applyDefaults(to: &object)
            return object
        }
        var old = try definition("old", "string")
        ObjectRules.prepareForCreate(&old, Self.context)
        func errors(_ new: Message) -> [String] {
            var new = new
            ObjectRules.prepareForUpdate(&new, old: old, Self.context)
            return ObjectRules.validate(new, old: old, Self.context).map(\.description)
        }
        #expect(errors(try definition("new", "string")) == [])
        let refused = errors(try definition("new", "integer"))
        #expect(refused.count == 1 && refused[0].contains("estimated rule cost exceeds budget by factor of 6.4x"))
    }

    private static let kites = """
        apiVersion: apiextensions.k8s.io/v1
        kind: CustomResourceDefinition
        metadata: {name: kites.example.com}
        spec:
          group: example.com
          scope: Cluster
          names: {plural: kites, kind: Kite}
          versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
        """

    static func object(_ lines: [String]) throws -> Message {
        try ObjectCodec.decode(Array(lines.joined(separator: "\n").utf8), .yaml).object
    }
}

@Suite("Custom objects") struct CustomObjectTests {
    /// A schema, `---`, and an object; for an update another `---` and the changed object.
    @Test("are held against their schema", arguments: try Case.load("custom-objects"))
    func checks(_ example: Case) throws {
        let parts = example.script.map(\.text).split(separator: "---")
        let schema = try StructuralSchema(json: try Self.value(parts[0]).json)
        let objects = try parts.dropFirst().map { try Self.object($0, schema) }
        let new = try #require(objects.last)
        var errors = ErrorCollector(ValidationContext(now: Timestamp(seconds: 0)))
        CustomObjectRules.check(new, old: objects.count > 1 ? objects[0] : nil, schema, &errors)
        #expect(errors.all.map(\.description) == example.expected)
    }

    private static func value(_ lines: ArraySlice<String>) throws -> Value {
        try Value(yaml: Array(lines.joined(separator: "\n").utf8))
    }

    private static func object(_ lines: ArraySlice<String>, _ schema: StructuralSchema) throws -> CustomObject {
        guard case .map(var content) = try value(lines) else { throw CaseFailure() }
        var metadata = MetaV1.ObjectMeta()
        if case .string(let name)? = content["name"] { metadata.name = name }
        content["name"] = nil
        _ = try schema.coerce(&content)
        schema.applyDefaults(to: &content)
        return CustomObject(apiVersion: "example.com/v1", kind: "Kite", metadata: metadata, content: content)
    }

    struct CaseFailure: Error {}

    @Test(
        "have formats",
        arguments: [
            ("date-time", "2020-01-02T03:04:05Z", true), ("date-time", "yesterday", false),
            ("date", "2020-02-30", false),
            ("duration", "1h30m", true), ("duration", "3 days", true), ("duration", "soon", false),
            ("uuid", "123e4567-e89b-12d3-a456-426614174000", true),
            ("uuid4", "123e4567-e89b-12d3-a456-426614174000", false),
            ("email", "a@example.com", true), ("email", "Ann <a@example.com>", true),
            ("email", "a b@example.com", false),
            ("uri", "https://example.com/a?b=c", true), ("uri", "/a/b", true), ("uri", "example.com", false),
            ("uri", "http://example.com:x/", false), ("hostname", "www.example.com", true), ("hostname", "a_b", false),
            ("ipv4", "10.1.2.3", true), ("ipv4", "::1", false), ("ipv6", "::1", true), ("cidr", "10.0.0.0/8", true),
            ("mac", "01:23:45:67:89:ab", true), ("mac", "01:23", false), ("byte", "aGk=", true), ("byte", "hi!", false),
            ("isbn", "0321751043", true), ("isbn13", "978-0321751041", true), ("isbn10", "0321751044", false),
            ("creditcard", "4111 1111 1111 1111", true), ("creditcard", "4111 1111 1111 1112", false),
            ("hexcolor", "#FFFFFF", true), ("rgbcolor", "rgb(255, 0,12)", true), ("rgbcolor", "rgb(256,0,0)", false),
            ("k8s-short-name", "a-b", true), ("k8s-short-name", "a.b", false), ("k8s-long-name", "a.b", true),
            ("ssn", "123-45-6789", true), ("bsonobjectid", "507f1f77bcf86cd799439011", true), ("colour", "x", true),
        ])
    func formats(_ format: String, _ text: String, _ isKept: Bool) {
        #expect(TextFormat.isKept(format, text) == isKept, "\(text) as \(format)")
    }
}
