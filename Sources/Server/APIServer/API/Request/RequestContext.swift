import Authentication
import Authorization
import Crashes
import Registry
import StoreCore

/// What is known of a request, over any protocol, on its way through ``APIServer/process(_:decode:)``.
struct RequestContext: Sendable {
    // MARK: From the entry point

    /// Nil for a component of this process, which is ``user`` without authentication.
    let sender: RequestSender?
    var target: RequestTarget
    /// The HTTP method that the request has, or would have.
    let method: String
    let query: QueryParameters
    /// The query as it was sent over HTTP.
    var queryText: Substring = ""
    /// The audit ID that the client has chosen.
    var auditID: String?
    /// As ``RequestTarget/listLimit(_:)``.
    var listLimit: Int?
    /// Whether its sender limits the number of its requests, so that it may wait for a seat as long as it takes.
    var isPatient: Bool = true
    /// Whether it waits while its user has too many unread responses.
    var waitsForMemory: Bool = false
    /// What can arrive of its body before it is read.
    var unreadBytes: Int = 0
    /// Whether it only opens a call of the bulk service, whose operations are queued, authorized and logged one by one.
    var opensCall: Bool = false
    /// Whether its connection has so many writes in flight that one thread should not execute them all.
    var isCrowded: Bool = false
    /// The user's threads, if it runs on them already.
    var threads: UserThreads?
    var batch: AtomicBatch?
    /// Whether the entry point takes its last write.
    var mayDefer: Bool = false
    /// Nil if metrics do not count it.
    var arrival: Metrics.RequestStart?

    // MARK: From the steps

    /// Nil if there is no audit log.
    var audit: AuditRecord?
    /// As authenticated. Has no name before.
    var user: UserInfo = UserInfo(name: "")
    /// ``user``, or whom it impersonates. Has no name before that is decided.
    var caller: UserInfo = UserInfo(name: "")
    /// Nil before the request is admitted or refused. The operations of an atomic batch share one.
    var place: RequestSeats?
    /// As `Operation.authorizedAt`, for a request that has no operation.
    var authorizedAt: Revision?
    /// Nil until its resource is known.
    var counted: RequestClass?
    /// Nil until it has an operation.
    var warnings: Warnings?
    /// Nil outside of test clusters, and until it has an operation.
    var loggedWrite: WriteLog.Pending?
    /// Nil unless its operation may leave a write.
    var deferred: DeferredWrite?

    init(from sender: RequestSender?, _ target: RequestTarget, method: String, query: QueryParameters) {
        self.sender = sender
        self.target = target
        self.method = method
        self.query = query
        listLimit = target.listLimit(query)
    }

    var slot: (any RequestSlot)? { place?.slot }

    /// Whether its operation has left a write, so that it ends in ``APIServer/finish(_:after:)``.
    var isDeferred: Bool { deferred?.isTaken == true }

    /// Whether it is a client's change or may be a connection, whose permission may end with its namespace.
    var mayOutliveRights: Bool {
        sender != nil && target.namespace != nil && (method != "GET" || target.subresource != nil)
    }

    /// Nil for a component, which has an activity of its own. Has no user during authentication.
    var activity: RequestActivity? {
        guard sender != nil else { return nil }
        return RequestActivity(
            verb: target.verb, user: caller.name, group: target.group,
            resource: target.isResource ? target.resource : target.path, subresource: target.subresource ?? "",
            namespace: target.namespace ?? "", name: target.name ?? "")
    }

    /// Gives an operation the seats, the batch and the audit record of this request.
    ///
    /// - Returns: The record; nil if the request is not logged.
    mutating func attach(to operation: inout Operation) -> AuditRecord? {
        let record: AuditRecord? = audit?.ifLogged
        operation.audit = record
        operation.batch = batch
        operation.webhookTime = arrival?.waiting
        // A component's watch has begun when there is one: its reader may wait for another request.
        if operation.verb != .watch || operation.channel != .component { operation.slot = slot }
        if record?.hasResponseObject == true { operation.wantsJSON = true }
        counted?.add(operation.write)
        warnings = operation.warnings
        return record
    }
}
