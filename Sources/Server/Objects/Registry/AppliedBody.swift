import APIErrors
import Kubernetes
import Wire

/// The body of a server-side apply, read once.
struct AppliedBody: Sendable {
    private let configuration: AppliedConfiguration
    private let written: ValueMap
    private let manager: FieldManager
    private let ignored: FieldSet
    private let isForced: Bool
    /// False if it is certain that no value of a custom object is null.
    let mayHaveNulls: Bool
    /// As ``OwnedWrite/isOverOtherSchema``.
    var isOverOtherSchema: Bool = false

    /// - Throws: 400 for an invalid body, or one of another kind; 500 for one that does not match the schema. All have
    ///   Kubernetes' messages.
    init(_ operation: Operation, owners: BatchOwners? = nil) throws(APIError) {
        guard case .encoded(let bytes, _) = operation.body, let manager = operation.fieldManager(.apply) else {
            throw .badRequest("a patch needs a body")
        }
        let type = operation.bodyType
        var (json, written) = try Self.read(bytes, operation)
        if let completed = owners?.completed(written, in: operation.namespace) {
            json = Value.map(completed).json
            written = completed
        }
        let named = Self.name(written["apiVersion"]?.asString ?? "", written["kind"]?.asString ?? "")
        guard named == Self.name(type.clientAPIVersion, type.kind) else {
            throw .badRequest("invalid object type: \(named)")
        }
        var metadata = ValueMap()
        if case .map(let map)? = written["metadata"] { metadata = map }
        if case .list? = metadata["managedFields"] { throw .badRequest("metadata.managedFields must be nil") }
        do throws(AppliedConfiguration.Failure) {
            let configuration = try AppliedConfiguration(json: json, written, as: type)
            self.configuration =
                try operation.subresource?.name == "scale"
                ? Self.scaling(written, operation.servedType) : configuration
        } catch {
            let subject = "\(metadata["namespace"]?.asString ?? "")/\(metadata["name"]?.asString ?? ""); \(named)"
            switch error {
            case .invalid(let errors):
                throw .failure("failed to create typed patch object (\(subject)): \(AppliedFieldError.message(errors))")
            case .malformed(let why):
                throw .failure(
                    "failed to convert new object (\(subject)) to proper version: "
                        + "unable to convert unstructured object to \(named): \(why)")
            }
        }
        self.written = written
        self.manager = manager
        ignored = operation.ignoredFields
        isForced = operation.write.isForced
        mayHaveNulls = type.isCustom && Value.map(written).hasNull
    }

    /// Converts a Scale to an applied configuration of the scaled object. Only its replicas reach the object.
    private static func scaling(
        _ scale: ValueMap, _ type: MessageType
    ) throws(AppliedConfiguration.Failure) -> AppliedConfiguration {
        var written = ValueMap()
        if let replicas = scale.value(at: ".spec.replicas") {
            written.set(replicas, at: type.structure?.scale?.specReplicas ?? ".spec.replicas")
        }
        return try AppliedConfiguration(json: Value.map(written).json, written, as: type)
    }

    /// A group, version and kind as Go prints them: `apps/v1, Kind=Deployment`.
    private static func name(_ apiVersion: String, _ kind: String) -> String {
        "\(apiVersion.contains("/") ? "" : "/")\(apiVersion), Kind=\(kind)"
    }

