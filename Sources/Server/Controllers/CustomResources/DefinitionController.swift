public import APIClient
import APIErrors
import Kubernetes
public import Logging
import Wire

/// Establishes CustomResourceDefinitions, and completes their deletion.
///
/// As in Kubernetes, this is part of the API server. Operators cannot disable it like a controller.
public struct DefinitionController: Sendable {
    /// Interval between checks whether the objects of a deleted definition are gone, during the first minute.
    static let pause = Duration.seconds(1)
    private static let cleanupsMax = 4

    private let client: any APIClient
    private let time: any TimeSource
    private let logger: Logger
    private let failures: FailureLog
    private let definitions: ObservedDefinitions
    private let services: LocalAPIServices
    private let names: Workers<String>
    private let cleanups: Workers<String>

    /// - Parameter client: Has the identity of the server.
    public init(client: any APIClient, time: any TimeSource, logger: Logger) {
        (self.client, self.time, self.logger) = (client, time, logger)
        failures = FailureLog(time: time)
        definitions = ObservedDefinitions(client: client, time: time, logger: logger)
        services = LocalAPIServices(client: client)
        (names, cleanups) = (Workers(time: time), Workers(time: time))
    }

    /// Runs until the task is cancelled.
    public func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await definitions.run(enqueue) }
            await definitions.waitUntilComplete()
            await findServices()
            group.addTask {
                await cleanups.run(count: Self.cleanupsMax) { name in
                    await attempt(name) { () throws(APIError) in try await cleanUp(name) }
                }
            }
            // One worker, so that two definitions cannot get the same name.
            await names.run(count: 1) { name in
                await attempt(name) { () throws(APIError) in
                    try await reconcile(name)
                    return nil
                }
            }
            group.cancelAll()
        }
    }

    /// Includes groups whose definitions were deleted while there was no leader.
    private func findServices() async {
        do throws(APIError) {
            for group in try await services.load() { names.add(Self.key(ofGroup: group)) }
        } catch {
            if !Task.isCancelled {
                logger.warning("the API services of custom resources are not known: \(error.message)")
            }
        }
    }

    private func enqueue(_ old: Definition?, _ new: Definition?) {
        guard let definition = new ?? old else { return }
        let group = definition.spec.group
        names.add(definition.metadata.name)
        if old?.spec.versions != new?.spec.versions { names.add(Self.key(ofGroup: group)) }
        guard let old, old.status.acceptedNames != new?.status.acceptedNames else { return }
        // Another definition may be waiting for a name that this one releases.
        for other in definitions.all(in: group) where !other.status.conditions.isTrue("NamesAccepted") {
            names.add(other.metadata.name)
        }
    }

    private func attempt(
        _ name: String, _ work: () async throws(APIError) -> Duration?
    ) async -> Workers<String>.Outcome {
        do throws(APIError) {
            return try await work().map { .requeue(after: $0) } ?? .done
        } catch {
            if error.isNotFound { return .done }
            if !error.isConflict, !Task.isCancelled {
                failures.warn("custom resource definition \(name)", error, logger)
            }
            return .failed
        }
    }

    /// The queue key of a whole group, whose versions are reconciled together. Definition names are in the same queue.
    private static func key(ofGroup group: String) -> String { ".\(group)" }

    private func reconcile(_ name: String) async throws(APIError) {
        if name.hasPrefix(".") {
            let group = String(name.dropFirst())
            let versions = definitions.all(in: group)
                .flatMap { $0.spec.versions.filter(\.served).map(\.name) }
            return try await services.reconcile(group, Set(versions))
        }
        guard let definition = definitions[name] else { return }
        if definition.metadata.isBeingDeleted { return cleanups.add(name) }
        let status = DefinitionStatus.next(
            of: definition, among: definitions.all(in: definition.spec.group), now: time.now)
        if status != definition.status { try await write(status, to: definition) }
    }

    /// The local copy has no schemas. Updating the status does not need them.
    private func write(
        _ status: ApiextensionsV1.CustomResourceDefinitionStatus, to definition: Definition
    ) async throws(APIError) {
        var changed = definition
        changed.status = status
        var written = try await client.updateStatus(changed)
        var versions = written.spec.versions
        for index in versions.indices { versions[index].schema = nil }
        written.spec.versions = versions
        definitions.record(written)
    }

    // MARK: Deletion

    static let finalizer = "customresourcecleanup.apiextensions.k8s.io"

    /// Deletes the objects of a definition that is being deleted, then removes its finalizer.
    private func cleanUp(_ name: String) async throws(APIError) -> Duration? {
        guard let definition = definitions[name], let deletedAt = definition.metadata.deletionTimestamp,
            definition.metadata.finalizers.contains(Self.finalizer)
        else { return nil }
        var status = definition.status
        status.set(
            "Terminating", true, "InstanceDeletionInProgress", "CustomResource deletion is in progress", time.now)
        if status != definition.status { try await write(status, to: definition) }
        if definition.status.conditions.isTrue("Established"),
            let version = definition.spec.versions.first(where: \.storage)
        {
            let objects = ResourceAddress(definition.type(version: version.name))
            try await client.deleteCollection(objects, DeleteOptions(), ListOptions())
            guard try await client.list(objects, ListOptions(limit: 1)).items.isEmpty else {
                return time.now - deletedAt < .seconds(60) ? Self.pause : Retry.pauseMax
            }
        }
        var released = try await client.get(Definition.self, name: name)
        guard released.metadata.uid == definition.metadata.uid else { return nil }
        released.metadata.finalizers.removeAll { $0 == Self.finalizer }
        if definition.status.conditions.isTrue("Established") {
            released.status.set("Terminating", false, "InstanceDeletionCompleted", "removed all instances", time.now)
        } else {
            released.status.set("Terminating", false, "NeverEstablished", "resource was never established", time.now)
        }
        // An update of the whole object fails if status.storedVersions names a version that the spec lacks.
        _ = try await client.updateStatus(released)
        return nil
    }
}
