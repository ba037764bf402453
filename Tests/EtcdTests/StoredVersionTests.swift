import Kubernetes
import SeededRandomness
import Testing
import Wire

@testable import Etcd

@Suite("Objects in earlier stored versions")
struct StoredVersionTests {
    private func type(_ kind: String) throws -> MessageType {
        try #require(StoredKinds.types.values.first { $0.kind == kind })
    }

    private func version(_ apiVersion: String, _ kind: String) throws -> StoredVersion {
        try #require(StoredVersion(apiVersion, kind, of: try type(kind)))
    }

    private func present(_ kind: String, _ fields: String) throws -> [UInt8] {
        ObjectCodec.bytes(try ObjectCodec.decode(Array("{\(fields)}".utf8), .json, default: try type(kind)).object)
    }

    /// A protobuf field with a length, of less than 128 bytes.
    private static func field(_ number: UInt8, _ content: [UInt8]) -> [UInt8] {
        [number << 3 | 2, UInt8(content.count)] + content
    }

    private static func field(_ number: UInt8, _ text: String) -> [UInt8] { field(number, Array(text.utf8)) }

    /// A ResourceClaim of v1beta1 that asks for two devices of the class gpu.
    private static let claim = field(
        2, field(1, field(1, field(1, "a") + field(2, "gpu") + field(4, "") + [5 << 3, 2])))

    @Test func areAllRead() throws {
        for (apiVersion, kinds) in StoredVersion.earlierKinds {
            for kind in kinds {
                let json = #"{"apiVersion":"\#(apiVersion)","kind":"\#(kind)","metadata":{"name":"a"}}"#
                let version = try version(apiVersion, kind)
                let protobuf = Self.field(1, Self.field(1, "a"))
                for object in [try version.object(json: Array(json.utf8)), try version.object(protobuf)] {
                    let metadata: MetaV1.ObjectMeta = object.view(1)
                    #expect(metadata.name == "a", "\(kind) of \(apiVersion)")
                }
            }
        }
    }

    @Test(arguments: [
        (
            "resource.k8s.io/v1beta1", "ResourceClaimTemplate",
            #""spec":{"spec":{"devices":{"requests":[{"name":"a","deviceClassName":"gpu","count":2}]}}}"#,
            #""spec":{"spec":{"devices":{"requests":[{"name":"a","exactly":{"deviceClassName":"gpu","count":2}}]}}}"#
        ),
        (
            "resource.k8s.io/v1beta1", "ResourceSlice",
            #""spec":{"nodeName":"","devices":[{"name":"a","basic":{"capacity":{"memory":{"value":"1Gi"}}}}]}"#,
            #""spec":{"devices":[{"name":"a","capacity":{"memory":{"value":"1Gi"}}}]}"#
        ),
        (
            "extensions/v1beta1", "Ingress", #""spec":{"backend":{"serviceName":"a","servicePort":"web"}}"#,
            #""spec":{"defaultBackend":{"service":{"name":"a","port":{"name":"web"}}}}"#
        ),
        (
            "extensions/v1beta1", "DaemonSet", #""spec":{"templateGeneration":3}"#,
            #""metadata":{"annotations":{"deprecated.daemonset.template.generation":"3"}},"#
                + #""spec":{"updateStrategy":{"type":"OnDelete"}}"#
        ),
        (
            "policy/v1beta1", "PodDisruptionBudget", #""spec":{"selector":{}}"#,
            #""spec":{"selector":{"matchExpressions":[{"key":"#
                + #""pdb.kubernetes.io/deprecated-v1beta1-empty-selector-match","operator":"Exists"}]}}"#
        ),
        (
            "discovery.k8s.io/v1beta1", "EndpointSlice",
            #""endpoints":[{"topology":{"topology.kubernetes.io/zone":"a","rack":"b"}}]"#,
            #""endpoints":[{"zone":"a","deprecatedTopology":{"rack":"b"}}]"#
        ),
        ("node.k8s.io/v1alpha1", "RuntimeClass", #""spec":{"runtimeHandler":"a"}"#, #""handler":"a""#),
    ])
    func keepTheirMeaning(_ apiVersion: String, _ kind: String, _ earlier: String, _ expected: String) throws {
        let json = #"{"apiVersion":"\#(apiVersion)","kind":"\#(kind)",\#(earlier)}"#
        let object = try version(apiVersion, kind).object(json: Array(json.utf8))
        #expect(ObjectCodec.bytes(object) == (try present(kind, expected)))
    }

    @Test func keepTheirMeaningInProtobuf() throws {
        let object = try version("resource.k8s.io/v1beta1", "ResourceClaim").object(Self.claim)
        let expected = #""spec":{"devices":{"requests":[{"name":"a","exactly":{"deviceClassName":"gpu","count":2}}]}}"#
        #expect(ObjectCodec.bytes(object) == (try present("ResourceClaim", expected)))
    }

    @Test func areReadOrRejectedIfDamaged() throws {
        var random = SeededRandom(seed: Seeds.one(1))
        var readCount = 0
        var rejectedCount = 0
        for (apiVersion, kinds) in StoredVersion.earlierKinds.sorted(by: { $0.key < $1.key }) {
            for kind in kinds where MovedFields(of: apiVersion) != nil {
                let version = try version(apiVersion, kind)
                for _ in 0..<100 {
                    var bytes = Self.claim
                    bytes[.random(in: bytes.indices, using: &random)] = .random(in: 0...80, using: &random)
                    do {
                        _ = try version.object(bytes)
                        readCount += 1
                    } catch { rejectedCount += 1 }
                }
            }
        }
        #expect(readCount > 100 && rejectedCount > 100)
    }
}