    private static func read(
        _ bytes: [UInt8], _ operation: Operation
    ) throws(APIError) -> (json: [UInt8], written: ValueMap) {
        // Most clients send JSON. Kubernetes reads it as YAML, where it rejects an escaped slash.
        if operation.channel != .rest || !bytes.contains(text: "\\/"), let map = plainJSON(bytes) {
            return (bytes, map)
        }
        let document: YAMLAsJSON
        let value: Value
        do {
            document = try bytes.withRawSpan { (span) throws(YAMLError) in try YAMLAsJSON.body(span) }
            value = try Value(json: document.json)
        } catch {
            throw .badRequest("error decoding YAML: error converting YAML to JSON: \(error)")
        }
        guard case .map(let map) = value == .null ? .map(ValueMap()) : value else {
            throw .badRequest(
                "error decoding YAML: error unmarshaling JSON: while decoding JSON: "
                    + "json: cannot unmarshal \(value.jsonKind) into Go value of type map[string]interface {}")
        }
        if let issue = document.issue {
            let text = "error converting YAML to JSON: \(issue)"
            switch operation.write.fieldValidation {
            case .strict: throw .badRequest("error strict decoding YAML: \(text)")
            case .warn: operation.warnings.add(text)
            case .ignore: break
            }
        }
        operation.audit?.record(convertedPatch: document.json)
        return (document.json, map)
    }

    /// Returns the object in a JSON body without repeated keys.
    private static func plainJSON(_ bytes: [UInt8]) -> ValueMap? {
        guard bytes.first == UInt8(ascii: "{") else { return nil }
        var repeated: [String] = []
        let value = try? bytes.withRawSpan { (span) throws(JSONError) in try Value(json: span, repeated: &repeated) }
        guard repeated.isEmpty, case .map(let map)? = value else { return nil }
        return map
    }
}

extension AppliedBody {
    /// - Parameter applied: The result of applying this configuration.
    func proposal(_ applied: Message) -> Proposal {
        Proposal(applied, from: .apply(mayHaveNulls: mayHaveNulls), sent: SentDetails(applied: written))
    }

    /// Returns metadata with the name, namespace, uid and resourceVersion of the body, as far as it has them.
    func identity(over current: MetaV1.ObjectMeta) -> MetaV1.ObjectMeta {
        var metadata = current
        metadata.name = written.value(at: ".metadata.name")?.asString ?? current.name
        metadata.namespace = written.value(at: ".metadata.namespace")?.asString ?? current.namespace
        metadata.uid = written.value(at: ".metadata.uid")?.asString ?? current.uid
        metadata.resourceVersion = written.value(at: ".metadata.resourceVersion")?.asString ?? current.resourceVersion
        return metadata
    }

    /// Applies the configuration to an object and updates its managed fields.
    ///
    /// - Parameter current: The object in the version of the request; nil if it does not exist.
    /// - Throws: 409 for conflicts with other managers, unless the request is forced. 500 if a manager's version is
    ///   gone.
    func applied(
        to current: Message?, at now: Timestamp, _ versions: inout ObjectVersions
    ) throws(APIError) -> Message {
        let isOfScale: Bool = manager.subresource == "scale"
        if let current, !isOfScale { try versions.checkOwners(of: current) }
        var managed = ManagedFields()
        do throws(ManagedFieldsError) {
            if let current { managed = try ManagedFields(of: current, isStored: true) }
        } catch {
            throw .failure("failed to decode managed fields: \(error.message)")
        }
        if let current, current.type.isCustom, !isOfScale {
            try checkFits(current, managed, versions)
            if managed.versions != [manager.apiVersion] || isOverOtherSchema { _ = versions.fit(&managed) }
        }
        var object: Message
        do throws(ApplyConflicts) {
            var owners = managed
            object = try apply(current, &owners, force: isForced, now, &versions)
            managed = owners
        } catch {
            // kubectl takes ownership of the fields that it applied on the client side.
            let conflicts = error.excluding(LastApplied.fields(of: current, for: manager))
            guard conflicts.isEmpty else { throw APIError(conflicts) }
            do throws(ApplyConflicts) {
                object = try apply(current, &managed, force: true, now, &versions)
            } catch { throw APIError(error) }
        }
        if !isOfScale { LastApplied.update(&object, to: written, by: manager) }
        managed.write(into: &object)
        if let current { object.shareUnchangedParts(with: current) }
        return object
    }

