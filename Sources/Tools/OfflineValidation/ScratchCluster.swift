import StoreCore
import PodSecurity
import Validation
import Manifests
import APIClient
import APIErrors
import Authentication
import Authorization
import Controllers
import Kubernetes
import PKI
import Posix
import Registry
import Store
import Wire

/// The API server's registry over its own keys in a ``ScratchStore``. Has no sockets and no controllers.
final class ScratchCluster {
    /// The outcome of a write.
    struct Response {
        var error: APIError?
        var warnings: [Diagnostic] = []
        /// The object as it is stored.
        var object: EncodedObject?
        /// Whether a create of the same object would succeed.
        var isRejectedUpdate: Bool = false

        var hasUnknownFields: Bool { warnings.contains { $0.cause == .unknownField } }
    }

    private let shared: ScratchStore
    private let registry: Registry
    private var definitions: [String: ApiextensionsV1.CustomResourceDefinition] = [:]
    /// The prerequisites of pods so far, and whether each had to be assumed.
    private var prerequisites: [ObjectIdentity: Bool] = [:]

    private static let user = UserInfo(name: "martlet-wire", groups: ["system:masters", "system:authenticated"])
    /// These need a running service, or the state of a real cluster.
    private static let disabledPlugins: Set = [
        "MutatingAdmissionWebhook", "ValidatingAdmissionWebhook", "ResourceQuota", "PersistentVolumeClaimResize",
    ]

    init(in shared: ScratchStore, services: ServiceRange, _ settings: Validator.Settings) throws {
        self.shared = shared
        // No other component creates what admission waits for.
        var environment = Registry.Environment(
            now: { SystemTime().now }, makeUID: SecureRandom.uuid, random: SecureRandom.number,
            isTimeZone: { TimeZones.find($0) != nil }, sleep: { _ in })
        environment.recipeUse = .never
        // The size has a rule of its own, which users of an etcd with a higher limit can ignore.
        environment.objectBytesMax = .max
        var admission = AdmissionSettings()
        admission.disabledPlugins = Self.disabledPlugins
        admission.podSecurity.latestMinor = settings.target.version.minor
        let (store, name) = try shared.nextCluster()
        registry = try Registry(
            store: store, cluster: name, environment: environment, serviceRange: services,
            nodePorts: settings.nodePorts,
            authorizer: Authorizer(), tokens: TokenRequests(issuer: "offline", audiences: []) { _ in "" },
            admission: admission)
        _ = registry.resources.change { catalog in
            catalog = shared.resources.current
            return true
        }
    }

    var disabledFields: DisabledFields { registry.resources.current.disabledFields }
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
        if isDryRun, resource.type === ApiextensionsV1.CustomResourceDefinition.messageType,
            !registry.admission.hasExpressions
        {
            if let known = shared.definitionResponses[bytes] { return known }
            let response = await execute(operation)
            if response.error == nil { shared.remember(response, toDefinition: bytes) }
            return response
        }
        let verbs: [String] = resource.resource.verbs
        guard !verbs.contains("create") || !verbs.contains("list") else { return await execute(operation) }
        do throws(APIError) { _ = try registry.decode(operation) } catch { return Response(error: error) }
        return Response(warnings: operation.warnings.diagnostics)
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
        operation.warnings = Warnings(keepsDiagnostics: true)
        if let warning = resource.deprecationWarning {
            operation.warnings.add(Diagnostic(.deprecatedAPI, field: "apiVersion", text: warning))
        }
        return operation
    }

    private func execute(_ operation: Operation) async -> Response {
        var response = Response()
        do throws(APIError) {
            if case .object(let object, _) = try await registry.execute(.objects, operation) {
                response.object = object
            }
        } catch { response.error = error }
        response.warnings = operation.warnings.diagnostics
        return response
    }

    // MARK: Writes of other components

    /// Creates an object that a real cluster is assumed to have, unless it exists.
    func assume(_ object: Message) async throws(APIError) {
        do throws(APIError) { try await write(.create, object) } catch  where error.isAlreadyExists { return }
    }

    /// Creates what admission looks up for a pod, unless it exists.
    func assume(prerequisites objects: [Message]) async {
        for object in objects where prerequisites[ObjectIdentity(object)] == nil {
            // If the object cannot exist, admission rejects the pod that names it.
            prerequisites[ObjectIdentity(object)] = await execute(operation(.create, object, by: .system)).error == nil
        }
    }

    /// Whether a cluster-scoped prerequisite is not among the files, so that its content is not known.
    func isAssumed(_ type: MessageType, name: String) -> Bool {
        prerequisites[ObjectIdentity(apiVersion: type.apiVersion, kind: type.kind, name: name)] == true
    }

    /// Creates an object as its controller would, in a dry run.
    func create(_ dependent: Dependent) async -> Response {
        var operation = operation(
            .create, dependent.object,
            by: UserInfo(
                name: "system:serviceaccount:kube-system:\(dependent.controller)",
                groups: ["system:serviceaccounts", "system:serviceaccounts:kube-system", "system:authenticated"]))
        operation.warnings = Warnings(keepsDiagnostics: true)
        operation.write.isDryRun = true
        // The owner has the same warnings about fields.
        operation.channel = .component
        return await execute(operation)
    }

    /// Does what controllers do soon after an object is stored: they establish a definition, and bind a claim.
    ///
    /// - Throws: 422 if the names of a definition are taken.
    func settle(_ stored: EncodedObject) async throws(APIError) {
        let object: Message = try stored.tree()
        if let definition = ApiextensionsV1.CustomResourceDefinition(object) {
            try await establish(definition, isStored: stored.revision != .none)
        } else if var claim = CoreV1.PersistentVolumeClaim(object), claim.status.phase != "Bound" {
            claim.status.phase = "Bound"
            claim.status.capacity = claim.spec.resources.requests
            try await write(.update, claim.tree, subresource: "status")
        }
    }

    private func establish(_ accepted: ApiextensionsV1.CustomResourceDefinition, isStored: Bool) async throws(APIError)
    {
        var definition = accepted
        let name: String = definition.metadata.name
        definition.status = DefinitionStatus.of(definition, among: Array(definitions.values), now: SystemTime().now)
        // Some fields are immutable once a definition is established.
        if isStored { try await write(.update, definition.tree, subresource: "status") }
        definition.spec.conversion = nil
        registry.resources.serve(definition)
        definitions[name] = definition
        guard let conflict = definition.status.conditions.find("NamesAccepted"),
            !conflict.isTrue
        else { return }
        throw .invalid(
            GroupKind(group: definition.tree.type.group, kind: definition.tree.type.kind), name,
            causes: [APIError.Cause(reason: conflict.reason, message: conflict.message, field: "spec.names")])
    }

    private func write(_ verb: Operation.Verb, _ object: Message, subresource: String? = nil) async throws(APIError) {
        var operation = operation(verb, object, by: Self.user)
        operation.subresource = operation.resource.subresources.first { $0.name == subresource }
        if let error = await execute(operation).error { throw error }
    }

    private func operation(_ verb: Operation.Verb, _ object: Message, by caller: UserInfo) -> Operation {
        let metadata = object.objectMeta
        var operation = Operation(
            caller: caller, verb: verb, of: object.type,
            namespace: metadata.namespace.isEmpty ? nil : metadata.namespace)
        operation.name = verb == .create ? nil : metadata.name
        operation.body = .tree(object)
        return operation
    }
}
