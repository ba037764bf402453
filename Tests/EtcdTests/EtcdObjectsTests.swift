import Kubernetes
import Testing
import Wire

@testable import Etcd

@Suite("Objects in etcd")
struct EtcdObjectsTests {
    private func entry(_ key: String, _ value: [UInt8]) -> EtcdObjects.Entry {
        EtcdObjects.Entry(key: Array(key.utf8), value: value)
    }

    /// Go's encoder writes the empty fields of structures, and kube-apiserver takes an object for unchanged only if its
    /// bytes are the same.
    @Test func areWrittenByteForByteAsKubernetesWritesThem() throws {
        let object = CoreV1.ConfigMap {
            $0.metadata.name = "a"
            $0.metadata.namespace = "b"
            $0.data = ["k": "v"]
        }
        let stored = entry("/registry/default/core/configmaps/b/a", ObjectCodec.bytes(object.tree))
        let typeMeta: [UInt8] = [0x0a, 15, 0x0a, 2] + Array("v1".utf8) + [0x12, 9] + Array("ConfigMap".utf8)
        let metadata: [UInt8] = [0x0a, 1, 97, 0x12, 0, 0x1a, 1, 98, 0x22, 0, 0x2a, 0, 0x32, 0, 0x38, 0, 0x42, 0]
        let data: [UInt8] = [0x12, 6, 0x0a, 1, 107, 0x12, 1, 118]
        let raw = [0x0a, UInt8(metadata.count)] + metadata + data
        let value = Array("k8s\0".utf8) + typeMeta + [0x12, UInt8(raw.count)] + raw + [0x1a, 0, 0x22, 0]
        let objects = EtcdObjects()
        #expect(try objects.entry(stored) == entry("/registry/configmaps/b/a", value))
        #expect(objects.stored(entry("/registry/configmaps/b/a", value)) == .init(entry: stored))
    }

    @Test func haveManagedFieldsInTheOrderOfKubernetes() throws {
        let written =
            #"{"f:metadata":{"f:labels":{".":{},"f:a":{}}},"f:data":{".":{},"f:k":{}},"#
            + #""f:spec":{"k:{\"port\":443}":{".":{}},"k:{\"port\":80}":{".":{}}}}"#
        let expected =
            #"{"f:data":{".":{},"f:k":{}},"f:metadata":{"f:labels":{".":{},"f:a":{}}},"#
            + #""f:spec":{"k:{\"port\":80}":{},"k:{\"port\":443}":{}}}"#
        let object = CoreV1.ConfigMap {
            $0.metadata.name = "a"
            $0.metadata.managedFields = [
                MetaV1.ManagedFieldsEntry { $0.fieldsV1 = RawJSON(bytes: Array(written.utf8)) }
            ]
        }
        let stored = entry("/registry/default/core/configmaps/b/a", ObjectCodec.bytes(object.tree))
        let value = try #require(try EtcdObjects().entry(stored)).value
        #expect(String(decoding: value, as: UTF8.self).contains(expected))
    }

    /// An empty object has each field that Go always writes. Reading it back shows that none is written wrongly.
    @Test func ofAllKindsComeBackUnchanged() throws {
        let objects = EtcdObjects()
        for (collection, type) in StoredKinds.types {
            var tree = Message(type)
            tree[1] = MetaV1.ObjectMeta { $0.name = "x" }.value
            let stored = entry("/registry/default/\(collection)/x", ObjectCodec.bytes(tree))
            let written = try #require(try objects.entry(stored))
            #expect(objects.stored(written) == .init(entry: stored), "\(collection)")
        }
    }

    @Test func ofCustomKindsAreJSON() throws {
        let json = """
            {"apiVersion":"example.com/v1","kind":"Tree","metadata":{"annotations":{"a":"\\u003c"},"name":"oak",\
            "namespace":"shop"},"spec":{"height":12,"leaves":[1.5,null]}}

            """
        let objects = EtcdObjects()
        let etcd = entry("/registry/example.com/trees/shop/oak", Array(json.utf8))
        let translation = try #require(objects.stored(etcd))
        #expect(translation.problem == nil)
        #expect(translation.entry.key == Array("/registry/default/example.com/trees/shop/oak".utf8))
        #expect(try objects.entry(translation.entry) == etcd)
        // Without its definition, nothing tells the kind of a stored object.
        #expect(try EtcdObjects().entry(translation.entry) == nil)
    }

