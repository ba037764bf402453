import APIClient
import APIErrors
import Kubernetes
import Wire

typealias StorageMigration = StoragemigrationV1beta1.StorageVersionMigration

/// Writes all objects of a resource once, as a StorageVersionMigration asks, so that they are stored in the present
/// version and encryption. A resource has one running migration at a time, the oldest.
public struct StorageMigrationController: Controller {
    public static let name = "storage-version-migrator-controller"
    /// A custom resource that was just defined is served a little later.
    private static let resourceWait = Duration.seconds(60)
    private static let retryPause = Duration.seconds(5)

    private let context: ControllerContext

    public init(_ context: ControllerContext) { self.context = context }

    public func run() async {
        guard context.settings.optionalAPIs.features.has(.storageVersionMigrator) else { return }
        let loop = ControllerLoop(context, hasBudget: false)
        let migrations = context.informers.informer(StorageMigration.messageType)
        loop.ignoresReads(of: migrations).watches(migrations) { change in
            (change.new ?? change.old).flatMap { StorageMigration($0) }.map { [$0.resourceKey] } ?? []
        }
        await loop.run { key throws(APIError) in
            let all = migrations.objects().compactMap { StorageMigration($0) }.filter { $0.resourceKey == key }
            return try await step(all)
        }
    }

    /// Ends migrations that are complete, and runs the next one.
    private func step(_ migrations: [StorageMigration]) async throws(APIError) -> Duration? {
        for migration in migrations where migration.status.conditions.isTrue("Running") && migration.hasEnded {
            try await end(migration)
        }
        guard var migration = StorageMigration.next(of: migrations) else { return nil }
        guard
            let type = context.kinds.type(
                group: migration.spec.resource.group, resource: migration.spec.resource.resource)
        else {
            let age = context.time.now - (migration.metadata.creationTimestamp ?? context.time.now)
            guard age >= Self.resourceWait else { return Self.retryPause }
            return try await fail(migration, "resource does not exist in discovery")
        }
        if !migration.status.conditions.isTrue("Running") {
            try await DefinitionMigration(context, migration)?.begin()
            migration = try await set(migration, "Running", "MigrationRunning", "The migration is running")
        }
        if migration.status.resourceVersion.isEmpty {
            let newest = try await context.client.list(ResourceAddress(type), ListOptions(limit: 1))
            migration.status.resourceVersion = newest.resourceVersion.text
            migration = try await write(migration)
        }
        do throws(APIError) { try await rewrite(type, before: migration.status.resourceVersion) } catch {
            if error.isTemporary { throw error }
            return try await fail(migration, "migration encountered unhandled error: \(error.message)")
        }
        _ = try await set(migration, "Succeeded", "StorageVersionMigrationSucceeded", "")
        return nil
    }

    /// Applies nothing to each object, which writes it if it is stored otherwise than a new one would be.
    ///
    /// - Parameter revision: Objects that have changed since then are stored as they should be.
    private func rewrite(_ type: MessageType, before revision: String) async throws(APIError) {
        let latest = ResourceVersion(revision) ?? ResourceVersion(0)
        let options = WriteOptions(fieldManager: Self.name, returnsMetadata: true)
        var pages = Pager(ResourceAddress(type), of: context.client)
        while let page = try await pages.next() {
            for object in page where object.resourceVersion <= latest {
                let metadata = try object.metadata()
                // With both of these, an object that was deleted meanwhile is a conflict and not made again.
                let json =
                    "{\"apiVersion\":\"\(type.apiVersion)\",\"kind\":\"\(type.kind)\",\"metadata\":"
                    + "{\"uid\":\"\(metadata.uid)\",\"resourceVersion\":\"\(metadata.resourceVersion)\"}}"
                let address = ResourceAddress(type, namespace: metadata.namespace, name: metadata.name)
                do throws(APIError) {
                    _ = try await context.client.patch(address, Patch(.apply, json: json), options)
                } catch {
                    guard error.isConflict else { throw error }
                }
            }
        }
    }

    private func end(_ migration: StorageMigration) async throws(APIError) {
        try await DefinitionMigration(context, migration)?.end()
        _ = try await set(migration, "Running", "MigrationCompleted", "Migration completed", status: "False")
    }

    private func fail(_ migration: StorageMigration, _ message: String) async throws(APIError) -> Duration? {
        _ = try await set(migration, "Failed", "StorageVersionMigrationFailed", message)
        return nil
    }

    private func set(
        _ migration: StorageMigration, _ condition: String, _ reason: String, _ message: String, status: String = "True"
    ) async throws(APIError) -> StorageMigration {
        var changed = migration
        changed.status.conditions.set(condition, status, reason: reason, message, now: context.time.now)
        return try await write(changed)
    }

    private func write(_ migration: StorageMigration) async throws(APIError) -> StorageMigration {
        let address = ResourceAddress(of: migration.tree, subresource: "status")
        return StorageMigration(unchecked: try await context.client.update(migration.tree, at: address, WriteOptions()))
    }
}

extension StorageMigration {
    /// Migrations with equal keys are of the same resource.
    fileprivate var resourceKey: ObjectKey { ObjectKey(namespace: spec.resource.group, name: spec.resource.resource) }

    fileprivate var hasEnded: Bool { status.conditions.isTrue("Succeeded") || status.conditions.isTrue("Failed") }

    /// Returns the one that runs, or else the oldest that has not run.
    static func next(of migrations: [StorageMigration]) -> StorageMigration? {
        let open = migrations.filter { !$0.hasEnded }
        let oldest = open.min {
            let (a, b) = ($0.metadata, $1.metadata)
            return (a.creationTimestamp?.seconds ?? 0, a.name) < (b.creationTimestamp?.seconds ?? 0, b.name)
        }
        return open.first { $0.status.conditions.isTrue("Running") } ?? oldest
    }
}

extension APIError {
    /// Whether the same request can succeed later.
    fileprivate var isTemporary: Bool { code == 0 || code == 429 || code >= 500 }
}
