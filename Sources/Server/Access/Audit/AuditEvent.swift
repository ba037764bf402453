public import Authentication
public import Authorization
public import Wire

/// An audit.k8s.io/v1 Event: what is known of a request at one of its stages.
public struct AuditEvent: Sendable {
    /// The object that a request is for.
    public struct ObjectReference: Sendable {
        public var resource = ""
        public var subresource = ""
        public var namespace = ""
        public var name = ""
        public var uid = ""
        public var apiGroup = ""
        public var apiVersion = ""
        public var resourceVersion = ""

        public init(_ asked: Attributes) {
            (resource, subresource) = (asked.resource, asked.subresource)
            (namespace, name) = (asked.namespace, asked.name)
            (apiGroup, apiVersion) = (asked.apiGroup, asked.apiVersion)
        }
    }

    /// Longer User-Agents are cut.
    ///
    /// - Source: maxUserAgentLength in apiserver/pkg/audit/request.go.
    private static let userAgentBytesMax = 1024

    public let level: AuditPolicy.Level
    public let id: String
    public let requestURI: String
    public let verb: String
    /// Nil if the client is not known.
    public let user: UserInfo?
    public var impersonatedUser: UserInfo?
    /// The verb that allowed the impersonation for this request; nil if it was allowed for all.
    public var impersonationConstraint: String?
    public var sourceIPs: [String] = []
    public var userAgent = "" {
        didSet {
            guard userAgent.utf8.count > Self.userAgentBytesMax else { return }
            userAgent = String(decoding: userAgent.utf8.prefix(Self.userAgentBytesMax), as: UTF8.self) + "...TRUNCATED"
        }
    }
    /// Nil for paths that are no resource's.
    public var object: ObjectReference?
    /// Nil until the response begins.
    public var responseCode: Int?
    /// The other fields of a Status.
    public var responseStatus: ValueMap?
    public var requestObject: JSONText?
    public var responseObject: JSONText?
    public let received: Timestamp
    public var stage = AuditPolicy.Stage.requestReceived
    /// When the request came to this stage.
    public var stageTime: Timestamp
    public private(set) var annotations: ValueMap = ValueMap()

    public init(
        level: AuditPolicy.Level, id: String, requestURI: String, _ asked: Attributes, by user: UserInfo?,
        received: Timestamp
    ) {
        (self.level, self.id, self.requestURI, self.received) = (level, id, requestURI, received)
        (verb, self.user, stageTime) = (asked.verb, user, received)
        object = asked.isResourceRequest ? ObjectReference(asked) : nil
    }

    /// Adds an annotation, unless there is one with this key.
    public mutating func annotate(_ key: String, _ value: String) {
        if case nil = annotations[key] { annotations[key] = .string(value) }
    }
}
