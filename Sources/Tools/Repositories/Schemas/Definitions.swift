import APIErrors
import Manifests
import OfflineValidation
import Posix
import Wire

/// Chooses the definition of each custom kind of a unit: the repository's nearest, or that of the first source with one.
///
/// A kind without any gets a definition that accepts every field, so that the server's other rules still apply.
final class Definitions {
    private let validator: Validator
    private let inRepository: [String: [Definition]]
    private let sources: [SchemaSource]
    /// What the validator has for each kind.
    private var current: [String: Definition] = [:]
    private var supplied: [[ObjectIdentity]: Definition] = [:]
    /// The kinds and versions without a schema.
    private var missing: Set<ObjectIdentity> = []
    /// The files of the schemas from catalogs.
    private var catalogFiles: [ObjectIdentity: String] = [:]

    init(_ units: [Unit], sources: [SchemaSource], validator: Validator) {
        self.validator = validator
        self.sources = sources
        let wanted = Set(units.filter(\.isSelected).flatMap { Self.customTypes(in: $0.manifests).map(\.group) })
        // The name of a definition ends with its group.
        let manifests: [Manifest] = units.flatMap { unit in
            unit.manifests.filter { manifest in
                manifest.identity.kind == "CustomResourceDefinition"
                    && wanted.contains(where: manifest.identity.name.hasSuffix)
            }
        }
        inRepository = Dictionary(grouping: manifests.compactMap(Definition.init), by: \.key)
    }

    func isMissing(_ object: ObjectIdentity) -> Bool { missing.contains(object.type) }
    func catalogFile(of object: ObjectIdentity) -> String? { catalogFiles[object.type] }

    /// Returns a kind of the repository that the object's kind may be a misspelling of.
    func similarKind(to object: ObjectIdentity) -> String? {
        let kinds: [String] = inRepository.filter { $0.key.drop { $0 != "." }.dropFirst() == object.group }
            .compactMap { $0.value.first?.manifest.outline?["spec"]?["names"]?["kind"]?.text }
        return Spelling.closest(to: object.kind, in: kinds.sorted())
    }

    /// Gives the validator the definitions for objects in a directory.
    func provide(for manifests: [Manifest], in directory: Path) async throws(RepositoryError) {
        let kinds: [String: [ObjectIdentity]] = Dictionary(
            grouping: Self.customTypes(in: manifests), by: \.definitionKey)
        for (key, types) in kinds.sorted(by: { $0.key < $1.key }) {
            let own: Definition? = Self.best(of: inRepository[key] ?? [], for: types, in: directory)
            let definition: Definition = if let own { own } else { try await supply(types) }
            guard current[key] !== definition else { continue }
            current[key] = definition
            do throws(APIError) { try validator.define(definition.manifest) } catch {
                let file: String = catalogFile(of: types[0]) ?? definition.manifest.origin.file
                LogOutput.writeLine("warning: \(file): cannot use the schema of \(types[0].kind): \(error.message)")
            }
        }
    }

    /// Among definitions that are equally near, the largest is most likely the newest.
    private static func best(of all: [Definition], for types: [ObjectIdentity], in directory: Path) -> Definition? {
        func rank(_ definition: Definition) -> (Int, Int, String) {
            (
                definition.file.commonAncestor(with: directory).components.count, definition.manifest.bytes.count,
                definition.file.description
            )
        }
        let ranked: [Definition] = all.sorted { rank($0) > rank($1) }
        return ranked.first { types.map(\.version).allSatisfy($0.servedVersions.contains) }
            ?? ranked.first { types.map(\.version).contains(where: $0.servedVersions.contains) } ?? ranked.first
    }

    private func supply(_ types: [ObjectIdentity]) async throws(RepositoryError) -> Definition {
        if let known = supplied[types] { return known }
        var schemas: [String: Value] = [:]
        var found: Definition?
        for source in sources {
            let candidates: [Definition] = source.definitions.filter { $0.key == types[0].definitionKey }
            found = schemas.isEmpty ? Self.best(of: candidates, for: types, in: Path.root) : nil
            guard found == nil else { break }
            for type in types where schemas[type.version] == nil {
                guard let (schema, place) = try await source.schema(of: type) else { continue }
                schemas[type.version] = schema
                catalogFiles[type] = place
            }
        }
        if found == nil { missing.formUnion(types.filter { schemas[$0.version] == nil }) }
        let versions: [(String, Value)] = Set(types.map(\.version)).sorted().map {
            ($0, schemas[$0] ?? CatalogSchema.anyObject)
        }
        let definition: Definition = found ?? Definition(kindOf: types[0], schemas: versions)
        supplied[types] = definition
        return definition
    }

    private static func customTypes(in manifests: [Manifest]) -> [ObjectIdentity] {
        Set(manifests.map(\.identity.type)).filter(UnknownKind.canBeDefined)
            .sorted { ($0.kind, $0.apiVersion) < ($1.kind, $1.apiVersion) }
    }
}

extension ObjectIdentity {
    /// The apiVersion and the kind alone.
    var type: ObjectIdentity { ObjectIdentity(apiVersion: apiVersion, kind: kind) }
}
