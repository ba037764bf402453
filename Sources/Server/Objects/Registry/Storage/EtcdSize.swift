import Kubernetes
import Wire

/// The size of the request with which kube-apiserver writes an object to etcd.
package enum EtcdSize {
    /// The default of etcd's `--max-request-bytes`.
    package static let bytesMax: Int = 1536 << 10
    /// An object that is no larger in Martlet's store is below the limit, although JSON and Go's protobuf are longer.
    package static let surelyFittingBytesMax: Int = bytesMax / 16
    /// The transaction around the value, with the prefix of its key and the header of an encryption.
    private static let frameBytes: Int = 256

    package static func of(_ object: Message) -> Int {
        let type: MessageType = object.type
        let keyBytes: Int =
            [type.group, type.kind, object.metadata.namespace, object.metadata.name].reduce(0) { $0 + $1.utf8.count }
        // An update names its key in the comparison, the write, and the read after a conflict.
        return value(of: object).count + 3 * keyBytes + frameBytes
    }

    private static func value(of object: Message) -> [UInt8] {
        guard var definition = ApiextensionsV1.CustomResourceDefinition(object) else {
            return object.type.isCustom ? ObjectCodec.encode(object, .json) : ObjectCodec.encodeForEtcd(object)
        }
        // A schema that all versions have is stored once.
        let versions: [ApiextensionsV1.CustomResourceDefinitionVersion] = definition.spec.versions
        if versions.dropFirst().allSatisfy({ $0.schema == versions[0].schema }) {
            for index in versions.indices.dropFirst() { definition.spec.versions[index].schema = nil }
        }
        return ObjectCodec.encode(definition.tree, .json)
    }
}
