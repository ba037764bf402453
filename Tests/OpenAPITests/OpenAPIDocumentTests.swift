import OpenAPI
import Testing
import Wire

@Suite struct OpenAPIDocumentTests {
    static func tree(_ document: OpenAPIDocument) throws -> Value {
        try Value(json: #require(document.bytes()))
    }

    @Test func coreHasADocument() throws {
        let document = try Self.tree(.version3(path: "api/v1"))
        #expect(document["openapi"] == .string("3.0.0"))
        #expect(document["info"]?["title"] == .string("Kubernetes"))
    }

    @Test(arguments: DocumentedAPI.builtIn.paths)
    func everyReferenceLeadsToADefinition(path: String) throws {
        let document = try Self.tree(.version3(path: path))
        let definitions = document["components"]?["schemas"]
        for reference in document.references {
            #expect(reference.hasPrefix("#/components/schemas/"))
            #expect(definitions?[String(reference.dropFirst(21))] != nil, "\(reference)")
        }
    }

    @Test func aListSaysHowItMerges() throws {
        let containers = try #require(
            try Self.definition("io.k8s.api.core.v1.PodSpec")["properties"]?["containers"])
        #expect(containers["type"] == .string("array"))
        #expect(containers["x-kubernetes-patch-merge-key"] == .string("name"))
        #expect(containers["x-kubernetes-patch-strategy"] == .string("merge"))
        #expect(containers["x-kubernetes-list-type"] == .string("map"))
        #expect(containers["x-kubernetes-list-map-keys"] == .list([.string("name")]))
        #expect(
            Self.text(containers["items"]) == ##"{"$ref":"#/components/schemas/io.k8s.api.core.v1.Container"}"##)
    }

