import APIClient
import APIErrors
import Authentication
import Authorization
import CEL
import Controllers
import Kubernetes
import PKI
import Posix
import Registry
import Store
import Wire

/// The API server's registry over an empty store in a temporary directory. Has no sockets and no controllers.
final class ScratchCluster {
    /// The outcome of a write.
    struct Response {
        var error: APIError?
        var warnings: [String] = []
        /// The object as it is stored.
        var object: EncodedObject?
    }

    private let directory: String
    private let store: Store
    private let registry: Registry
    private var definitions: [String: ApiextensionsV1.CustomResourceDefinition] = [:]

    private static let directoryPrefix = "martlet-validate-"
    private static let user = UserInfo(name: "martlet-wire", groups: ["system:masters", "system:authenticated"])
    /// These need a running service, or the state of a real cluster.
    private static let disabledPlugins: Set = [
        "MutatingAdmissionWebhook", "ValidatingAdmissionWebhook", "ResourceQuota", "PersistentVolumeClaimResize",
    ]

    /// - Throws: If the temporary directory cannot be written.
    init(services: ServiceRange, nodePorts: NodePortRange) throws {
        Files.removeAbandonedDirectories(prefix: Self.directoryPrefix)
        directory = try Files.makeTemporaryDirectory(prefix: Self.directoryPrefix)
        var options = StoreOptions()
        options.merge = Registry.merged
        options.disk = UnsyncedDisk()
        store = try Store.open(directory: directory + "/log", options: options)
        TimeZoneDatabase.use(TimeZones.find)
        // No other component creates what admission waits for.
        var environment = Registry.Environment(
            now: { SystemTime().now }, makeUID: SecureRandom.uuid, random: SecureRandom.number,
            isTimeZone: { TimeZones.find($0) != nil }, sleep: { _ in })
        environment.recipeUse = .never
        var admission = AdmissionSettings()
        admission.disabledPlugins = Self.disabledPlugins
        registry = try Registry(
            store: store, environment: environment, serviceRange: services, nodePorts: nodePorts,
            authorizer: Authorizer(), tokens: TokenRequests(issuer: "offline", audiences: []) { _ in "" },
            admission: admission)
    }

    /// Removes the store. Must be called once.
    func close() throws {
        store.close()
        try Files.removeDirectory(directory)
    }

    var servedTypes: [MessageType] { registry.resources.current.types }

    func resource(apiVersion: String, kind: String) -> ResourceDefinition? {
        registry.resources.current.definition(apiVersion: apiVersion, name: "", kind: kind)
    }

    // MARK: Writes of users

    /// Creates an object. One of a kind that is not stored, such as an access review, is only decoded.
    func create(
        _ bytes: [UInt8], _ mediaType: MediaType, as resource: ResourceDefinition, in namespace: String, isDryRun: Bool
    ) async -> Response {
        var operation = operation(.create, resource, namespace: namespace)
        operation.body = .encoded(bytes, mediaType: mediaType.rawValue)
        operation.write.isDryRun = isDryRun
        let verbs: [String] = resource.resource.verbs
        guard !verbs.contains("create") || !verbs.contains("list") else { return await execute(operation) }
        do throws(APIError) { _ = try registry.decode(operation) } catch { return Response(error: error) }
        return Response(warnings: operation.warnings.all)
    }

    /// Creates or updates an object with server-side apply.
    func apply(
        _ json: [UInt8], as resource: ResourceDefinition, in namespace: String, name: String, isDryRun: Bool
    ) async -> Response {
        var operation = operation(.patch, resource, namespace: namespace)
        operation.name = name
        operation.body = .encoded(json, mediaType: PatchKind.apply.rawValue)
        operation.write.patch = .apply
        operation.write.fieldManager = Self.user.name
        operation.write.isForced = true
        operation.write.isDryRun = isDryRun
        return await execute(operation)
    }

    private func operation(_ verb: Operation.Verb, _ resource: ResourceDefinition, namespace: String) -> Operation {
        var operation = Operation(
            caller: Self.user, verb: verb, type: resource.type, resource: resource.resource,
            namespace: resource.resource.isNamespaced ? namespace : nil)
        operation.definition = resource
        if let warning = resource.deprecationWarning { operation.warnings.add(warning) }
        return operation
    }

    private func execute(_ operation: Operation) async -> Response {
        var response = Response()
        do throws(APIError) {
            if case .object(let object, _) = try await registry.execute(.objects, operation) {
                response.object = object
            }
        } catch { response.error = error }
        response.warnings = operation.warnings.all
        return response
    }

    // MARK: Writes of other components

    /// Creates an object that a real cluster is assumed to have, unless it exists.
    func assume(_ object: Message) async throws(APIError) {
        do throws(APIError) { _ = try await write(.create, object) } catch  where error.isAlreadyExists { return }
    }

    /// Does what controllers do soon after an object is stored: they establish a definition, and bind a claim.
    ///
    /// - Throws: 422 if the names of a definition are taken.
    func settle(_ stored: EncodedObject) async throws(APIError) {
        let object: Message = try stored.tree()
        if let definition = ApiextensionsV1.CustomResourceDefinition(object) {
            try await establish(definition)
        } else if var claim = CoreV1.PersistentVolumeClaim(object), claim.status.phase != "Bound" {
            claim.status.phase = "Bound"
            claim.status.capacity = claim.spec.resources.requests
            _ = try await write(.update, claim.tree, subresource: "status")
        }
    }

    private func establish(_ stored: ApiextensionsV1.CustomResourceDefinition) async throws(APIError) {
        var definition = stored
        let name: String = definition.metadata.name
        if definition.spec.conversion?.strategy == "Webhook" {
            definition.spec.conversion = ApiextensionsV1.CustomResourceConversion { $0.strategy = "None" }
            definition = ApiextensionsV1.CustomResourceDefinition(unchecked: try await write(.update, definition.tree))
        }
        definition.status = DefinitionStatus.of(definition, among: Array(definitions.values), now: SystemTime().now)
        _ = try await write(.update, definition.tree, subresource: "status")
        definitions[name] = definition
        guard let conflict = definition.status.conditions.first(where: { $0.type == "NamesAccepted" }),
            conflict.status != "True"
        else { return }
        throw .invalid(
            GroupKind(group: definition.tree.type.group, kind: definition.tree.type.kind), name,
            causes: [APIError.Cause(reason: conflict.reason, message: conflict.message, field: "spec.names")])
    }

    private func write(
        _ verb: Operation.Verb, _ object: Message, subresource: String? = nil
    ) async throws(APIError) -> Message {
        let metadata = object.objectMeta
        var operation = Operation(
            caller: Self.user, verb: verb, of: object.type,
            namespace: metadata.namespace.isEmpty ? nil : metadata.namespace)
        operation.name = verb == .create ? nil : metadata.name
        operation.subresource = operation.resource.subresources.first { $0.name == subresource }
        operation.body = .tree(object)
        let response = await execute(operation)
        if let error = response.error { throw error }
        return try response.object?.tree() ?? object
    }
}
