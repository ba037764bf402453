import APIErrors
public import Authentication
package import StoreCore
public import Tables
public import Wire

/// A parsed request: caller, verb, resource, object and parameters.
public struct Operation: Sendable {
    public enum Verb: String, Sendable {
        case get, list, watch, create, update, patch, delete, deletecollection
    }

    private struct Fields: Sendable {
        var caller: UserInfo
        let verb: Verb
        var type: MessageType
        var resource: Resource
        var definition: ResourceDefinition?
        var subresource: Resource.Subresource?
        var namespace: String?
        var name: String?
        var body: Body = .none
        var list: ListParameters = ListParameters()
        var write: WriteParameters = WriteParameters()
        var channel: Channel = .direct
        var isRetry: Bool = false
        var wantsJSON: Bool = false
        var conversion: Conversion?
        var slot: (any RequestSlot)?
        var audit: (any OperationAudit)?
        var webhookTime: WaitingTime?
        var batch: AtomicBatch?
        var deferred: DeferredWrite?
        var authorizedAt: Revision?
        var authorizedAs: AuthorizedRequest?
        var watchFault: (@Sendable ([WatchSession.Item]) async -> [WatchSession.Item])?
        var receipt: WriteReceipt?
        var warnings: Warnings = Warnings()
    }

    /// Many steps of a request keep the operation, and few change it.
    private var shared: CopyOnWrite<Fields>

    private var fields: Fields {
        _read { yield shared.value }
        _modify { yield &shared.value }
    }

    public var caller: UserInfo {
        get { fields.caller }
        set { fields.caller = newValue }
    }
    public var verb: Verb { fields.verb }
    /// The type of the resource's objects, also for a subresource.
    public var type: MessageType {
        get { fields.type }
        set { fields.type = newValue }
    }
    public var resource: Resource {
        get { fields.resource }
        set { fields.resource = newValue }
    }
    /// The definition of the resource. Nil for operations on built-in kinds by components of this process.
    package var definition: ResourceDefinition? {
        get { fields.definition }
        set { fields.definition = newValue }
    }
    public var subresource: Resource.Subresource? {
        get { fields.subresource }
        set { fields.subresource = newValue }
    }
    /// Nil for cluster-scoped resources, and for lists over all namespaces.
    public var namespace: String? {
        get { fields.namespace }
        set { fields.namespace = newValue }
    }
    public var name: String? {
        get { fields.name }
        set { fields.name = newValue }
    }
    public var body: Body {
        get { fields.body }
        set { fields.body = newValue }
    }
    public var list: ListParameters {
        _read { yield fields.list }
        _modify { yield &fields.list }
    }
    public var write: WriteParameters {
        _read { yield fields.write }
        _modify { yield &fields.write }
    }
    package var channel: Channel {
        get { fields.channel }
        set { fields.channel = newValue }
    }
    /// Whether its object has changed during an earlier attempt.
    var isRetry: Bool {
        get { fields.isRetry }
        set { fields.isRetry = newValue }
    }
    /// Whether the response or its audit event has the whole object in JSON.
    package var wantsJSON: Bool {
        get { fields.wantsJSON }
        set { fields.wantsJSON = newValue }
    }
    /// The conversion to the served type, if the objects are stored as another kind.
    var conversion: Conversion? {
        get { fields.conversion }
        set { fields.conversion = newValue }
    }
    /// The place of the request among those in flight; nil if it does not count.
    package var slot: (any RequestSlot)? {
        get { fields.slot }
        set { fields.slot = newValue }
    }
    /// Nil if the request is not logged.
    package var audit: (any OperationAudit)? {
        get { fields.audit }
        set { fields.audit = newValue }
    }
    /// Nil if metrics do not count the request.
    package var webhookTime: WaitingTime? {
        get { fields.webhookTime }
        set { fields.webhookTime = newValue }
    }
    /// The atomic batch that the operation belongs to; nil if it is executed alone.
    package var batch: AtomicBatch? {
        get { fields.batch }
        set { fields.batch = newValue }
    }
    /// Takes its last write; nil if it waits for that. The operations that it causes always wait.
    package var deferred: DeferredWrite? {
        get { fields.deferred }
        set { fields.deferred = newValue }
    }
    /// The store's revision before a change was authorized; nil if the caller's rights depend on no namespace.
    package var authorizedAt: Revision? {
        get { fields.authorizedAt }
        set { fields.authorizedAt = newValue }
    }
    /// What was authorized then; nil if it is this operation.
    var authorizedAs: AuthorizedRequest? {
        get { fields.authorizedAs }
        set { fields.authorizedAs = newValue }
    }
    /// For a watch: delays or replaces its items, as a fault for tests.
    package var watchFault: (@Sendable ([WatchSession.Item]) async -> [WatchSession.Item])? {
        get { fields.watchFault }
        set { fields.watchFault = newValue }
    }
    /// Nil outside of test clusters.
    package var receipt: WriteReceipt? {
        get { fields.receipt }
        set { fields.receipt = newValue }
    }
    /// Receives problems that are accepted.
    public package(set) var warnings: Warnings {
        get { fields.warnings }
        set { fields.warnings = newValue }
    }