    @Test(
        "Fields say what they may be, what they are if absent, and how they merge",
        arguments: [
            ("Container.imagePullPolicy.enum", #"["Always","IfNotPresent","Never"]"#),
            ("PersistentVolumeSpec.accessModes.items.enum.3", #""ReadWriteOncePod""#),
            ("HostPathVolumeSource.type.enum.0", #""""#),
            ("ContainerPort.protocol.default", #""TCP""#), ("ReplicationControllerSpec.replicas.default", "1"),
            ("ContainerPort.containerPort.default", "0"), ("Container.name.default", #""""#),
            ("Container.resources.default", "{}"),
            ("Container.resources.allOf.0.$ref", ##""#/components/schemas/io.k8s.api.core.v1.ResourceRequirements""##),
            ("PersistentVolumeSpec.claimRef.x-kubernetes-map-type", #""granular""#),
            ("PodSpec.volumes.x-kubernetes-patch-strategy", #""merge,retainKeys""#),
        ])
    func fields(path: String, expected: String) throws {
        let steps = path.split(separator: ".").map(String.init)
        let definition = try Self.definition("io.k8s.api.core.v1.\(steps[0])")
        let value = steps.dropFirst(2).reduce(definition["properties"]?[steps[1]]) { value, step in
            if case .list(let list)? = value, let index = Int(step) { return list[index] }
            return value?[step]
        }
        #expect(Self.text(value) == expected)
    }

    @Test func aBudgetsSelectorIsReplaced() throws {
        let schemas = try Self.tree(.version3(path: "apis/policy/v1"))["components"]?["schemas"]
        let budget = schemas?["io.k8s.api.policy.v1.PodDisruptionBudgetSpec"]?["properties"]?["selector"]
        #expect(budget?["x-kubernetes-patch-strategy"] == .string("replace"))
    }

    @Test func unionsNameTheFieldThatChooses() throws {
        #expect(
            Self.text(try Self.definition("io.k8s.api.core.v1.SeccompProfile")["x-kubernetes-unions"])
                == #"[{"discriminator":"type","fields-to-discriminateBy":{"localhostProfile":"LocalhostProfile"}}]"#)
    }

    @Test func volumeSourcesStandInTheVolume() throws {
        let volume = try Self.definition("io.k8s.api.core.v1.Volume")
        #expect(volume["required"] == .list([.string("name")]))
        #expect(volume["properties"]?["emptyDir"] != nil)
        #expect(volume["properties"]?["volumeSource"] == nil)
    }

    @Test func kindsSayWhichTheyAre() throws {
        let pod = try Self.definition("io.k8s.api.core.v1.Pod")
        #expect(pod["properties"]?["apiVersion"]?["type"] == .string("string"))
        #expect(
            Self.text(pod["x-kubernetes-group-version-kind"])
                == #"[{"group":"","kind":"Pod","version":"v1"}]"#)
    }

    @Test(arguments: [
        (
            "io.k8s.apimachinery.pkg.api.resource.Quantity",
            #"{"oneOf":[{"type":"string"},{"type":"number"}]}"#
        ),
        (
            "io.k8s.apimachinery.pkg.util.intstr.IntOrString",
            #"{"format":"int-or-string","oneOf":[{"type":"integer"},{"type":"string"}]}"#
        ),
        ("io.k8s.apimachinery.pkg.apis.meta.v1.Time", #"{"format":"date-time","type":"string"}"#),
        ("io.k8s.apimachinery.pkg.apis.meta.v1.FieldsV1", #"{"type":"object"}"#),
    ])
    func valuesWithAFormOfTheirOwnHaveASchema(name: String, schema: String) throws {
        #expect(Self.text(try Self.definition(name)) == schema)
    }

    @Test func aPatchSaysWhatItTakes() throws {
        let path = "/apis/apps/v1/namespaces/{namespace}/deployments/{name}"
        let patch = try #require(
            try Self.tree(.version3(path: "apis/apps/v1"))["paths"]?[path]?["patch"])
        #expect(patch["operationId"] == .string("patchAppsV1NamespacedDeployment"))
        #expect(patch["x-kubernetes-action"] == .string("patch"))
        #expect(
            Self.text(patch["x-kubernetes-group-version-kind"])
                == #"{"group":"apps","kind":"Deployment","version":"v1"}"#)
        guard case .list(let parameters)? = patch["parameters"] else {
            Issue.record("no parameters")
            return
        }
        #expect(
            parameters.compactMap { $0["name"] }
                == [
                    "dryRun", "fieldManager", "fieldValidation", "force",
                ].map { .string($0) })
        guard case .map(let content)? = patch["requestBody"]?["content"] else {
            Issue.record("no body")
            return
        }
        #expect(
            content.entries.map(\.key) == [
                "application/apply-patch+yaml", "application/json-patch+json",
                "application/merge-patch+json", "application/strategic-merge-patch+json",
            ])
    }

    @Test func theIndexSaysWhereDocumentsAre() throws {
        let index = try Value(json: OpenAPIDocument.index { _ in "1F" })
        #expect(
            index["paths"]?["apis/apps/v1"]?["serverRelativeURL"]
                == .string("/openapi/v3/apis/apps/v1?hash=1F"))
        #expect(DocumentedAPI.builtIn.paths.contains("version"))
    }

    @Test func unknownGroupsHaveNone() {
        #expect(OpenAPIDocument.version3(path: "apis/nowhere/v1").bytes() == nil)
    }

    @Test func aHashChangesWithTheContent() {
        #expect(OpenAPIDocument.hash(of: []) == "CBF29CE484222325")
        #expect(OpenAPIDocument.hash(of: Array("a".utf8)) == "AF63DC4C8601EC8C")
    }

    private static let core = Result { try tree(.version3(path: "api/v1")) }

    private static func definition(_ name: String) throws -> Value {
        try #require(try core.get()["components"]?["schemas"]?[name])
    }

    private static func text(_ value: Value?) -> String {
        String(decoding: value?.json ?? [], as: UTF8.self)
    }
}

extension Value {
    subscript(member: String) -> Value? {
        guard case .map(let map) = self else { return nil }
        return map[member]
    }

    /// Every reference within it.
    var references: [String] {
        switch self {
        case .list(let list): list.flatMap(\.references)
        case .map(let map):
            map.entries.flatMap { entry -> [String] in
                if entry.key == "$ref", case .string(let text) = entry.value { return [text] }
                return entry.value.references
            }
        default: []
        }
    }
}
