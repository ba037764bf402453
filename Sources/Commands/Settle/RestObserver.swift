import APIClient
import APIErrors
import Kubernetes
import Logging
import Posix
import Synchronization
import Timeouts
import Wire

/// Lists and watches all resources of a cluster until they are at rest.
///
/// A watch may be late or broken, and new kinds may appear. So each quiet period is confirmed by new lists.
package struct RestObserver: Sendable {
    private final class Shared: Sendable {
        let changes: Mutex<ClusterChanges> = Mutex(ClusterChanges())
        let unwatched: Mutex<[String]> = Mutex([])
    }

    let client: any APIClient
    let namespace: String?
    let quiet: Duration
    private let time: SystemTime = SystemTime()
    private let shared: Shared = Shared()

    private static let ignored: Set<String> = ["events", "events.events.k8s.io", "leases.coordination.k8s.io"]

    package init(client: any APIClient, namespace: String?, quiet: Duration) {
        (self.client, self.namespace, self.quiet) = (client, namespace, quiet)
    }

    package func wait(timeout: Duration) async throws(APIError) -> RestReport {
        let start: Duration = time.uptime
        let end: APIError?? = await within(timeout) {
            do throws(APIError) { try await observe() } catch { return error }
            return nil
        }
        if case let error?? = end { throw error }
        let changes: ClusterChanges = shared.changes.withLock { $0 }
        let isAtRest: Bool = end != nil
        let changing: [ObjectHistory] = isAtRest ? [] : changes.histories(since: min(start + timeout / 2, changes.last))
        guard isAtRest || !changing.isEmpty else {
            let late: String = changes.unlisted.sorted().prefix(3).joined(separator: ", ")
            throw .failure(
                late.isEmpty
                    ? "nothing has changed, but the server has not confirmed that in time; check it, or raise --timeout"
                    : "\(late) could not be listed in time; check the server, or raise --timeout")
        }
        return RestReport(
            isAtRest: isAtRest, objectCount: changes.objectCount, changing: changing,
            unwatched: shared.unwatched.withLock { $0 })
    }

    /// Returns when the cluster is at rest, or the task is cancelled.
    private func observe() async throws(APIError) {
        var isAtRest: Bool = false
        while !isAtRest, !Task.isCancelled {
            let addresses: [ResourceAddress] = try await resources()
            shared.changes.withLock { $0.expectLists(of: addresses.map(\.type.qualifiedResource)) }
            isAtRest = await withTaskGroup { group in
                for address in addresses { group.addTask { await follow(address) } }
                defer { group.cancelAll() }
                return await waitForQuiet()
            }
        }
    }

    private func follow(_ address: ResourceAddress) async {
        // Failed requests are repeated, and the result names what could not be listed.
        var logger = Logger(label: "settle")
        logger.logLevel = .error
        await Reflector(address, client: client, time: time, logger: logger).runOrReportEmpty {
            effect throws(APIError) in
            try shared.changes.withLock { changes throws(APIError) in
                try changes.apply(effect, of: address.type.qualifiedResource, now: time.uptime)
            }
        }
    }

    /// Returns true if the quiet period had passed before this round's lists began, and they have found no change.
    private func waitForQuiet() async -> Bool {
        let start: Duration = time.uptime
        var reportAt: Duration = start + .seconds(10)
        while (try? await time.sleep(for: .milliseconds(20))) != nil {
            let (isListed, last): (Bool, Duration) = shared.changes.withLock { ($0.unlisted.isEmpty, $0.last) }
            if isListed, time.uptime >= last + quiet { return start >= last + quiet }
            guard time.uptime >= reportAt else { continue }
            let count: Int = shared.changes.withLock { $0.histories(since: reportAt - .seconds(10)).count }
            LogOutput.writeLine("waiting: \(count.counting("object")) changed in the last 10 seconds")
            reportAt += .seconds(10)
        }
        return false
    }

    // MARK: Discovery

    /// Each resource that the user may list, in its preferred version.
    private func resources() async throws(APIError) -> [ResourceAddress] {
        let versions: [String] = try await client.apiVersions()
        var seen: Set<String> = Self.ignored
        var (served, notes): ([ResourceAddress], [String]) = ([], [])
        for (apiVersion, result) in zip(versions, await Self.concurrently(versions, types(of:))) {
            do throws(APIError) {
                served += try result.get().filter { seen.insert($0.qualifiedResource).inserted }
                    .map { ResourceAddress($0, namespace: namespace) }
            } catch {
                guard error.code != 0 else { throw error }
                notes.append("\(apiVersion): \(error.message)")
            }
        }
        var (addresses, forbidden): ([ResourceAddress], [String]) = ([], [])
        for (address, result) in zip(served, await Self.concurrently(served, probe)) {
            // Other errors may pass.
            if case .failure(let error) = result, error.code == 403 {
                forbidden.append(address.type.qualifiedResource)
            } else {
                addresses.append(address)
            }
        }
        guard !addresses.isEmpty else { throw .failure("you may list nothing here; try --namespace, or another user") }
        if !forbidden.isEmpty { notes.append("\(forbidden.joined(separator: ", ")): you may not list them") }
        if !Task.isCancelled { shared.unwatched.withLock { $0 = notes } }
        try await checkNamespace()
        return addresses
    }

    private static func concurrently<Item: Sendable, Output: Sendable>(
        _ items: [Item], _ work: @escaping @Sendable (Item) async throws(APIError) -> Output
    ) async -> [Result<Output, APIError>] {
        await withTaskGroup(of: (Int, Result<Output, APIError>).self) { group in
            for (index, item) in items.enumerated() {
                group.addTask {
                    do throws(APIError) { return (index, .success(try await work(item))) } catch {
                        return (index, .failure(error))
                    }
                }
            }
            return await group.reduce(into: []) { $0.append($1) }.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }

    private func types(of apiVersion: String) async throws(APIError) -> [MessageType] {
        let parts: [String] = apiVersion.split(separator: "/").map(String.init)
        return try await client.resources(of: apiVersion).compactMap { kind, resource in
            guard resource.verbs.contains("list"), resource.verbs.contains("watch"),
                namespace == nil || resource.isNamespaced
            else { return nil }
            return Schema.resourceTypes.first { $0.apiVersion == apiVersion && $0.resource?.name == resource.name }
                ?? MessageType(
                    customKind: kind, group: parts.dropLast().first ?? "", version: parts.last ?? "", resource: resource
                )
        }
    }

    private func probe(_ address: ResourceAddress) async throws(APIError) {
        guard !shared.changes.withLock({ $0.knows(address.type.qualifiedResource) }) else { return }
        _ = try await client.list(address, ListOptions(limit: 1))
    }

    /// A misspelled namespace would always be at rest. One that is deleted meanwhile is.
    private func checkNamespace() async throws(APIError) {
        guard let namespace, shared.changes.withLock({ $0.last == .zero }) else { return }
        do throws(APIError) { _ = try await client.get(CoreV1.Namespace.self, name: namespace) } catch {
            if error.isNotFound { throw error }
        }
    }
}

extension MessageType {
    /// `deployments.apps`, `pods`
    fileprivate var qualifiedResource: String { (resource?.name ?? "") + (group.isEmpty ? "" : ".\(group)") }
}
