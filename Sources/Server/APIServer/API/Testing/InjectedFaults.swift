import APIErrors
import Authentication
import Authorization
import Registry
import StoreCore
import Synchronization
import Wire

/// Gives some clients of a test cluster the faults that any API server can produce, as ``FaultSchedule`` chooses them.
///
/// A fault is counted when it happens: a watch without events is never late, and a rejected write loses no response.
public final class InjectedFaults: Sendable {
    /// What happens to a request that has been executed.
    typealias Effect = @Sendable (Outcome) throws(APIError) -> Void
    private typealias Report = @Sendable (Counter, String) -> Void
    private typealias Detour = @Sendable ([WatchSession.Item]) async -> [WatchSession.Item]

    private enum Counter: String, CaseIterable {
        case refused = "refused requests", lost = "lost responses"
        case late = "late watches", expired = "expired watches", ended = "ended watches"
    }

    private struct Series: Hashable {
        let client: ClientName
        let name: String
    }

    private struct State {
        var schedules: [Series: FaultSchedule] = [:]
        var backoffs: [ClientName: ClientBackoff] = [:]
        /// The numbers of the requests that were spared a fault of their cycle, by verb and resource.
        var spared: [String: Set<Int>] = [:]
        /// The prefixes that have matched a client, and those whose clients have got a fault.
        var usedPrefixes: Set<String> = []
        var faultedPrefixes: Set<String> = []
        var counts: [Counter: Int] = [:]
        var matched: Set<ClientName> = []
        var others: Set<ClientName> = []
        /// Until when a client may be waiting to repeat a failed request.
        var retryEnd: ContinuousClock.Instant = .now
        var randomFailuresStart: ContinuousClock.Instant = .now
        /// The first revision of each group of events that is being held back.
        var held: [Revision] = []
        /// The clients that have to list or watch again, and the first revision that they lack.
        var interrupted: [Series: (revision: Revision, deadline: ContinuousClock.Instant)] = [:]
    }

    /// Ends the User-Agent of `martlet settle`, which only observes a test, often as the same user.
    public static let observerSuffix: String = " (settle)"
    private static let namedClientsMax: Int = 20
    private static let seriesMax: Int = 100_000
    private static let hidingTime: Duration = .seconds(3)
    /// How long a client is expected back after a failure. No request can be taken for the retry, since another worker
    /// may have sent it.
    private static let retryTime: Duration = .seconds(10)
    /// How long an informer is expected back after an expiry or a failure.
    private static let relistTime: Duration = .seconds(30)
    /// Longer than the interval at which `martlet settle` asks.
    private static let pauseTime: Duration = .seconds(2)

    private let prefixes: [String]
    private let seed: UInt64
    private let log: @Sendable (String) -> Void
    private let state: Mutex<State> = Mutex(State())

    /// - Parameter prefixes: Of the user names or the User-Agent headers of the clients.
    public init(prefixes: [String], seed: UInt64, log: @escaping @Sendable (String) -> Void) {
        (self.prefixes, self.seed, self.log) = (prefixes, seed, log)
    }

    // MARK: Results

    /// Whether the clients of each prefix have got a fault.
    public var hasInjected: Bool { state.withLock { $0.faultedPrefixes.isSuperset(of: prefixes) } }

    /// The line for the end of a test. It begins with `faults: 0` unless ``hasInjected``.
    public var summary: String {
        let now: State = state.withLock { $0 }
        func names(_ clients: Set<ClientName>) -> String { clients.map(\.description).sorted().joined(separator: ", ") }
        let unused: [String] = prefixes.filter { !now.usedPrefixes.contains($0) }
        guard unused.isEmpty else {
            let seen: String = names(now.matched.union(now.others))
            return "faults: 0, because no client's User-Agent or user name begins with "
                + "\(unused.joined(separator: " or ")); "
                + (seen.isEmpty ? "no client has sent an authorized request for objects" : "choose from: \(seen)")
        }
        let missed: [String] = prefixes.filter { !now.faultedPrefixes.contains($0) }
        guard missed.isEmpty else {
            return "faults: 0 with seed \(seed) for \(missed.joined(separator: " and ")), because of too few requests; "
                + "six with the same verb and resource get a fault with every seed"
        }
        let parts: [String] = Counter.allCases.map { "\($0.rawValue) \(now.counts[$0] ?? 0)" }
        return "faults: \(now.counts.values.reduce(0, +)) with seed \(seed) for \(names(now.matched)): "
            + parts.joined(separator: ", ") + Self.note(onSpared: now.spared)
    }

