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

/// The place of an HTTP request among those in flight.
struct RequestPlace {
    let account: UserAccount
    /// Nil for a request that does not count, or is refused.
    var slot: (any RequestSlot)?
    /// What priority and fairness decided; nil for a request that does not count.
    var admission: Admission?
    /// Nil unless the request is refused.
    var retryAfterSeconds: Int?
    /// The memory of the response, until its size is known.
    var reservation: UserPool.Share?
}

extension APIServer {
    /// Returns when a request may be executed, or is refused.
    ///
    /// Lists and watches also need response memory, as do all requests of a user that is far above its limit. A request
    /// waits for memory without seats, and then queues for seats again.
    func admit(_ target: RequestTarget, by caller: UserInfo, _ query: QueryParameters) async -> RequestPlace {
        var place = await seat(target, by: caller, query)
        let account = place.account
        let isLong = target.verb == "list" || target.verb == "watch" || target.verb == "deletecollection"
        guard place.retryAfterSeconds == nil, isLong || responseMemory.isOverdrawn(account) else { return place }
        place.reservation = responseMemory.take(ResponseDelivery.reservedBytes, for: account)
        guard place.reservation == nil else { return place }
        place.slot.take()?.release()
        let waited = await within(.nanoseconds(query.waitNanosecondsMax)) { [responseMemory] in
            await responseMemory.wait(toTake: ResponseDelivery.reservedBytes, for: account)
        }
        guard case let reservation?? = waited else {
            place.retryAfterSeconds = 1
            return place
        }
        place = await seat(target, by: caller, query)
        place.reservation = reservation
        return place
    }

    private func seat(_ target: RequestTarget, by caller: UserInfo, _ query: QueryParameters) async -> RequestPlace {
        // Connections to pods last as long as their clients like.
        guard let flow = limits.flow, !target.isLongRunning || target.verb == "watch" else {
            let account = UserAccount(caller)
            let slot = limits.slot(for: target, of: caller)
            return RequestPlace(account: account, slot: slot, retryAfterSeconds: slot == nil ? 1 : nil)
        }
        let digest = RequestDigest(target, by: caller, listLimit: target.listLimit(query))
        let admission = await flow.admit(digest, waitNanosecondsMax: query.waitNanosecondsMax)
        let account = UserAccount(user: caller.name, isExempt: admission.isExempt)
        switch admission.result {
        case .refused(let seconds):
            return RequestPlace(account: account, admission: admission, retryAfterSeconds: seconds)
        case .admitted(let seats):
            return RequestPlace(account: account, slot: slot(seats, flow, target, digest), admission: admission)
        }
    }

    func slowUpload(at place: RequestPlace) -> SlowUpload {
        SlowUpload(memory: uploadMemory, account: place.account, slot: place.slot)
    }

    private func slot(
        _ seats: Seats, _ flow: FlowController, _ target: RequestTarget, _ digest: RequestDigest
    ) -> any RequestSlot {
        guard target.verb == "watch" else { return seats }
        // An index leads the changes of pods to the watches of their nodes.
        let isIndexed = target.resource == "pods" && target.fieldSelector.contains("spec.nodeName=")
        return WatchSlot(seats, isIndexed ? nil : flow.count(watch: digest))
    }

    /// Returns the place of a request whose client limits the number of its requests, and so waits as long as it takes.
    ///
    /// - Throws: 429 if the priority level has no queues.
    func place(
        for target: RequestTarget, by caller: UserInfo, listLimit: Int?
    ) async throws(APIError) -> (any RequestSlot)? {
        guard let flow = limits.flow, !target.isLongRunning || target.verb == "watch" else { return nil }
        let digest = RequestDigest(target, by: caller, listLimit: listLimit)
        switch await flow.admit(digest, waitNanosecondsMax: nil).result {
        case .admitted(let seats): return slot(seats, flow, target, digest)
        case .refused(let seconds):
            throw .tooManyRequests("Too many requests, please try again later.", retryAfterSeconds: seconds)
        }
    }

    /// Returns the place of an operation by a component of this process.
    func place(for operation: Operation) async throws(APIError) -> (any RequestSlot)? {
        let list = operation.list
        let isLong =
            operation.verb == .list
            || operation.verb == .watch
                && (list.sendsInitialEvents == true || ["", "0"].contains(list.resourceVersion))
        return try await place(
            for: operation.target, by: operation.caller, listLimit: isLong && operation.name == nil ? list.limit : nil)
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

extension APIResponse {
    /// 429, with Kubernetes' message.
    static func refusal(retryAfterSeconds seconds: Int) -> APIResponse {
        APIResponse(
            status: 429, contentType: "text/plain; charset=utf-8",
            headers: [("retry-after", "\(seconds)"), ("x-content-type-options", "nosniff")],
            body: .bytes(Array("Too many requests, please try again later.\n".utf8)))
    }

    /// Adds which flow schema and priority level a request had. Their names would tell clients how they are seen.
    mutating func add(_ admission: Admission) {
        // With those that every response gets.
        headers.reserveCapacity(headers.count + 4)
        if !admission.schemaUID.isEmpty { headers.append(("x-kubernetes-pf-flowschema-uid", admission.schemaUID)) }
        if !admission.levelUID.isEmpty { headers.append(("x-kubernetes-pf-prioritylevel-uid", admission.levelUID)) }
    }
}
