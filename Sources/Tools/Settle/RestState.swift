import APIErrors
import CommandSupport
import Wire

/// All that `martlet settle` has observed, and what follows from it. Uses no client and no clock.
struct RestState {
    var changes: ClusterChanges
    /// By resource.
    var kinds: [String: String] = [:]
    /// Why the next result must wait, by resource or path.
    var failures: [String: String] = [:]
    /// The failures of the last discovery, by API version.
    var undiscovered: [String: String] = [:]
    /// The API versions that the last discovery was denied, or whose extension API server is down.
    var unavailable: [String: APIError] = [:]
    /// Why resources and API versions were not listed.
    var unlisted: [String: APIError] = [:]
    /// Why resources were only listed in the last quiet period.
    var unwatched: [String: APIError] = [:]
    /// Nothing has been missed since this time.
    var observedSince: Duration = .zero
    /// Why the server's write log is not used; nil if it is.
    var missingLog: String?
    private(set) var hasLog: Bool = false
    var isListed: Bool = false
    private var repeated: [RepeatedWrite] = []
    private var unretried: [String] = []
    /// When an injected fault last kept a change from a client, or a retry was due.
    private var lastWithheld: Duration = .zero

    private let rules: [IgnoreRule]

    init(ignoring rules: [IgnoreRule]) {
        self.rules = rules
        changes = ClusterChanges(ignoring: rules)
    }

    /// What could not be listed or watched, and no rule leaves out.
    private var unobserved: [String: APIError] {
        guard !rules.contains(where: { $0.text == IgnoreRule.unreadable }) else { return [:] }
        return unlisted.merging(unwatched) { first, _ in first }.filter { resource, _ in
            !rules.contains { $0.covers(ObjectName(kind: kinds[resource] ?? resource, namespace: "", name: "")) }
        }
    }

    /// Whether the last lists and watches have missed nothing.
    var isComplete: Bool { failures.isEmpty && unobserved.isEmpty }

    /// Waiting does not help against missing permissions.
    func checkPermissions() throws(APIError) {
        let forbidden: [String] = unobserved.filter { $0.value.code == 403 }.keys.sorted()
        guard !forbidden.isEmpty else { return }
        throw .failure(
            "you may not list or watch \(forbidden.listing(atMost: 10)); get that permission, or leave them out with "
                + "--ignore \(IgnoreRule.unreadable)")
    }

    mutating func read(log: Value, namespace: String?, now: Duration) {
        hasLog = true
        let writes: [RepeatedWrite] = log.items("repeated").map { RepeatedWrite($0, kinds: kinds, now: now) }
            .filter { !changes.ignores($0) && !($0.author.isBuiltIn && $0.isRoutine) }
        // The work for a namespace may be held up by a cluster-scoped object.
        repeated = writes.filter {
            namespace == nil || $0.object.namespace == namespace || $0.object.namespace.isEmpty && !$0.isRoutine
        }
        unretried = log.items("unretried").compactMap(\.asString)
        if let withheld = log.integer("withheld"), withheld <= changes.revision { lastWithheld = now }
    }

    private func lastWrite(quiet: Duration) -> Duration {
        repeated.filter { !$0.author.isBuiltIn && !$0.isResync(quiet: quiet) }.map(\.last).reduce(changes.last, max)
    }

    private func faultsEnd(quiet: Duration) -> Duration { lastWithheld + quiet }

    /// Whether nothing but injected faults can keep the cluster from rest.
    func isUnwritten(for quiet: Duration, at now: Duration) -> Bool {
        now >= lastWrite(quiet: quiet) + quiet && !repeated.contains { $0.isExpectedAgain(at: now) }
    }

    func isQuiet(for quiet: Duration, at now: Duration) -> Bool {
        isUnwritten(for: quiet, at: now) && now >= faultsEnd(quiet: quiet) && now >= observedSince + quiet
    }

    /// - Parameter time: From the start of the command to its end.
    /// - Throws: If the time is over, but not because of writes.
    func report(isAtRest: Bool, quiet: Duration, time: ClosedRange<Duration>, authors: [UInt64: Author])
        throws(APIError) -> RestReport
    {
        let now: Duration = time.upperBound
        let middle: Duration = (time.lowerBound + now) / 2
        let isRetrying: Bool = repeated.contains { $0.isExpectedAgain(at: now) }
        let since: Duration = isAtRest ? time.lowerBound : isRetrying ? middle : min(middle, lastWrite(quiet: quiet))
        var report = RestReport(
            isAtRest: isAtRest, objectCount: changes.objectCount,
            changing: isAtRest ? [] : changes.histories(since: since, authors: authors))
        report.repeated = repeated.filter { !$0.isRoutine || $0.last >= since || $0.isExpectedAgain(at: now) }.sorted {
            ($0.rank, $1.count, "\($0.object)") < ($1.rank, $0.count, "\($1.object)")
        }
        let isWritten: Bool = !report.changing.isEmpty || repeated.contains { !$0.author.isBuiltIn && $0.last >= since }
        let isOnlyUnobserved: Bool = !isComplete && isUnwritten(for: quiet, at: now)
        guard isAtRest || (isRetrying || isWritten) && !isOnlyUnobserved else {
            throw .failure(delay(quiet: quiet, now: now))
        }
        report.unwatched = Self.notes(unlisted, verb: "list") + Self.notes(failures)
        report.unchecked = Self.notes(unwatched, verb: "watch").map {
            "objects that came and went between two lists of \($0)"
        }
        if let missingLog { report.unchecked.append("authors, and empty or rejected writes (\(missingLog))") }
        if !isAtRest, now < faultsEnd(quiet: quiet) {
            report.unchecked.append("reactions to events that --faults withholds")
        }
        if !unretried.isEmpty {
            report.unchecked.append("later retries of what --faults has refused: \(unretried.listing(atMost: 5))")
        }
        if isAtRest, quiet <= .seconds(15), changes.hasObjects(of: "horizontalpodautoscalers.autoscaling") {
            report.unchecked.append("autoscalers, which act every 15 seconds by default (use --for 20s)")
        }
        return report
    }

    private func delay(quiet: Duration, now: Duration) -> String {
        if let failure = Self.notes(failures).first { return "could not read \(failure); check the server" }
        if let gap = Self.notes(unobserved, verb: "read").first {
            return "could not observe \(gap); check its server, or leave it out with --ignore \(IgnoreRule.unreadable)"
        }
        guard isListed else { return "the objects could not be listed in time; check the server, or raise --timeout" }
        return now < faultsEnd(quiet: quiet)
            ? "a client may not have caught up after an injected fault; check that it retries, or raise --timeout"
            : "no change was seen, but the server has not confirmed that in time; check it, or raise --timeout"
    }

    private static func notes(_ errors: [String: APIError], verb: String) -> [String] {
        notes(errors.mapValues { $0.code == 403 ? "you may not \(verb) them" : $0.message })
    }

    /// One for each reason.
    private static func notes(_ reasons: [String: String]) -> [String] {
        Dictionary(grouping: reasons, by: \.value)
            .map { "\($0.value.map(\.key).sorted().listing(atMost: 60)): \($0.key)" }.sorted()
    }
}