    private static func note(onSpared spared: [String: Set<Int>]) -> String {
        guard !spared.isEmpty else { return "" }
        let names: [String] = spared.flatMap { kind, numbers in numbers.map { ($0, kind) } }.sorted { $0 < $1 }
            .map { "\($1) #\($0)" }
        return "; not checked, so that a backoff could end: " + names.joined(separator: ", ")
    }

    /// The refused requests that their clients have not sent again.
    var unretried: [String] {
        state.withLock { state in
            state.backoffs.flatMap { client, backoff in backoff.unretried.map { "\($0) by \(client)" } }
        }
    }

    /// Random failures never end, so a client that polls would keep a cluster from rest without a pause.
    func pauseRandomFailures() { state.withLock { $0.randomFailuresStart = .now + Self.pauseTime } }

    /// The oldest change that a client has not seen yet because of a fault.
    var oldestWithheld: Revision? {
        state.withLock { state in
            if state.retryEnd > .now { return Revision.none }
            state.interrupted = state.interrupted.filter { $0.value.deadline > .now }
            return (state.held + state.interrupted.values.map(\.revision)).min()
        }
    }

    // MARK: Requests

    /// - Throws: The error of a request that must not be executed.
    func inject(into operation: inout Operation, of request: RequestContext) throws(APIError) -> Effect? {
        guard let agent = request.sender?.userAgent, !agent.hasSuffix(Self.observerSuffix) else { return nil }
        let used: [String] = matchingPrefixes(of: request, agent)
        guard !used.isEmpty else { return nil }
        let target: RequestTarget = request.target
        let cache = Series(client: ClientName(of: request), name: target.resourceWithGroup)
        let kind: String = "\(target.verb) \(cache.name)\(target.subresource.map { "/\($0)" } ?? "")"
        let object: String = [operation.namespace, target.name].compactMap { $0 }.joined(separator: "/")
        let action: String = object.isEmpty ? kind : "\(kind) \(object)"
        // Informers, leader election and Events have backoffs of their own.
        let isOfInformer: Bool =
            operation.verb == .watch || operation.verb == .list && request.query["resourceVersion"] != nil
        let step: String? = isOfInformer || WriteLog.ignored.contains(cache.name) ? nil : action
        guard let (fault, dice) = choose(for: operation, kind: kind, step: step, cache, isOfInformer: isOfInformer)
        else { return nil }
        let what: String = "\(action) by \(request.caller.name)"
        let report: Report = { [self] counter, text in
            count(counter, for: used)
            log("\(what) (\(agent.prefix(80))): \(text)")
        }
        switch fault {
        case .throttling, .refusal:
            let error: APIError =
                fault == .throttling ? .tooManyRequests().triggered(by: .flowControl) : Self.refusal(dice)
            report(.refused, "refused with \(error.code)")
            throw error
        case .loss:
            let error: APIError = dice.isMultiple(of: 2) ? .timeout() : .failure("etcdserver: request timed out")
            return { _ throws(APIError) in
                report(.lost, "executed, but the response is \(error.code)")
                throw error.triggered(by: .storeOutcomeUnknown)
            }
        case .expiry, .expiryAtDeletion:
            operation.watchFault = expiring(cache, atDeletion: fault == .expiryAtDeletion, report)
            return nil
        case .lateness:
            operation.watchFault = delaying(byMilliseconds: 500 + dice, report)
            return ending(after: .seconds(15), for: used)
        case .end: return ending(after: .seconds(1 + dice % 3), for: used)
        }
    }

    private static func refusal(_ dice: Int) -> APIError {
        let error: APIError =
            dice.isMultiple(of: 2)
            ? .failure("etcdserver: leader changed")
            : .serviceUnavailable("the server is currently unable to handle the request")
        return error.triggered(by: .storeUnavailable)
    }

