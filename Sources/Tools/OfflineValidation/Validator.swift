import Controllers
import APIErrors
import Kubernetes
import Manifests
import Registry
import Wire

/// Checks units of manifests as API servers would. Each unit is applied to its own cluster.
package final class Validator {
    package struct Settings: Sendable {
        /// Of objects without `metadata.namespace`.
        package var namespace = "default"
        package var fieldValidation = FieldValidation.strict
        package var target: Target = .standard
        private(set) var nodePorts = NodePortRange.standard

        package init() {}

        /// Reads a range such as `30000-32767`. Returns whether it is valid.
        package mutating func setNodePorts(_ text: String) -> Bool {
            guard let range = NodePortRange(text) else { return false }
            nodePorts = range
            return true
        }
    }

    private let settings: Settings
    private let store: ScratchStore

    /// - Throws: If the temporary directory cannot be written.
    package init(settings: Settings = Settings()) throws {
        self.settings = settings
        store = try ScratchStore(features: settings.target.features)
    }

    /// Removes the temporary directory. Must be called once.
    package func close() throws { try store.close() }

    /// Gives all later units a CustomResourceDefinition, without validating it. It replaces an earlier one of its name,
    /// and a unit's own definition replaces it.
    ///
    /// - Throws: 400 if it cannot be decoded, or lacks its names.
    package func define(_ manifest: Manifest) throws(APIError) {
        let object: Message
        do { object = try manifest.decoded() } catch { throw .badRequest(error.explanation) }
        guard var definition = ApiextensionsV1.CustomResourceDefinition(object),
            ![definition.spec.group, definition.spec.names.kind, definition.spec.names.plural].contains("")
        else { throw .badRequest("a CustomResourceDefinition needs a group, a kind and a plural name") }
        definition.metadata.name = "\(definition.spec.names.plural).\(definition.spec.group)"
        definition.spec.conversion = nil
        definition.status = ApiextensionsV1.CustomResourceDefinitionStatus()
        definition.status = DefinitionStatus.of(definition, among: [], now: Timestamp(seconds: 0))
        store.resources.serve(definition)
    }

    /// Whether a kind is built in, or has a shared definition.
    package func serves(_ identity: ObjectIdentity) -> Bool {
        KindHistory.of(identity) != nil
            || store.resources.current.definition(apiVersion: identity.apiVersion, name: "", kind: identity.kind) != nil
    }

    /// Returns a verdict for each entry of a unit, in the same order.
    ///
    /// - Parameters:
    ///   - previous: Earlier versions of the objects. An object that has one is checked as an update.
    ///   - namespace: Replaces that of the settings.
    package func check(_ entries: [ManifestReader.Entry], previous: [Manifest] = [], namespace: String? = nil)
        async throws -> [Verdict]
    {
        var settings = settings
        if let namespace { settings.namespace = namespace }
        // As kubectl does before it creates an object.
        let manifests: [Manifest] = entries.compactMap { entry in
            if case .success(let manifest) = entry { manifest.removingMetadata("resourceVersion") } else { nil }
        }
        let cluster = try ScratchCluster(
            in: store, services: Assumptions.serviceRange(for: manifests + previous), settings)
        var unit = UnitCheck(manifests, previous: previous, settings, cluster)
        var checked = await unit.run()[...]
        return entries.compactMap { entry in
            guard case .failure(let problem) = entry else { return checked.popFirst() }
            return Verdict(origin: problem.origin, identity: nil, findings: [Self.finding(about: problem)])
        }
    }

    /// Returns the fields in which two versions of an object differ, after the server's defaults.
    package func changes(from old: Manifest, to new: Manifest) -> [FieldChange] {
        let versions: [ObjectVersion] = [old, new].map { manifest in
            let identity: ObjectIdentity = manifest.identity
            let resource: ResourceDefinition? = store.resources.current.definition(
                apiVersion: identity.apiVersion, name: "", kind: identity.kind)
            return ObjectVersion(manifest, type: resource?.type ?? Schema.kind(identity.apiVersion, identity.kind))
        }
        return ObjectComparison(from: versions[0], to: versions[1]).changes
    }

    /// Returns the fields of a new object.
    package func fields(of manifest: Manifest) -> [FieldChange] {
        ObjectComparison(adding: ObjectVersion(manifest, type: nil)).changes
    }

    /// Checks a single unit.
    package static func check(
        _ entries: [ManifestReader.Entry], previous: [Manifest] = [], settings: Settings = Settings()
    ) async throws -> [Verdict] {
        let validator = try Validator(settings: settings)
        let verdicts = try await validator.check(entries, previous: previous)
        try validator.close()
        return verdicts
    }

    private static func finding(about problem: ManifestProblem) -> Finding {
        var finding = Finding(
            rule: .syntax, severity: .error, line: problem.origin.line ?? 1, message: problem.message,
            suggestion: problem.suggestion)
        if case .incomplete = problem.cause { finding.rule = .notAManifest }
        if case .foreign = problem.cause {
            finding.rule = .notAManifest
            finding.suggestion =
                finding.suggestion ?? "delete it or a stray `---`; --ignore-non-manifests skips files without objects"
        }
        return finding
    }
}

extension Manifest {
    /// Returns the object of a built-in kind.
    func decoded() throws(DecodeError) -> Message {
        try ObjectCodec.decode(bytes, isProtobuf ? .protobuf : .json).object
    }
}
