import APIClient
import APIErrors
import Kubernetes
import Posix
import Synchronization
import Timeouts
import Wire

/// Lists and watches all resources of a cluster until they are at rest.
///
/// A watch may be late or broken, and new kinds may appear. So each quiet period is confirmed by new lists.
package final class RestObserver: Sendable {
    private typealias Position = (address: ResourceAddress, version: ResourceVersion)

    private let client: any APIClient
    private let namespace: String?
    private let quiet: Duration
    private let rules: [IgnoreRule]
    private let time: SystemTime = SystemTime()
    private let state: Mutex<RestState>

    private static let ignored: Set<String> = ["events", "events.events.k8s.io", "leases.coordination.k8s.io"]
    private static let logPath: String = "/martlet/writes"
    /// Open watches do not count.
    private static let concurrentRequestsMax: Int = 16
    private static let pollInterval: Duration = .milliseconds(200)
    /// For the authors, which are read after the timeout.
    private static let lastReadTime: Duration = .seconds(10)

    package init(client: any APIClient, namespace: String?, quiet: Duration, ignoring rules: [IgnoreRule] = []) {
        self.client = client
        self.namespace = namespace
        self.quiet = quiet
        self.rules = rules
        state = Mutex(RestState(ignoring: rules))
    }

    package func wait(timeout: Duration) async throws(APIError) -> RestReport {
        let start: Duration = time.uptime
        let end: APIError?? = await within(timeout) { [self] in
            do throws(APIError) { try await observe() } catch { return error }
            return nil
        }
        if case let error?? = end { throw error }
        let seen: RestState = state.withLock { $0 }
        let now: Duration = time.uptime
        let authors: [UInt64: Author] = end == nil ? await self.authors(in: seen) : [:]
        var report: RestReport = try seen.report(
            isAtRest: end != nil, quiet: quiet, time: start...now, authors: authors)
        report.unchecked += rules.filter { $0.text != IgnoreRule.unreadable }.map { "\($0.text) (--ignore)" }
        return report
    }

    /// Returns when the cluster is at rest, or the task is cancelled.
    private func observe() async throws(APIError) {
        var addresses: [ResourceAddress] = try await resources()
        try await checkNamespace()
        await readLog()
        var hasWatched: Bool = false
        var wasComplete: Bool = false
        while !Task.isCancelled {
            let start: Duration = time.uptime
            // A fault after the quiet period has hidden nothing in it.
            let wasQuiet: Bool = wasComplete && state.withLock { $0.isQuiet(for: quiet, at: start) }
            let positions: [Position] = try await list(addresses)
            if !wasComplete { update { $0.observedSince = time.uptime } }
            // The permissions for a new kind may come just after it.
            if hasWatched { try state.withLock { $0 }.checkPermissions() }
            await readLog()
            if wasQuiet, state.withLock({ $0.isComplete && $0.isUnwritten(for: quiet, at: start) }) { return }
            await watchUntilQuiet(from: positions)
            hasWatched = true
            wasComplete = state.withLock { $0.isComplete }
            // Over HTTP/1.1, the watches may have taken all connections, which are still closing.
            if state.withLock({ !$0.unwatched.isEmpty }) { _ = await pause() }
            addresses = try await resources()
        }
    }

    /// What a cancelled task sees is no fact about the cluster.
    private func update(_ change: (inout RestState) -> Void) {
        if !Task.isCancelled { state.withLock { change(&$0) } }
    }

    // MARK: Lists and watches

    private func list(_ addresses: [ResourceAddress]) async throws(APIError) -> [Position] {
        var positions: [Position] = []
        var failures: [String: String] = state.withLock { $0.undiscovered }
        var unlisted: [String: APIError] = state.withLock { $0.unavailable }
        for (address, result) in zip(addresses, await Self.concurrently(addresses, list(all:))) {
            let resource: String = address.type.qualifiedResource
            do throws(APIError) { positions.append((address, try result.get())) } catch {
                if [403, 404, 405].contains(error.code) || error.isOutage(of: address.type.apiVersion) {
                    unlisted[resource] = error
                } else {
                    failures[resource] = error.message
                }
            }
        }
        guard !positions.isEmpty || !failures.isEmpty else {
            throw .failure("you may list nothing here; try --namespace, or another user")
        }
        update {
            $0.failures = failures
            $0.unlisted = unlisted
            $0.isListed = true
        }
        return positions
    }

    private func list(all address: ResourceAddress) async throws(APIError) -> ResourceVersion {
        var page: ObjectList = try await client.list(address, ListOptions(limit: 500))
        var items: [StoredObject] = page.items
        while let token = page.continuation {
            page = try await client.list(address, ListOptions(limit: 500, continuation: token))
            items += page.items
        }
        try state.withLock { state throws(APIError) in
            try state.changes.replace(
                address.type.qualifiedResource, with: items, at: page.resourceVersion.revision, now: time.uptime)
        }
        return page.resourceVersion
    }

    private func watchUntilQuiet(from positions: [Position]) async {
        update { $0.unwatched = [:] }
        await withDiscardingTaskGroup { group in
            for first in stride(from: 0, to: positions.count, by: Self.concurrentRequestsMax) {
                let some: [Position] = Array(positions[first...].prefix(Self.concurrentRequestsMax))
                for (position, opened) in zip(some, await Self.concurrently(some, watch(from:))) {
                    group.addTask { await self.follow(opened, from: position) }
                }
            }
            await waitForQuiet()
            group.cancelAll()
        }
    }

    private func watch(from position: Position) async throws(APIError) -> any WatchStream {
        try await client.watch(position.address, WatchOptions(resourceVersion: position.version))
    }

    /// After an error, the next list finds what has changed.
    private func follow(_ opened: Result<any WatchStream, APIError>, from start: Position) async {
        let resource: String = start.address.type.qualifiedResource
        var position: Position = start
        do throws(APIError) {
            var stream: any WatchStream = try opened.get()
            defer { stream.cancel() }
            while true {
                while let event = await stream.next() {
                    try state.withLock { state throws(APIError) in
                        try state.changes.apply(event, of: resource, now: time.uptime)
                    }
                    position.version = event.position ?? position.version
                }
                guard await pause() else { return }
                stream = try await watch(from: position)
            }
        } catch {
            update { $0.unwatched[resource] = error }
        }
    }

    private func waitForQuiet() async {
        var reportAt: Duration = time.uptime + .seconds(10)
        while await pause() {
            await readLog()
            let now: Duration = time.uptime
            if state.withLock({ $0.isQuiet(for: quiet, at: now) }) { return }
            guard now >= reportAt else { continue }
            let count: Int = state.withLock { $0.changes.histories(since: reportAt - .seconds(10)).count }
            LogOutput.writeLine("waiting: \(count.counting("object")) changed in the last 10 seconds")
            reportAt += .seconds(10)
        }
    }

    /// Returns false if the task is cancelled.
    private func pause() async -> Bool { (try? await time.sleep(for: Self.pollInterval)) != nil }

    // MARK: The write log of a test cluster

    private func readLog() async {
        guard state.withLock({ $0.missingLog == nil }) else { return }
        let awaitsOnlyFaults: Bool = state.withLock { $0.isListed && $0.isUnwritten(for: quiet, at: time.uptime) }
        do throws(APIError) {
            let log: Value = try await client.read(Self.logPath + (awaitsOnlyFaults ? "?pauseFailures=true" : ""))
            guard log.asMap?["repeated"] != nil else { throw APIError.unknownPath }
            update { $0.read(log: log, namespace: namespace, now: time.uptime) }
        } catch {
            guard error.isFinal, !state.withLock({ $0.hasLog }) else {
                return update { $0.failures[Self.logPath] = error.message }
            }
            let usual: String = "only Martlet's test clusters show them, to administrators"
            update { $0.missingLog = [403, 404].contains(error.code) ? usual : "\(Self.logPath): \(error.message)" }
        }
    }

    /// If they cannot be read, the report says that they are unknown.
    private func authors(in seen: RestState) async -> [UInt64: Author] {
        let revisions: [UInt64] = seen.changes.histories(since: .zero).flatMap { $0.revisions.compactMap { $0 } }
        guard seen.missingLog == nil, let first = revisions.min() else { return [:] }
        let log: Value?? = await within(Self.lastReadTime) { [client] in
            try? await client.read("\(Self.logPath)?authorsFrom=\(first)")
        }
        guard case let log?? = log else { return [:] }
        return Author.byRevision(in: log)
    }

    // MARK: Discovery

    /// Each resource that can be listed and watched, in its preferred version.
    private func resources() async throws(APIError) -> [ResourceAddress] {
        let versions: [String] = try await client.apiVersions()
        var seen: Set<String> = Self.ignored
        var served: [MessageType] = []
        var unavailable: [String: APIError] = [:]
        var failures: [String: String] = [:]
        for (apiVersion, result) in zip(versions, await Self.concurrently(versions, types(of:))) {
            do throws(APIError) {
                served += try result.get().filter { seen.insert($0.qualifiedResource).inserted }
            } catch {
                if error.isFinal || error.isOutage(of: apiVersion) {
                    unavailable[apiVersion] = error
                } else {
                    failures[apiVersion] = error.message
                }
            }
        }
        update { state in
            state.unavailable = unavailable
            state.undiscovered = failures
            for type in served { state.kinds[type.qualifiedResource] = type.kind }
        }
        return served.filter { namespace == nil || $0.resource?.isNamespaced == true }
            .map { ResourceAddress($0, namespace: namespace) }
    }

    private static func concurrently<Item: Sendable, Output: Sendable>(
        _ items: [Item], _ work: @escaping @Sendable (Item) async throws(APIError) -> Output
    ) async -> [Result<Output, APIError>] {
        await withTaskGroup(of: (Int, Result<Output, APIError>).self) { group in
            var done: [(Int, Result<Output, APIError>)] = []
            for (index, item) in items.enumerated() {
                if index >= concurrentRequestsMax, let one = await group.next() { done.append(one) }
                group.addTask {
                    do throws(APIError) { return (index, .success(try await work(item))) } catch {
                        return (index, .failure(error))
                    }
                }
            }
            for await one in group { done.append(one) }
            return done.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }

    private func types(of apiVersion: String) async throws(APIError) -> [MessageType] {
        let parts: [String] = apiVersion.split(separator: "/").map(String.init)
        return try await client.resources(of: apiVersion).compactMap { kind, resource in
            guard resource.verbs.contains("list"), resource.verbs.contains("watch") else { return nil }
            return Schema.resourceTypes.first { $0.apiVersion == apiVersion && $0.resource?.name == resource.name }
                ?? MessageType(
                    customKind: kind, group: parts.dropLast().first ?? "", version: parts.last ?? "", resource: resource
                )
        }
    }

    /// A misspelled namespace would always be at rest. One that is deleted meanwhile is.
    private func checkNamespace() async throws(APIError) {
        guard let namespace else { return }
        do throws(APIError) { _ = try await client.get(CoreV1.Namespace.self, name: namespace) } catch {
            if error.isNotFound { throw error }
        }
    }
}

extension APIError {
    /// Whether the server would give the same response again.
    fileprivate var isFinal: Bool { (400..<500).contains(code) && code != 408 && code != 429 }

    /// Whether an extension API server is down. One whose pods are simulated is never available.
    fileprivate func isOutage(of apiVersion: String) -> Bool {
        code == 503 && !Schema.resourceTypes.contains { $0.apiVersion == apiVersion }
    }
}

extension MessageType {
    /// `deployments.apps`, `pods`
    fileprivate var qualifiedResource: String { (resource?.name ?? "") + (group.isEmpty ? "" : ".\(group)") }
}

extension WatchEvent {
    fileprivate var position: ResourceVersion? {
        switch self {
        case .added(let object), .modified(let object), .deleted(let object): object.resourceVersion
        case .bookmark(let version, _): version
        case .error: nil
        }
    }
}
