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
    /// The fields of a Status.
    public var responseStatus: ValueMap?
    public var requestObject: Value?
    public var responseObject: Value?
    public let received: Timestamp
    public var stage = AuditPolicy.Stage.requestReceived
    /// When the request came to this stage.
    public var stageTime: Timestamp
    public var annotations: [String: String] = [:]

    public init(
        level: AuditPolicy.Level, id: String, requestURI: String, _ asked: Attributes, by user: UserInfo?,
        received: Timestamp
    ) {
        (self.level, self.id, self.requestURI, self.received) = (level, id, requestURI, received)
        (verb, self.user, stageTime) = (asked.verb, user, received)
        object = asked.isResourceRequest ? ObjectReference(asked) : nil
    }

    /// The event in the version v1 of its API.
    public var json: [UInt8] {
        var fields = ValueMap()
        fields["kind"] = .string("Event")
        fields["apiVersion"] = .string("audit.k8s.io/v1")
        fields["level"] = .string(level.rawValue)
        fields["auditID"] = .string(id)
        fields["stage"] = .string(stage.rawValue)
        fields["requestURI"] = .string(requestURI)
        fields["verb"] = .string(verb)
        fields["user"] = .map(user?.fields ?? ValueMap())
        fields["impersonatedUser"] = impersonatedUser.map { .map($0.fields) }
        fields["authenticationMetadata"] = impersonationConstraint.map {
            .map(ValueMap([("impersonationConstraint", .string($0))]))
        }
        fields["sourceIPs"] = sourceIPs.isEmpty ? nil : .list(sourceIPs.map { .string($0) })
        fields["userAgent"] = userAgent.isEmpty ? nil : .string(userAgent)
        fields["objectRef"] = object.map { .map($0.fields) }
        fields["responseStatus"] = responseStatus.map { .map($0) }
        fields["requestObject"] = requestObject
        fields["responseObject"] = responseObject
        fields["requestReceivedTimestamp"] = .string(received.rfc3339Micro)
        fields["stageTimestamp"] = .string(stageTime.rfc3339Micro)
        fields["annotations"] =
            annotations.isEmpty ? nil : .map(ValueMap(annotations.map { ($0.key, .string($0.value)) }))
        return Value.map(fields).json
    }
}

extension AuditEvent.ObjectReference {
    fileprivate var fields: ValueMap {
        ValueMap(
            [
                ("resource", resource), ("subresource", subresource), ("namespace", namespace), ("name", name),
                ("uid", uid), ("apiGroup", apiGroup), ("apiVersion", apiVersion), ("resourceVersion", resourceVersion),
            ].filter { !$0.1.isEmpty }.map { ($0.0, .string($0.1)) })
    }
}

extension UserInfo {
    fileprivate var fields: ValueMap {
        var fields = ValueMap()
        fields["username"] = .string(name)
        fields["uid"] = uid.isEmpty ? nil : .string(uid)
        fields["groups"] = groups.isEmpty ? nil : .list(groups.map { .string($0) })
        guard !extra.isEmpty else { return fields }
        fields["extra"] = .map(ValueMap(extra.map { ($0.key, .list($0.value.map { .string($0) })) }))
        return fields
    }
}
