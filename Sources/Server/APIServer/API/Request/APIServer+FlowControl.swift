import APIErrors
import Authentication
import Authorization
import FlowControl
import Kubernetes
import Registry
import Timeouts
import Wire

extension Seats: RequestSlot {}

/// The seats of a watch, which are released when it has begun. The watch is counted until it ends.
private final class WatchSlot: RequestSlot {
    private let seats: Seats
    private let mark: WatchMark?

    init(_ seats: Seats, _ mark: WatchMark?) { (self.seats, self.mark) = (seats, mark) }

    func pause() { seats.pause() }
    func resume() { seats.resume() }
    func release() { seats.release() }
}

/// The place of a request among those in flight.
struct RequestSeats {
    let account: UserAccount
    /// Nil for a request that does not count, or is refused.
    var slot: (any RequestSlot)?
    /// The part of ``slot`` that priority and fairness has given, if it has another part.
    var seats: (any RequestSlot)?
    /// What priority and fairness decided; nil for a request that does not count.
    var admission: Admission?
    /// Nil unless the request is refused.
    var retryAfterSeconds: Int?
    /// Whether it is refused because its user has too many unread responses.
    var lacksMemory: Bool = false
    /// The memory of the response, until its size is known.
    var reservation: UserPool.Share?
    /// The memory of the request's body, until it is read or discarded.
    var unread: UserPool.Share?
}

extension APIServer {
    /// Returns when a request may be executed.
    ///
    /// - Throws: 429.
    func admit(_ request: inout RequestContext) async throws(APIError) {
        if let connection = request.sender?.connection,
            request.target.isResource || !HealthCheck.isAsked(by: request.target)
        {
            try charge(connection, to: request.caller)
        }
        guard request.place == nil, !request.opensCall else { return }
        var unread: UserPool.Share?
        if request.unreadBytes >= ResponseDelivery.countedBytesMin {
            unread = uploadMemory.take(request.unreadBytes, for: UserAccount(request.caller))
            if unread == nil { throw .tooManyBodies }
        }
        let queued: ContinuousClock.Instant? = request.arrival == nil ? nil : .now
        request.place = await place(for: request)
        request.place?.unread = unread
        if let queued { request.arrival?.waiting.add(since: queued) }
        guard let seconds = request.place?.retryAfterSeconds else { return }
        if request.arrival != nil { metrics.recordTermination(requestClass(of: request), code: 429) }
        let refusal: APIError =
            request.place?.lacksMemory == true ? .tooManyResponses : .tooManyRequests(retryAfterSeconds: seconds)
        throw refusal.triggered(by: .flowControl)
    }

    /// Lists and watches also need response memory, as do all requests of a user that is far above its limit. A request
    /// waits for memory without seats, and then queues for seats again.
    private func place(for request: RequestContext) async -> RequestSeats {
        var place = await seat(request)
        guard request.waitsForMemory, place.retryAfterSeconds == nil else { return place }
        let (account, verb) = (place.account, request.target.verb)
        guard verb == "list" || verb == "watch" || verb == "deletecollection" || responseMemory.isOverdrawn(account)
        else {
            return place
        }
        place.reservation = responseMemory.take(ResponseDelivery.reservedBytes, for: account)
        guard place.reservation == nil else { return place }
        place.slot.take()?.release()
        let waited = await within(.nanoseconds(request.query.waitNanosecondsMax)) { [responseMemory] in
            await responseMemory.wait(toTake: ResponseDelivery.reservedBytes, for: account)
        }
        guard case let reservation?? = waited else {
            (place.retryAfterSeconds, place.lacksMemory) = (1, true)
            return place
        }
        place = await seat(request)
        place.reservation = reservation
        return place
    }

