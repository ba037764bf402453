import APIClient
import APIErrors
import Kubernetes
import Synchronization
import Wire

/// Maintains an APIService for each version of a group that CustomResourceDefinitions define.
///
/// - Source: Kubernetes' crdregistration and autoregister controllers.
final class LocalAPIServices: Sendable {
    private static let managed = "kube-aggregator.kubernetes.io/automanaged"

    private let client: any APIClient
    /// The versions of each group that have an APIService, as far as this process knows.
    private let known = Mutex<[String: Set<String>]>([:])

    init(client: any APIClient) { self.client = client }

    /// Loads the existing APIServices. Returns their groups.
    func load() async throws(APIError) -> Set<String> {
        let services = try await client.list(
            ApiregistrationV1.APIService.self, Selection(labels: "\(Self.managed)=true"))
        return known.withLock { known in
            for service in services {
                known[service.spec.group, default: []].insert(service.spec.version)
            }
            return Set(known.keys)
        }
    }

    /// Creates missing APIServices, and deletes those whose version is no longer served.
    func reconcile(_ group: String, _ versions: Set<String>) async throws(APIError) {
        let before = known.withLock { $0[group] }
        guard before != versions else { return }
        for version in versions.subtracting(before ?? []) { try await create(group, version) }
        for version in (before ?? []).subtracting(versions) { try await remove("\(version).\(group)") }
        known.withLock { $0[group] = versions.isEmpty ? nil : versions }
    }

    private func create(_ group: String, _ version: String) async throws(APIError) {
        let service = ApiregistrationV1.APIService {
            $0.metadata.name = "\(version).\(group)"
            $0.metadata.labels = [Self.managed: "true"]
            $0.spec.group = group
            $0.spec.version = version
            $0.spec.groupPriorityMinimum = 1000
            $0.spec.versionPriority = 100
        }
        do throws(APIError) { _ = try await client.create(service) } catch {
            // An earlier leader created it, or another client manages it.
            guard error.isAlreadyExists else { throw error }
        }
    }

    private func remove(_ name: String) async throws(APIError) {
        do throws(APIError) {
            let service = try await client.get(ApiregistrationV1.APIService.self, name: name)
            guard service.metadata.labels[Self.managed] == "true" else { return }
            try await client.delete(ApiregistrationV1.APIService.self, name: name)
        } catch {
            if !error.isNotFound { throw error }
        }
    }
}
