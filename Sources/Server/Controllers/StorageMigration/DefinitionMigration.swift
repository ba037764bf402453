import APIClient
import APIErrors
import Kubernetes
import Wire

/// What a migration of custom objects says in their CustomResourceDefinition: that it runs, and in which versions the
/// objects are stored when it has ended.
struct DefinitionMigration {
    private static let condition = "StorageMigrating"

    private let context: ControllerContext
    private let migration: StorageMigration
    private let definition: ApiextensionsV1.CustomResourceDefinition

    /// Nil if the migration is of built-in objects.
    init?(_ context: ControllerContext, _ migration: StorageMigration) async throws(APIError) {
        let resource = migration.spec.resource
        guard !resource.group.isEmpty else { return nil }
        do throws(APIError) {
            definition = try await context.client.get(
                ApiextensionsV1.CustomResourceDefinition.self, name: "\(resource.resource).\(resource.group)")
        } catch {
            guard error.isNotFound else { throw error }
            return nil
        }
        (self.context, self.migration) = (context, migration)
    }

    func begin() async throws(APIError) {
        try await patch("True", "MigrationRunning", "Migration \(migration.metadata.name) is running")
    }

    /// Leaves the storage version as the only stored one, unless the definition has changed since the begin.
    func end() async throws(APIError) {
        guard migration.status.conditions.isTrue("Succeeded") else {
            return try await patch("False", "MigrationFailed", "The migration has failed")
        }
        let begun = definition.status.conditions.find(Self.condition)
        guard begun?.observedGeneration == definition.metadata.generation,
            let version = definition.spec.versions.first(where: \.storage)
        else {
            return try await patch(
                "False", "MigrationSucceeded",
                "The migration has succeeded but the stored versions have not been updated due to a generation mismatch"
            )
        }
        try await patch(
            "False", "MigrationSucceeded",
            "The migration has succeeded and the stored versions have been updated", storedVersion: version.name)
    }

    private func patch(
        _ status: String, _ reason: String, _ message: String, storedVersion: String? = nil
    ) async throws(APIError) {
        var conditions = definition.status.conditions
        let index = conditions.set(Self.condition, status, reason: reason, message, now: context.time.now)
        conditions[index].observedGeneration = definition.metadata.generation
        let json = conditions.map { String(decoding: ObjectCodec.encode($0.tree, .json), as: UTF8.self) }
        let stored = storedVersion.map { ",\"storedVersions\":[\"\($0)\"]" } ?? ""
        let version = definition.metadata.resourceVersion
        _ = try await context.client.patch(
            ResourceAddress(of: definition.tree, subresource: "status"),
            Patch(
                .merge,
                json: "{\"metadata\":{\"resourceVersion\":\"\(version)\"},\"status\":{\"conditions\":"
                    + "[\(json.joined(separator: ","))]\(stored)}}"),
            WriteOptions(returnsMetadata: true))
    }
}
