import APIErrors
public import Authentication
public import Tables
public import Wire

/// A parsed request: caller, verb, resource, object and parameters.
public struct Operation: Sendable {
    public enum Verb: String, Sendable {
        case get, list, watch, create, update, patch, delete, deletecollection
    }

    public var caller: UserInfo
    public var verb: Verb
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
    /// Receives problems that are accepted.
    public package(set) var warnings = Warnings()

    public enum Body: Sendable {
        case none
        /// The body from a client, with its Content-Type.
        case encoded([UInt8], mediaType: String)
        /// The body from a component of this process.
        case tree(Message)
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
    /// Whether a component of this process watches. It cannot move to another member if this one is cut off.
    package var isInProcess: Bool = false
    /// The part of each object in the rows of a table.
    public var tableObjects = IncludedObject.metadata

    public init() {}
}

/// The parameters of a write.
public struct WriteParameters: Sendable {
    public enum FieldValidation: String, Sendable { case ignore = "Ignore", warn = "Warn", strict = "Strict" }

    public var isDryRun = false
    /// The manager that owns the written fields. Empty for writes by the server itself, which change no owners.
    public var fieldManager = ""
    /// The field manager and the validation that the client names, as webhooks receive them; empty for defaults.
    var (namedFieldManager, namedFieldValidation) = ("", "")
    /// Identifies a create that the client may repeat; empty if it will not.
    package var requestID = ""
    /// Whether no earlier request can have had this ID, so that there is no object to look for.
    package var isFirstAttempt: Bool = false
    /// The uid of the object to create; nil for a random one.
    var uid: String?
    /// The bits from which the names for `generateName` follow; nil for random names.
    var nameSeed: UInt64?
    /// Whether the object to create is from a snapshot, and keeps its identity.
    package var isUndelete: Bool = false
    /// Whether webhooks have already admitted the request that includes this write.
    var isAdmitted = false
    /// Whether the write sets an object's replicas. Webhooks then receive a Scale.
    var isOfScale = false
    /// Whether the managed fields of the object are already up to date.
    var hasOwners = false
    /// Whether server-side apply takes fields from other managers.
    public var isForced = false
    public var fieldValidation = FieldValidation.warn
    /// Whether a custom object must name its kind and apiVersion. The bulk service takes them from the target.
    package var requiresKind: Bool = false
    /// ``Operation/sendsEmptyOverhead`` of the apply whose result this creates.
    var hasEmptyOverhead: Bool = false
    /// Whether an applied custom object may have nulls, which are removed only after validation.
    var mayHaveNulls: Bool = false
    /// Whether the custom object to replace was stored with another schema, which it may not fit.
    var isOverOtherSchema: Bool = false
    /// Whether an update that removes its object returns the object's last resourceVersion, as Kubernetes does, so that a
    /// watch from there gets the removal. Otherwise it returns that of the removal, which a client can wait for.
    package var hidesRemoval: Bool = false
    /// Whether the response is the whole object in JSON.
    package var wantsJSON: Bool = false
    /// Whether the writer reads the warnings about its object. Components of this process do not.
    public var readsWarnings = true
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
    /// Whether the request names a collection, of which the object is a part.
    var isOfCollection: Bool = false

    public init() {}
}
