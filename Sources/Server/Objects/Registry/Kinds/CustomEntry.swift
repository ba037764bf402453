import Discovery
import Kubernetes
import Wire

/// A CustomResourceDefinition in the catalog. Schemas are compiled on first use.
struct CustomEntry: Sendable {
    let kind: CustomKind
    /// The served versions; empty until the names are accepted.
    let definitions: [ResourceDefinition]
    /// The storage version, which may not be served. For the server's own components.
    let storage: ResourceDefinition?
    /// Whether the definition is established, and so part of discovery.
    let isEstablished: Bool
    /// All properties of the definition that affect its objects.
    private let facts: Facts

    private struct Facts: Hashable {
        let uid: String
        let spec: ApiextensionsV1.CustomResourceDefinitionSpec
        let names: ApiextensionsV1.CustomResourceDefinitionNames
        let schemas: [UInt64]
        let isServed: Bool
    }

    var resourceName: String { facts.spec.names.plural }

    /// Decodes a stored definition.
    ///
    /// - Parameter before: The definition's current entry, whose unchanged parts are reused.
    /// - Complexity: O(size of the definition) to hash its schemas, which are not decoded.
    init(_ bytes: [UInt8], before: CustomEntry?, conversions: ConvertedObjects) throws(ProtobufError) {
        let tree = try ObjectCodec.message(
            bytes, as: ApiextensionsV1.CustomResourceDefinition.messageType,
            omitting: ApiextensionsV1.CustomResourceValidation.messageType)
        let definition = ApiextensionsV1.CustomResourceDefinition(unchecked: tree)
        let versions = try ObjectCodec.parts(at: [2, 7], of: bytes)
        let isAccepted = definition.status.conditions.isTrue("NamesAccepted")
        isEstablished = definition.status.conditions.isTrue("Established")
        facts = Facts(
            uid: definition.metadata.uid, spec: definition.spec, names: definition.status.acceptedNames,
            schemas: try Self.fingerprints(of: versions, in: bytes),
            isServed: isAccepted || isEstablished)
        let isBeingDeleted = definition.metadata.isBeingDeleted
        if let before, before.facts == facts {
            (kind, definitions, storage) = (before.kind, before.definitions, before.storage)
        } else {
            (kind, definitions, storage) = Self.make(definition, facts, versions.map { Array(bytes[$0]) }, conversions)
        }
        if isBeingDeleted { kind.isBeingDeleted.set() }
    }

    /// Returns a hash of the schema of each version, which is field 4; 0 if there is none.
    private static func fingerprints(
        of versions: [Range<Int>], in bytes: [UInt8]
    ) throws(ProtobufError) -> [UInt64] {
        var fingerprints: [UInt64] = []
        for version in versions {
            let schema = try ObjectCodec.parts(at: [4], of: bytes, in: version).first
            // Earlier releases have stored objects without their default status under the plain hash.
            let offset: UInt64 = try hasDefaultStatus(version, in: bytes) ? 1 : 0
            fingerprints.append(schema.map { bytes.fingerprint(of: $0) &+ offset } ?? 0)
        }
        return fingerprints
    }

    /// Whether a version has `schema.openAPIV3Schema.properties.status.default`.
    private static func hasDefaultStatus(_ version: Range<Int>, in bytes: [UInt8]) throws(ProtobufError) -> Bool {
        for property in try ObjectCodec.parts(at: [4, 1, 29], of: bytes, in: version) {
            let name = try ObjectCodec.parts(at: [1], of: bytes, in: property).first
            guard let name, bytes[name].elementsEqual("status".utf8) else { continue }
            return try !ObjectCodec.parts(at: [2, 8], of: bytes, in: property).isEmpty
        }
        return false
    }

    private static func make(
        _ definition: ApiextensionsV1.CustomResourceDefinition, _ facts: Facts, _ stored: [[UInt8]],
        _ conversions: ConvertedObjects
    ) -> (CustomKind, [ResourceDefinition], ResourceDefinition?) {
        let (spec, names) = (definition.spec, facts.names)
        var types: [String: MessageType] = [:]
        for (version, (bytes, fingerprint)) in zip(spec.versions, zip(stored, facts.schemas)) {
            types[version.name] = MessageType(
                customKind: names.kind, group: spec.group, version: version.name,
                resource: Resource(version, of: spec, names), fingerprint: fingerprint
            ) { StructuralSchema.compile(stored: bytes) }
        }
        let storageVersion = spec.versions.first(where: \.storage)?.name ?? ""
        let kind = CustomKind(
            name: definition.metadata.name, uid: facts.uid, listKind: names.listKind, types: types,
            storage: types[storageVersion]
                ?? MessageType(
                    customKind: names.kind, group: spec.group, version: storageVersion,
                    resource: Resource(
                        ApiextensionsV1.CustomResourceDefinitionVersion(), of: spec, names)),
            webhook: spec.conversion?.strategy == "Webhook" ? spec.conversion?.webhook : nil, conversions: conversions)
        guard facts.isServed else { return (kind, [], nil) }
        var served: [ResourceDefinition] = []
        var storage: ResourceDefinition?
        for version in spec.versions where version.served || version.storage {
            guard let type = types[version.name], let resource = type.resource else { continue }
            let definition = ResourceDefinition(
                type, resource, of: kind, deprecationWarning: spec.warning(about: version))
            if version.served { served.append(definition) }
            if version.storage { storage = definition }
        }
        return (kind, served, storage)
    }
}

extension Resource {
    fileprivate convenience init(
        _ version: ApiextensionsV1.CustomResourceDefinitionVersion,
        of spec: ApiextensionsV1.CustomResourceDefinitionSpec,
        _ names: ApiextensionsV1.CustomResourceDefinitionNames
    ) {
        let verbs = ["get", "patch", "update"]
        var subresources: [Subresource] = []
        if version.subresources?.status != nil {
            subresources.append(Subresource(name: "status", kind: names.kind, verbs: verbs))
        }
        if version.subresources?.scale != nil {
            subresources.append(
                Subresource(
                    name: "scale", group: "autoscaling", version: "v1", kind: "Scale", verbs: verbs))
        }
        self.init(
            name: spec.names.plural, singular: names.singular, shortNames: names.shortNames,
            categories: names.categories, isNamespaced: spec.scope == "Namespaced",
            verbs: [
                "delete", "deletecollection", "get", "list", "patch", "create", "update", "watch",
            ], subresources: subresources)
    }
}

extension StructuralSchema {
    /// Compiles the schema of a stored version. A schema that cannot be compiled, which validation now refuses, keeps
    /// all fields and checks nothing.
    fileprivate static func compile(stored version: [UInt8]) -> StructuralSchema {
        let type = ApiextensionsV1.CustomResourceDefinitionVersion.messageType
        guard let tree = try? ObjectCodec.message(version, as: type),
            let compiled = try? StructuralSchema(version: tree)
        else { return .open }
        return compiled
    }
}

extension ApiextensionsV1.CustomResourceDefinitionSpec {
    /// Returns the deprecation warning of a version.
    fileprivate func warning(about version: ApiextensionsV1.CustomResourceDefinitionVersion) -> String? {
        guard version.deprecated else { return nil }
        if let own = version.deprecationWarning { return own }
        let text = "\(group)/\(version.name) \(names.kind) is deprecated"
        let newer = versions.filter {
            $0.served && !$0.deprecated && VersionRank(version.name) < VersionRank($0.name)
        }.max { VersionRank($0.name) < VersionRank($1.name) }
        return newer.map { "\(text); use \(group)/\($0.name) \(names.kind)" } ?? text
    }
}