    /// - Throws: 500, as in Kubernetes, unless a custom object and the configuration fit the schemas of all managers.
    private func checkFits(_ current: Message, _ managed: ManagedFields, _ versions: ObjectVersions) throws(APIError) {
        let type: MessageType = current.type
        // An update of an object that does not fit removes its managed fields.
        if isOverOtherSchema || managed.isEmpty,
            case let errors = SchemaFit.errors(in: current.content, as: type, allowsDuplicates: true), !errors.isEmpty
        {
            let subject =
                "\(current.metadata.namespace)/\(current.metadata.name); \(Self.name(type.apiVersion, type.kind))"
            throw .failure("failed to create typed live object (\(subject)): \(AppliedFieldError.message(errors))")
        }
        if let why = versions.misfit(current.content, inVersionsOf: managed, except: type) { throw .failure(why) }
        if let why = versions.misfit(configuration.content, inVersionsOf: managed, except: type) {
            throw .failure("failed to convert new object: \(why)")
        }
    }

    private func apply(
        _ current: Message?, _ managed: inout ManagedFields, force: Bool, _ now: Timestamp,
        _ versions: inout ObjectVersions
    ) throws(ApplyConflicts) -> Message {
        try configuration.apply(
            to: current, &managed, by: manager, ignoring: ignored, force: force, at: now,
            convert: { versions.convert($0, to: $1) })
    }
}

extension Registry {
    /// Applies a configuration to an object and updates its managed fields.
    ///
    /// - Parameter current: The object in the version of the request; nil if it does not exist.
    func apply(
        _ body: AppliedBody, to current: Message?, _ operation: Operation
    ) async throws(APIError) -> Message {
        let now = environment.now().wholeSeconds
        var object = try await withVersions(of: operation) { (versions) throws(APIError) in
            try body.applied(to: current, at: now, &versions)
        }
        // A configuration may have fields that are pruned, below a part that preserves unknown ones.
        if let kind = operation.definition?.custom, kind.webhook != nil || object.content != current?.content {
            // As in Kubernetes, validation sees the nulls of an apply. Other writes lose them before.
            try object.removeUnknownFields(keepsNulls: body.mayHaveNulls)
        }
        return object
    }
}

extension APIError {
    /// 409, with one cause for each field.
    fileprivate init(_ conflicts: ApplyConflicts) {
        let all = conflicts.all
        let causes = all.map {
            Cause(reason: "FieldManagerConflict", message: "conflict with \($0.manager.shown)", field: $0.field)
        }
        var message = "Apply failed with \(all.count) conflicts: "
        if all.count == 1 {
            message = "Apply failed with 1 conflict: conflict with \(all[0].manager.shown): \(all[0].field)"
        } else {
            var lines: [String] = []
            for (index, conflict) in all.enumerated() {
                if index == 0 || all[index - 1].manager != conflict.manager {
                    lines.append("conflicts with \(conflict.manager.shown):")
                }
                lines.append("- \(conflict.field)")
            }
            message += lines.joined(separator: "\n")
        }
        self = .applyConflict(message, causes: causes)
    }
}

extension FieldManager {
    /// The manager in conflict messages: `"editor" using apps/v1`.
    fileprivate var shown: String {
        let place = subresource.isEmpty ? "" : " with subresource \"\(subresource)\""
        return "\"\(name)\"\(place)" + (operation == .update ? " using \(apiVersion)" : "")
    }
}

extension Value {
    fileprivate var hasNull: Bool {
        switch self {
        case .null: true
        case .list(let list): list.contains(where: \.hasNull)
        case .map(let map): map.entries.contains(where: \.value.hasNull)
        default: false
        }
    }

    /// The name of the JSON type in Go's encoding/json.
    fileprivate var jsonKind: String {
        switch self {
        case .null: "null"
        case .bool: "bool"
        case .int, .double: "number"
        case .list: "array"
        default: "string"
        }
    }
}
