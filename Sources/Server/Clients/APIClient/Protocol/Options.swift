/// Selects the objects of a list or a watch. Empty selects all.
public struct Selection: Hashable, Sendable {
    /// `app=web,tier in (front,back)`
    public var labels: String
    /// `spec.nodeName=n1,status.phase!=Failed`
    public var fields: String

    public init(labels: String = "", fields: String = "") {
        self.labels = labels
        self.fields = fields
    }
}

public struct ListOptions: Sendable {
    public var selection: Selection
    /// Maximum number of objects in a page; nil for no limit.
    public var limit: Int?
    /// ``ObjectList/continuation`` of the previous page.
    public var continuation: String?
    /// Nil requests the newest state.
    public var resourceVersion: ResourceVersion?
    /// Whether `resourceVersion` must match exactly. Otherwise, it is the minimum.
    public var isExact: Bool

    public init(
        selection: Selection = Selection(), limit: Int? = nil, continuation: String? = nil,
        resourceVersion: ResourceVersion? = nil, isExact: Bool = false
    ) {
        self.selection = selection
        self.limit = limit
        self.continuation = continuation
        self.resourceVersion = resourceVersion
        self.isExact = isExact
    }
}

public struct WatchOptions: Sendable {
    public var selection: Selection
    /// Changes after this revision are sent. Nil starts with the current state.
    public var resourceVersion: ResourceVersion?
    /// Send bookmarks periodically.
    public var allowBookmarks: Bool
    /// Start with the existing objects as `.added` events, followed by a bookmark.
    public var sendInitialEvents: Bool

    public init(
        selection: Selection = Selection(), resourceVersion: ResourceVersion? = nil,
        allowBookmarks: Bool = true, sendInitialEvents: Bool = false
    ) {
        self.selection = selection
        self.resourceVersion = resourceVersion
        self.allowBookmarks = allowBookmarks
        self.sendInitialEvents = sendInitialEvents
    }
}

public struct WriteOptions: Sendable {
    /// Validate the request, but do not write.
    public var isDryRun: Bool
    /// The manager of the written fields; nil for the server's default.
    public var fieldManager: String?
    /// For ``Patch/Kind/apply``: overwrite fields that other managers own.
    public var force: Bool
    /// The caller reads only the metadata of the returned object. A client can leave out the rest, which saves decoding
    /// it.
    public var returnsMetadata: Bool

    public init(
        isDryRun: Bool = false, fieldManager: String? = nil, force: Bool = false, returnsMetadata: Bool = false
    ) {
        self.isDryRun = isDryRun
        self.fieldManager = fieldManager
        self.force = force
        self.returnsMetadata = returnsMetadata
    }
}

public struct DeleteOptions: Sendable {
    /// What happens to the dependents of the deleted object.
    public enum Propagation: String, Sendable {
        case orphan = "Orphan"
        case background = "Background"
        case foreground = "Foreground"
    }

    /// Delete only the object with this uid (409 if the uid differs).
    public var uid: String?
    /// Delete only if the object has this version (409 if it has changed).
    public var resourceVersion: ResourceVersion?
    /// Nil for the default of the resource.
    public var propagation: Propagation?
    /// In seconds; nil for the object's own grace period, 0 to delete immediately.
    public var gracePeriodSeconds: Int?
    public var isDryRun: Bool

    public init(
        uid: String? = nil, resourceVersion: ResourceVersion? = nil,
        propagation: Propagation? = nil, gracePeriodSeconds: Int? = nil, isDryRun: Bool = false
    ) {
        self.uid = uid
        self.resourceVersion = resourceVersion
        self.propagation = propagation
        self.gracePeriodSeconds = gracePeriodSeconds
        self.isDryRun = isDryRun
    }
}

/// A patch for an object, as bytes.
public struct Patch: Hashable, Sendable {
    /// Raw values are the media types.
    public enum Kind: String, Sendable {
        case merge = "application/merge-patch+json"
        case strategic = "application/strategic-merge-patch+json"
        case json = "application/json-patch+json"
        /// Server-side apply; JSON is YAML too.
        case apply = "application/apply-patch+yaml"
    }

    public var kind: Kind
    public var body: [UInt8]

    public init(_ kind: Kind, body: [UInt8]) {
        self.kind = kind
        self.body = body
    }

    /// A patch from JSON text.
    public init(_ kind: Kind, json: String) { self.init(kind, body: Array(json.utf8)) }
}