    public enum Body: Sendable {
        case none
        /// The body from a client, with its Content-Type.
        case encoded([UInt8], mediaType: String)
        /// The body from a component of this process.
        case tree(Message)
        /// An object from a snapshot, which keeps its identity.
        case undeleted(Message)
    }

    /// The conventions of the caller's protocol.
    package enum Channel: Sendable {
        /// Kubernetes' own. A custom object must name its kind, and the body of a subresource its object. An update that
        /// removes its object returns the object's last resourceVersion, so that a watch from there gets the removal.
        case rest
        /// The target names the kind and the object, as in the bulk service. An update that removes its object returns
        /// the revision of the removal, which a client can wait for.
        case direct
        /// As ``direct``, for a component of this process. It reads no warnings, and cannot move to another member.
        case component
    }

    public init(
        caller: UserInfo, verb: Verb, type: MessageType, resource: Resource,
        subresource: Resource.Subresource? = nil, namespace: String? = nil, name: String? = nil
    ) {
        shared = CopyOnWrite(
            Fields(
                caller: caller, verb: verb, type: type, resource: resource, subresource: subresource,
                namespace: namespace, name: name))
    }

    /// Returns another operation on the same objects that this one causes. It has no subresource, parameters or body.
    func part(_ verb: Verb) -> Operation {
        var part = Operation(
            caller: caller, verb: verb, type: type, resource: resource, namespace: namespace, name: name)
        part.definition = definition
        part.conversion = conversion
        part.channel = channel
        part.slot = slot
        part.audit = audit
        part.receipt = receipt
        part.webhookTime = webhookTime
        part.warnings = warnings
        part.keepAuthorization(of: self)
        return part
    }

    /// The resource's group and name in errors.
    var qualified: GroupResource { GroupResource(group: type.group, resource: resource.name) }

    /// The type that clients receive.
    var servedType: MessageType { conversion?.served ?? type }

    /// The type of the objects in the body.
    package var bodyType: MessageType {
        guard let subresource, !type.isCustom || subresource.group != nil else { return servedType }
        let version = subresource.version ?? servedType.version
        let group = subresource.group ?? servedType.group
        let apiVersion = group.isEmpty ? version : "\(group)/\(version)"
        return Schema.kind(apiVersion, subresource.kind) ?? servedType
    }
}

/// The parameters of a list or watch.
public struct ListParameters: Sendable {
    public var labelSelector = ""
    public var fieldSelector = ""
    public var resourceVersion = ""
    public var resourceVersionMatch = ""
    public var limit = 0
    public var continueToken = ""
    /// For a watch: 0 for the server's default, nil for no time limit.
    public var timeoutSeconds: Int?
    public var allowsBookmarks = false
    public var sendsInitialEvents: Bool?
    /// The part of each object in the rows of a table.
    public var tableObjects = IncludedObject.metadata

    public init() {}
}

/// The options that a client gives to a write.
public struct WriteParameters: Sendable {
    public enum FieldValidation: String, Sendable { case ignore = "Ignore", warn = "Warn", strict = "Strict" }

    public var isDryRun = false
    /// The manager that owns the written fields. Empty for writes by the server itself, which change no owners.
    public var fieldManager = ""
    /// The field manager and the validation that the client names, as webhooks receive them; empty for defaults.
    var (namedFieldManager, namedFieldValidation) = ("", "")
    /// Nil unless the client may repeat the write.
    package var requestID: RequestID?
    /// Of an update, a patch or a delete in a run that can be resumed.
    package var runPlace: RunPlace?
    /// Whether server-side apply takes fields from other managers.
    public var isForced = false
    public var fieldValidation = FieldValidation.warn
    public var patch: PatchKind?
    public var delete = DeletionParameters()

    public init() {}
}

/// The type of a patch.
public enum PatchKind: String, Sendable {
    case json = "application/json-patch+json"
    case merge = "application/merge-patch+json"
    case strategic = "application/strategic-merge-patch+json"
    case apply = "application/apply-patch+yaml"
}

/// The parameters of a deletion.
public struct DeletionParameters: Sendable {
    public enum Propagation: String, Sendable {
        case background = "Background", foreground = "Foreground", orphan = "Orphan"
    }

    public var gracePeriodSeconds: Int?
    public var propagation: Propagation?
    /// Whether the response to a deletion that is not complete has the status 202.
    public var isAcceptedIfPending = false
    public var preconditionUID: String?
    public var preconditionResourceVersion: String?
    /// Whether to remove an object that cannot be decoded.
    public var ignoresStoreReadError = false

    public init() {}
}
