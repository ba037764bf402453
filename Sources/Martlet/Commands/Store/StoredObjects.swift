import Encodings
import Kubernetes
import PKI
import Registry
import Store
import StoreCore
import Wire

/// Decodes stored values. The key determines the type: /registry/CLUSTER/GROUP/RESOURCE/...
struct StoredObjects {
    private var types: [String: MessageType] = [:]
    private let encryption: EncryptionAtRest?

    /// - Parameter contents: Contains the definitions of custom resources at `revision`.
    init(_ contents: borrowing LogContents, at revision: Revision?, encryption: EncryptionAtRest? = nil) throws {
        self.encryption = encryption
        var types: [String: MessageType] = [:]
        for type in Schema.resourceTypes {
            guard let resource = type.resource else { continue }
            let path = "\(type.group.isEmpty ? "core" : type.group)/\(resource.name)"
            // If a kind has several versions, the newest one is stored.
            if let known = types[path], type.version < known.version { continue }
            types[path] = type
        }
        let definitions = KeyRange.prefix(
            Array("/registry/default/apiextensions.k8s.io/customresourcedefinitions/".utf8))
        try contents.forEachEntry(in: definitions, at: revision) { key, value, _ in
            let plain = EncryptedValue(value) == nil ? nil : encryption?.decrypted(value, of: key)
            for type in Self.types(of: plain ?? [UInt8](value)) {
                types["\(type.group)/\(type.resource?.name ?? "")/\(type.version)"] = type
            }
        }
        self.types = types
    }

    /// Returns the types of a definition's versions; none if it cannot be decoded.
    private static func types(of definition: [UInt8]) -> [MessageType] {
        guard
            let tree = try? ObjectCodec.message(
                definition, as: ApiextensionsV1.CustomResourceDefinition.messageType,
                omitting: ApiextensionsV1.CustomResourceValidation.messageType)
        else { return [] }
        let spec = ApiextensionsV1.CustomResourceDefinition(unchecked: tree).spec
        return spec.versions.map { version in
            MessageType(
                customKind: spec.names.kind, group: spec.group, version: version.name,
                resource: Resource(
                    name: spec.names.plural, singular: spec.names.singular, shortNames: [], categories: [],
                    isNamespaced: spec.scope == "Namespaced", verbs: [], subresources: []))
        }
    }

    /// Returns nil if the value is not an object of a known kind.
    func json(_ value: RawSpan, of key: RawSpan) -> String? {
        object(value, of: key).map { String(decoding: ObjectCodec.encode($0, .json), as: UTF8.self) }
    }

    func object(_ value: RawSpan, of key: RawSpan) -> Message? {
        guard EncryptedValue(value) != nil else { return decoded(value, of: key) }
        return encryption?.decrypted(value, of: key)?.withRawSpan { decoded($0, of: key) }
    }

    private func decoded(_ value: RawSpan, of key: RawSpan) -> Message? {
        let parts = key.text.split(separator: "/", maxSplits: 4)
        guard parts.count == 5, parts[0] == "registry" else { return nil }
        do throws(ProtobufError) {
            let path = "\(parts[2])/\(parts[3])"
            var type = types[path]
            if type == nil { type = types["\(path)/\(try StoredForm(of: value).version)"] }
            guard let type else { return nil }
            return try ObjectCodec.message(value, as: type)
        } catch {
            return nil  // Printed as bytes.
        }
    }

    func shown(_ value: RawSpan, of key: RawSpan) -> String {
        json(value, of: key) ?? EncryptedValue(value)?.description ?? Base64.encode([UInt8](value))
    }
}
