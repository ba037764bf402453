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

    public var caller: UserInfo
    public let verb: Verb
    /// The type of the resource's objects, also for a subresource.
    public var type: MessageType
    public var resource: Resource
    /// The definition of the resource. Nil for operations on built-in kinds by components of this process.
    package var definition: ResourceDefinition?
    public var subresource: Resource.Subresource?
    /// Nil for cluster-scoped resources, and for lists over all namespaces.
    public var namespace: String?
    public var name: String?
    public var body = Body.none
    public var list = ListParameters()
    public var write = WriteParameters()
    package var channel: Channel = .direct
    /// Whether its object has changed during an earlier attempt.
    var isRetry: Bool = false
    /// Whether the response or its audit event has the whole object in JSON.
    package var wantsJSON: Bool = false
    /// The conversion to the served type, if the objects are stored as another kind.
    var conversion: Conversion?
    /// The place of the request among those in flight; nil if it does not count.
    package var slot: (any RequestSlot)?
    /// Nil if the request is not logged.
    package var audit: (any OperationAudit)?
    /// Nil if metrics do not count the request.
    package var webhookTime: WaitingTime?
    /// The atomic batch that the operation belongs to; nil if it is executed alone.
    package var batch: AtomicBatch?
    /// Takes its last write; nil if it waits for that. The operations that it causes always wait.
    package var deferred: DeferredWrite?
    /// The store's revision before a change was authorized; nil if the caller's rights depend on no namespace.
    package var authorizedAt: Revision?
    /// What was authorized then; nil if it is this operation.
    var authorizedAs: AuthorizedRequest?
    /// For a watch: delays or replaces its items, as a fault for tests.
    package var watchFault: (@Sendable ([WatchSession.Item]) async -> [WatchSession.Item])?
    /// Nil outside of test clusters.
    package var receipt: WriteReceipt?
    /// Receives problems that are accepted.
    public package(set) var warnings = Warnings()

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
        self.caller = caller
        self.verb = verb
        self.type = type
        self.resource = resource
        self.subresource = subresource
        self.namespace = namespace
        self.name = name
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
