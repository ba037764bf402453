public import APIClient
public import APIErrors
import Kubernetes
public import Wire

/// The objects that scheduling depends on, as any Kubernetes API server lists them. Needs no other verb than `list`.
public struct ClusterListing: Sendable {
    public private(set) var objects: [Message] = []
    /// Names of the resources that the client cannot list.
    public private(set) var unreadable: [String] = []

    /// Resources that the server does not have count as empty.
    ///
    /// - Parameter progress: Called after each page, with the resource and the number of its objects so far.
    /// - Throws: The first failure. Only for nodes and pods, a missing permission is one.
    public init(from client: any APIClient, progress: (String, Int) -> Void = { _, _ in }) async throws(APIError) {
        for type in StoredCluster.kinds where !ResourceMetrics.kinds.contains(type) {
            let resource: String = type.resource?.name ?? type.kind
            let isRequired: Bool = type === CoreV1.Node.messageType || type === CoreV1.Pod.messageType
            do throws(APIError) {
                let items = try await Pager(ResourceAddress(type), of: client).all { progress(resource, $0) }
                for item in items { objects.append(try item.tree()) }
            } catch {
                guard !isRequired, error.isNotFound || error.code == 403 else { throw error }
                // Most clusters have no SchedulingPolicy, and respond with 403 before they look.
                if error.code == 403, type !== MartletSchedulingV1.SchedulingPolicy.messageType {
                    unreadable.append(resource)
                }
            }
        }
        do throws(APIError) { objects += try await ResourceMetrics(from: client).objects } catch {
            unreadable.append("pods.metrics.k8s.io")
        }
    }
}
