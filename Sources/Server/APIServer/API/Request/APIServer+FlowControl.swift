import APIErrors
import Authentication
import Authorization
import FlowControl
import Kubernetes
import Registry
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
    /// Nil for a request that does not count, or is refused.
    var slot: (any RequestSlot)?
    /// What priority and fairness decided; nil for a request that does not count.
    var admission: Admission?
    /// Nil unless the request is refused.
    var retryAfterSeconds: Int?
}

extension APIServer {
    /// Returns when a request may be executed, or is refused.
    func admit(_ target: RequestTarget, by caller: UserInfo, _ query: QueryParameters) async -> RequestPlace {
        guard let flow = limits.flow else {
            let slot = limits.slot(for: target, of: caller)
            return RequestPlace(slot: slot, retryAfterSeconds: slot == nil ? 1 : nil)
        }
        // Connections to pods last as long as their clients like.
        guard !target.isLongRunning || target.verb == "watch" else { return RequestPlace() }
        let digest = RequestDigest(target, by: caller, listLimit: target.listLimit(query))
        let admission = await flow.admit(digest, waitNanosecondsMax: query.waitNanosecondsMax)
        switch admission.result {
        case .refused(let seconds): return RequestPlace(admission: admission, retryAfterSeconds: seconds)
        case .admitted(let seats): return RequestPlace(slot: slot(seats, flow, target, digest), admission: admission)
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
    fileprivate convenience init(_ target: RequestTarget, by caller: UserInfo, listLimit: Int?) {
        self.init(
            user: caller.name, groups: caller.groups, verb: target.verb, path: target.path,
            isResource: target.isResource, group: target.group, version: target.version, resource: target.resource,
            subresource: target.subresource ?? "", namespace: target.namespace ?? "",
            name: target.name ?? target.selectedName ?? "", listLimit: listLimit)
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
