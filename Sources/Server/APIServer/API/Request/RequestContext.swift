import Authentication
import Authorization
import ByteText
import Registry

/// What is known of an HTTP request while it is answered.
struct RequestContext: Sendable {
    /// What the headers and the query ask for, on any path.
    struct Options: Sendable {
        /// The ID that the client has chosen.
        let auditID: String?
        let wantsIndentation: Bool
        let impersonation: [(name: String, value: String)]
    }

    var request: APIRequest
    let options: Options
    /// Nil if the request's route, parameters and formats still have to be parsed.
    let prepared: PreparedRequest?
    private(set) var target: RequestTarget
    let query: QueryParameters
    /// Has no name until the request is authenticated.
    var caller = UserInfo(name: "")
    /// Nil for a request that does not count.
    var slot: (any RequestSlot)?
    /// Nil before the request is admitted or refused, and for requests of this process.
    var place: RequestPlace?
    /// The time that the request has spent in queues and webhooks; nil for a request of this process.
    var waiting: WaitingTime?
    /// How metrics count the request; nil until its resource is known.
    var counted: RequestClass?

    init(_ request: APIRequest) {
        self.request = request
        query = QueryParameters(request.query)
        target = RequestTarget(method: request.method, path: String(request.path), query: query)
        options = Options(
            auditID: request.headers.values("audit-id").first.flatMap { $0.isEmpty ? nil : $0 },
            wantsIndentation: request.wantsIndentation(query), impersonation: request.impersonation)
        prepared = nil
    }

    init(_ prepared: PreparedRequest, name: String?, path: String) {
        target = prepared.target
        self.prepared = prepared
        request = prepared.request
        options = prepared.options
        query = prepared.query
        counted = prepared.counted
        request.path = path[...]
        target.name = name
        target.path = path
    }

    /// Gives an operation the seats and the audit record of this request.
    func attach(to operation: inout Operation, _ form: ResponseFormat) {
        let record: AuditRecord? = request.audit?.ifLogged
        operation.audit = record
        operation.slot = slot
        operation.webhookTime = waiting
        if form.shape != .object { record?.show(form) }
        operation.write.wantsJSON = form == .json || record?.hasResponseObject == true
    }
}

/// Who answers an authorized request.
enum Endpoint {
    /// Another module: the paths below `/martlet/`.
    case operators
    /// An aggregated API server.
    case remote(RemoteAPI)
    /// The resources of this server: ``Router``.
    case resource
    case health
    case debuggingPage(DebuggingPage)
    case flowControlPage(FlowControlPage)
    /// Discovery, OpenAPI, metrics, keys and the version.
    case document

    init(_ target: RequestTarget, _ catalog: ResourceCatalog) {
        if target.path.hasPrefix("/martlet/") {
            self = .operators
        } else if let api = catalog.remote.api(path: target.path) {
            self = .remote(api)
        } else if target.isResource {
            self = .resource
        } else if HealthCheck.isAsked(by: target) {
            self = .health
        } else if let page = FlowControlPage(path: target.path) {
            self = .flowControlPage(page)
        } else {
            self = DebuggingPage(path: target.path).map { .debuggingPage($0) } ?? .document
        }
    }
}