    /// What versions have in common stands once in etcd.
    @Test(arguments: [
        #""version":"v1","names":{"plural":"trees","kind":"Tree"},"scope":"Cluster","validation":{"openAPIV3Schema":"#
            + #"{"type":"object"}},"subresources":{"status":{}},"versions":[{"name":"v1","served":true,"storage":true},"#
            + #"{"name":"v2","served":true,"storage":false}],"additionalPrinterColumns":[{"name":"H","type":"string","#
            + #""JSONPath":".spec.h"}],"preserveUnknownFields":false"#,
        #""version":"v1","names":{"plural":"trees","kind":"Tree"},"scope":"Cluster","versions":[{"name":"v1","#
            + #""served":true,"storage":true,"schema":{"openAPIV3Schema":{"type":"object"}}},{"name":"v2","served":true,"#
            + #""storage":false,"subresources":{"status":{}}}],"conversion":{"strategy":"Webhook","#
            + #""webhookClientConfig":{"url":"https://example.com"},"conversionReviewVersions":["v1"]},"#
            + #""preserveUnknownFields":false"#,
    ])
    func ofDefinitionsHaveTheFormThatKubernetesStores(_ spec: String) throws {
        let json = """
            {"kind":"CustomResourceDefinition","apiVersion":"apiextensions.k8s.io/v1beta1","metadata":{"name":\
            "trees.example.com"},"spec":{"group":"example.com",\(spec)},"status":{"conditions":null,"acceptedNames":\
            {"plural":"","kind":""},"storedVersions":null}}

            """
        let objects = EtcdObjects()
        let key = "/registry/apiextensions.k8s.io/customresourcedefinitions/trees.example.com"
        let stored = try #require(objects.stored(entry(key, Array(json.utf8))))
        #expect(stored.problem == nil)
        let tree = try ObjectCodec.message(stored.entry.value, as: ApiextensionsV1.CustomResourceDefinition.messageType)
        let versions = ApiextensionsV1.CustomResourceDefinition(unchecked: tree).spec.versions
        #expect(versions.map(\.name) == ["v1", "v2"])
        #expect(versions[0].schema != nil && versions[1].subresources != nil)
        let back = try #require(try objects.entry(stored.entry))
        #expect(String(decoding: back.value, as: UTF8.self) == json)
        // The definition tells the kind of its objects.
        let oak = entry("/registry/default/example.com/trees/oak", [0x0a, 5, 0x0a, 3, 111, 97, 107, 0x1a, 2, 118, 49])
        #expect(
            try objects.entry(oak)?.value.starts(with: #"{"apiVersion":"example.com/v1","kind":"Tree""#.utf8) == true)
    }

    @Test func ofUnknownKindsAreKept() throws {
        let objects = EtcdObjects()
        let etcd = entry("/registry/ranges/servicenodeports", Array("any".utf8))
        let translation = try #require(objects.stored(etcd))
        #expect(translation.problem == .unknownKind)
        #expect(try objects.entry(translation.entry) == etcd)
    }

    @Test(arguments: [
        "k8s:enc:aescbc:v1:key1:x", "", "k8s\0", "{", #"{"apiVersion":"v2","kind":"Pod"}"#,
        #"{"apiVersion":"v1","kind":"Secret"}"#, #"{"apiVersion":"v1","kind":"Pod","spec":1}"#,
    ])
    func thatCannotBeReadKeepTheKeyOfTheObject(_ value: String) throws {
        let translation = try #require(EtcdObjects().stored(entry("/registry/pods/shop/a", Array(value.utf8))))
        #expect(translation.problem != nil && translation.problem != .unknownKind)
        #expect(translation.entry == entry("/registry/default/core/pods/shop/a", Array(value.utf8)))
    }
}
