import APIErrors
import Authentication
import Authorization
import Registry
import StoreCore
import Synchronization
import Wire

/// What no watch shows, for `martlet settle`: the author of each revision, and the writes that change nothing. Only
/// test clusters have one.
public final class WriteLog: Sendable {
    /// A write that is being executed.
    final class Pending: Sendable {
        fileprivate let operation: Operation

        fileprivate init(_ operation: Operation) { self.operation = operation }
    }

    private struct Key: Hashable {
        let client: ClientName
        let verb: String
        let resource: String
        let subresource: String
        let namespace: String
        var name: String

        func hasObject(of other: Key) -> Bool {
            name == other.name && resource == other.resource && namespace == other.namespace
        }
    }

    /// The writes since the last one with an effect or with another result.
    private struct Streak {
        var count: Int = 0
        /// Nil for writes that succeed.
        var reason: StatusReason?
        var code: Int = 200
        var message: String = ""
        var last: ContinuousClock.Instant = .now
        /// Before the last write, and before the one before.
        var pause: Duration = .zero
        var earlierPause: Duration = .zero
        /// Until when a backoff would repeat the write.
        var backoffEnd: ContinuousClock.Instant = .now

        mutating func setResult(_ error: APIError?, of key: Key) {
            reason = error?.reason
            code = error?.code ?? 200
            // A message may quote any value of its object.
            message =
                key.resource == "secrets" ? "" : String((error?.message ?? "").prefix(WriteLog.messageCharactersMax))
            touch()
        }

        mutating func touch() {
            let latest: Duration = last.duration(to: .now)
            last = .now
            // An event causes an early retry, but does not reset a backoff.
            if last < backoffEnd, latest < pause, pause * 2 >= earlierPause * 3, pause <= earlierPause * 3 { return }
            backoffEnd = last + latest * 5 / 2
            earlierPause = pause
            pause = latest
        }
    }

    private struct State {
        var authors: [(revision: Revision, client: ClientName)] = []
        var streaks: [Key: Streak] = [:]
        /// The clients' writes that have failed with 429 or 5xx and still need a retry.
        var unfinished: [Key: Streak] = [:]
        /// The resources with a rejected create. Only their creates are decoded again for their names.
        var rejecting: Set<String> = []
    }

    static let path: String = "/martlet/writes"
    /// At each limit, the older half is forgotten.
    private static let authorsMax: Int = 100_000
    private static let streaksMax: Int = 10_000
    /// Further writes are not recorded.
    private static let unfinishedMax: Int = 1_000
    private static let messageCharactersMax: Int = 400
    static let ignored: Set<String> = ["events", "events.events.k8s.io", "leases.coordination.k8s.io"]

    private let state: Mutex<State> = Mutex(State())

    public init() {}

    /// The revisions of an atomic batch are provisional.
    private static func covers(_ request: RequestContext) -> Bool {
        request.target.isResource && Operation.Verb(rawValue: request.target.verb)?.isChange == true
            && request.batch == nil && !request.caller.name.isEmpty
            && !ignored.contains(request.target.resourceWithGroup)
    }

    func begin(_ operation: inout Operation, of request: RequestContext) -> Pending? {
        guard Self.covers(request) else { return nil }
        operation.receipt = WriteReceipt { [self, client = ClientName(of: request)] revision in
            state.withLock { state in
                if state.authors.count >= Self.authorsMax { state.authors.removeFirst(Self.authorsMax / 2) }
                state.authors.append((revision, client))
            }
        }
        return Pending(operation)
    }

    /// - Parameter pending: Nil if the request has failed before it was decoded.
    func end(_ pending: Pending?, of request: RequestContext, error: APIError?, _ registry: Registry) {
        let operation: Operation? = pending?.operation
        guard Self.covers(request), !(operation?.write.isDryRun ?? (request.query["dryRun"] != nil)) else { return }
        let target: RequestTarget = request.target
        let unnamed = Key(
            client: ClientName(of: request), verb: target.verb, resource: target.resourceWithGroup,
            subresource: target.subresource ?? "", namespace: target.namespace ?? "", name: target.name ?? "")
        var key: Key = unnamed
        if let operation, operation.verb == .create, key.name.isEmpty, needsName(in: key.resource, error) {
            key.name = String(registry.sentName(in: operation).prefix(Self.messageCharactersMax))
        }
        // Reviews, tokens and connections succeed without storing anything.
        let hasEffect: Bool =
            operation?.receipt?.hasWritten == true || error == nil && (operation?.verb ?? .create) == .create
        if let error, error.code == 429 || error.code >= 500, error.trigger != .storeOutcomeUnknown {
            if request.sender != nil, let operation, registry.isCurrent(operation, name: key.name) {
                awaitRetry(of: key, after: error)
            }
        } else {
            finish(key, forAllClients: hasEffect && (operation?.verb == .create || operation?.verb == .delete))
        }
        // The built-in controllers are not under test, but their rejections tell of the objects that they were given.
        guard !hasEffect, error != nil || request.sender != nil else {
            return state.withLock { state in
                state.streaks[key] = nil
                state.streaks[unnamed] = nil
                // Clients are rejected while a namespace terminates, too.
                if unnamed.resource == "namespaces", operation?.verb == .delete || unnamed.subresource == "finalize" {
                    state.streaks = state.streaks.filter { $0.key.namespace != unnamed.name }
                    state.unfinished = state.unfinished.filter { $0.key.namespace != unnamed.name }
                }
            }
        }
        // A client may choose another name for each attempt.
        if key != unnamed, error != nil, error?.code != 409, state.withLock({ $0.streaks[key] == nil }) {
            add(unnamed, error)
        }
        add(key, error)
    }