    private func seat(_ request: RequestContext) async -> RequestSeats {
        // Connections to pods last as long as their clients like.
        guard let flow = limits.flow, !request.target.isLongRunning || request.target.verb == "watch" else {
            let account = UserAccount(request.caller)
            // Without priority and fairness, there are no queues to wait in.
            guard !request.isPatient else { return RequestSeats(account: account) }
            let slot = limits.slot(for: request.target, of: request.caller)
            return RequestSeats(account: account, slot: slot, retryAfterSeconds: slot == nil ? 1 : nil)
        }
        let digest = RequestDigest(request.target, by: request.caller, listLimit: request.listLimit)
        let admission = await flow.admit(
            digest, waitNanosecondsMax: request.isPatient ? nil : request.query.waitNanosecondsMax)
        let account = UserAccount(user: request.caller.name, isExempt: admission.isExempt)
        switch admission.result {
        case .refused(let seconds):
            return RequestSeats(account: account, admission: admission, retryAfterSeconds: seconds)
        case .admitted(let seats):
            return RequestSeats(account: account, slot: slot(seats, flow, request.target, digest), admission: admission)
        }
    }

    private func slot(
        _ seats: Seats, _ flow: FlowController, _ target: RequestTarget, _ digest: RequestDigest
    ) -> any RequestSlot {
        guard target.verb == "watch" else { return seats }
        // An index leads the changes of pods to the watches of their nodes.
        let isIndexed = target.resource == "pods" && target.fieldSelector.contains("spec.nodeName=")
        return WatchSlot(seats, isIndexed ? nil : flow.count(watch: digest))
    }
}

extension RequestDigest {
    fileprivate convenience init(_ target: borrowing RequestTarget, by caller: borrowing UserInfo, listLimit: Int?) {
        self.init(
            user: caller.name, groups: caller.groups, verb: target.verb, path: target.path,
            isResource: target.isResource, group: target.group, version: target.version, resource: target.resource,
            subresource: target.subresource ?? "", namespace: target.namespace ?? "",
            name: target.onlyName, listLimit: listLimit)
    }
}

extension RequestTarget {
    /// The most objects that the response lists or begins with, 0 for no limit; nil if it has no list of several
    /// objects.
    func listLimit(_ query: QueryParameters) -> Int? {
        guard name == nil, selectedName == nil else { return nil }
        switch verb {
        case "list": return query["limit"].flatMap { Int($0) } ?? 0
        case "watch":
            let version = query["resourceVersion"] ?? ""
            return version.isEmpty || version == "0" || query.flag("sendInitialEvents") ? 0 : nil
        default: return nil
        }
    }
}

extension QueryParameters {
    private static let minute: Int64 = 60_000_000_000

    /// A quarter of the time that the client gives the request, or of a minute.
    fileprivate var waitNanosecondsMax: Int64 {
        guard let text = self["timeout"] else { return Self.minute / 4 }
        do throws(GoDurationError) {
            let limit = try GoDuration(parsing: text).nanoseconds
            return limit > 0 ? min(limit, Self.minute) / 4 : Self.minute / 4
        } catch {
            // Only a watch has gone so far with an invalid time, which it does not use.
            return Self.minute / 4
        }
    }
}

extension APIError {
    static let tooManyResponses: APIError = .tooManyRequests(
        "this user has too many unread responses and open batches: read or close them, and send fewer at a time")
}

extension APIResponse {
    /// 429, with Kubernetes' message.
    static func refusal(_ error: APIError) -> APIResponse {
        APIResponse(
            status: 429, contentType: "text/plain; charset=utf-8",
            headers: [
                ("retry-after", "\(error.details?.retryAfterSeconds ?? 1)"), ("x-content-type-options", "nosniff"),
            ],
            body: .bytes(Array("\(error.message)\n".utf8)))
    }

    /// Adds which flow schema and priority level a request had. Their names would tell clients how they are seen.
    mutating func add(_ admission: Admission) {
        // With those that every response gets.
        headers.reserveCapacity(headers.count + 4)
        if !admission.schemaUID.isEmpty { headers.append(("x-kubernetes-pf-flowschema-uid", admission.schemaUID)) }
        if !admission.levelUID.isEmpty { headers.append(("x-kubernetes-pf-prioritylevel-uid", admission.levelUID)) }
    }
}