    private func matchingPrefixes(of request: RequestContext, _ agent: String) -> [String] {
        let names: [String] = [request.user.name, request.caller.name, agent]
        let used: [String] = prefixes.filter { prefix in names.contains { $0.hasPrefix(prefix) } }
        let isMatch: Bool = !used.isEmpty
        state.withLock { state in
            state.usedPrefixes.formUnion(used)
            if isMatch, state.matched.count < Self.namedClientsMax { state.matched.insert(ClientName(of: request)) }
            if !isMatch, state.others.count < Self.namedClientsMax { state.others.insert(ClientName(of: request)) }
        }
        return used
    }

    /// - Parameter step: The request with its object, if it is a part of a reconcile.
    /// - Returns: The fault, and a random number below 1,000 for its details.
    private func choose(for operation: Operation, kind: String, step: String?, _ cache: Series, isOfInformer: Bool)
        -> (FaultSchedule.Fault, Int)?
    {
        // The operations of an atomic batch are only committed together, later.
        let isWrite: Bool = operation.verb.isChange && operation.batch == nil
        let series = Series(client: cache.client, name: kind)
        return state.withLock { state -> (FaultSchedule.Fault, Int)? in
            if state.schedules.count >= Self.seriesMax { (state.schedules, state.backoffs) = ([:], [:]) }
            var schedule: FaultSchedule = state.schedules[series] ?? FaultSchedule(kind, seed: seed)
            var fault: FaultSchedule.Fault? = schedule.next(
                operation.verb == .watch ? .watch : isWrite ? .write : .read,
                failsAtRandom: state.randomFailuresStart <= .now)
            let dice: Int = schedule.random(below: 1000)
            state.schedules[series] = schedule
            if let step {
                let isPromised: Bool = fault != nil && schedule.isInCycle
                fault = state.backoffs[series.client, default: ClientBackoff()]
                    .admit(fault, for: step, now: .now)
                if isPromised, fault == nil { state.spared[kind, default: []].insert(schedule.count) }
            }
            if fault?.failsRequest == true {
                if isOfInformer { state.interrupted[cache] = (Revision.none, .now + Self.relistTime) }
            } else if operation.verb == .list || operation.verb == .watch {
                state.interrupted[cache] = nil
            }
            return fault.map { ($0, dice) }
        }
    }

    private func count(_ counter: Counter, for used: [String]) {
        state.withLock { state in
            state.counts[counter, default: 0] += 1
            state.faultedPrefixes.formUnion(used)
            if counter == .refused || counter == .lost { state.retryEnd = .now + Self.retryTime }
        }
    }

    // MARK: Watches

    /// Is only counted, since it would fill the log.
    private func ending(after time: Duration, for used: [String]) -> Effect {
        { [self] outcome in
            guard case .watch(let session) = outcome else { return }
            Task { [weak session] in
                try await Task.sleep(for: time)
                guard let session else { return }
                count(.ended, for: used)
                session.end()
            }
        }
    }

    private func delaying(byMilliseconds delay: Int, _ report: @escaping Report) -> Detour {
        let isReported = Latch()
        return { [self] items in
            guard case .event(_, let first)? = items.first else { return items }
            if !isReported.isSet { report(.late, "its events are \(delay) ms late") }
            isReported.set()
            await hold(first.revision, for: .milliseconds(delay))
            return items
        }
    }

    /// Like a watch that falls behind until its history is compacted: nothing follows the hidden change but the error.
    private func expiring(_ cache: Series, atDeletion: Bool, _ report: @escaping Report) -> Detour {
        let isExpired = Latch()
        return { [self] items in
            guard !isExpired.isSet else { return [] }
            let begins: Bool = items.contains { item in
                guard case .event(let type, let event) = item else { return false }
                return !atDeletion || type == .deleted || event.isOfTerminatingObject
            }
            guard begins, case .event(_, let first)? = items.first else { return items }
            isExpired.set()
            report(.expired, "hides the events from resourceVersion \(first.revision) on, and expires with 410")
            await hold(first.revision, for: Self.hidingTime)
            state.withLock { $0.interrupted[cache] = (first.revision, .now + Self.relistTime) }
            return [.error(.expired("too old resource version"))]
        }
    }

    private func hold(_ revision: Revision, for time: Duration) async {
        state.withLock { $0.held.append(revision) }
        // Nothing cancels the task.
        try? await Task.sleep(for: time)
        state.withLock { state in
            if let index = state.held.firstIndex(of: revision) { state.held.remove(at: index) }
        }
    }
}