    private func awaitRetry(of key: Key, after error: APIError) {
        state.withLock { state in
            guard state.unfinished.count < Self.unfinishedMax else { return }
            var streak: Streak = state.unfinished[key] ?? Streak()
            streak.count += 1
            streak.setResult(error, of: key)
            state.unfinished[key] = streak
        }
    }

    /// Any write of the same object counts as the retry, since the client has decided again.
    private func finish(_ key: Key, forAllClients: Bool) {
        state.withLock { state in
            state.unfinished = state.unfinished.filter { failed, _ in
                !failed.hasObject(of: key) || !forAllClients && failed.client != key.client
            }
        }
    }

    private func needsName(in resource: String, _ error: APIError?) -> Bool {
        state.withLock { state in
            if error != nil { state.rejecting.insert(resource) }
            return state.rejecting.contains(resource)
        }
    }

    private func add(_ key: Key, _ error: APIError?) {
        state.withLock { state in
            // Such a failure, injected or real, is not the client's mistake. It still lengthens the client's backoff.
            if let error, [.flowControl, .storeUnavailable, .storeOutcomeUnknown].contains(error.trigger) {
                state.streaks[key]?.touch()
                return
            }
            if state.streaks.count >= Self.streaksMax {
                let median: ContinuousClock.Instant = state.streaks.values.map(\.last).sorted()[Self.streaksMax / 2]
                state.streaks = state.streaks.filter { $0.value.last > median }
            }
            var streak: Streak = state.streaks[key] ?? Streak()
            // A write that alternates between two results is still a repeated one.
            streak.count = streak.reason == error?.reason ? streak.count + 1 : min(streak.count + 1, 2)
            streak.setResult(error, of: key)
            state.streaks[key] = streak
        }
    }

    /// - Parameter query: With `authorsFrom`, the response has the authors from that revision on. `pauseFailures`
    ///   pauses the random failures.
    func response(_ query: QueryParameters, faults: InjectedFaults?) -> APIResponse {
        if query["pauseFailures"] != nil { faults?.pauseRandomFailures() }
        let first: Int64? = query["authorsFrom"].flatMap { Int64($0) }
        let authors: [(revision: Revision, client: ClientName)] =
            first.map { first in state.withLock { $0.authors.filter { $0.revision.number >= first } } } ?? []
        let unfinished: [Key: Streak] = state.withLock { $0.unfinished }
        let streaks: [Key: Streak] = state.withLock { $0.streaks.filter { $0.value.count > 1 } }
            .merging(unfinished) { $1 }
        var document = ValueMap()
        document["authors"] = .list(
            Dictionary(grouping: authors, by: \.client).map { client, writes in
                var fields: ValueMap = Self.fields(of: client)
                fields["revisions"] = .list(writes.map { .int($0.revision.number) })
                return .map(fields)
            })
        document["repeated"] = .list(
            streaks.map { Self.value(of: $0.value, $0.key, isUnfinished: unfinished[$0.key] != nil) })
        document["withheld"] = faults?.oldestWithheld.map { .int($0.number) }
        document["unretried"] = faults.map { .list($0.unretried.sorted().map { .string($0) }) }
        return APIResponse(status: 200, contentType: "application/json", body: .bytes(Value.map(document).json))
    }

    private static func fields(of client: ClientName) -> ValueMap {
        var fields = ValueMap()
        fields["author"] = .string(client.description)
        fields["builtIn"] = .bool(client.program == nil)
        return fields
    }

    private static func value(of streak: Streak, _ key: Key, isUnfinished: Bool) -> Value {
        var fields: ValueMap = Self.fields(of: key.client)
        fields["verb"] = .string(key.verb)
        fields["resource"] = .string(key.resource)
        fields["subresource"] = .string(key.subresource)
        fields["namespace"] = .string(key.namespace)
        fields["name"] = .string(key.name)
        fields["count"] = .int(Int64(streak.count))
        fields["code"] = .int(Int64(streak.code))
        fields["unfinished"] = .bool(isUnfinished)
        fields["message"] = .string(streak.message)
        fields["ageMilliseconds"] = .int(Int64(streak.last.duration(to: .now) / .milliseconds(1)))
        fields["earlierPauseMilliseconds"] = .int(Int64(streak.earlierPause / .milliseconds(1)))
        fields["pauseMilliseconds"] = .int(Int64(streak.pause / .milliseconds(1)))
        return .map(fields)
    }
}
