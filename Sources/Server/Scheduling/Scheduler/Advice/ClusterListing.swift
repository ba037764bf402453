public import APIClient
public import APIErrors
import Kubernetes
public import Wire

/// The objects that scheduling depends on, as any Kubernetes API server lists them. Needs no other verb than `list`.
public struct ClusterListing: Sendable {
    public private(set) var objects: [Message] = []
    /// Names of the resources that the client may not list.
    public private(set) var unreadable: [String] = []

    /// Resources that the server does not have count as empty.
    ///
    /// - Parameter progress: Called after each page, with the resource and the number of its objects so far.
    /// - Throws: The first failure. Only for nodes and pods, a missing permission is one.
    public init(from client: any APIClient, progress: (String, Int) -> Void = { _, _ in }) async throws(APIError) {
        for type in StoredCluster.kinds {
            let resource: String = type.resource?.name ?? type.kind
            let isRequired: Bool = type === CoreV1.Node.messageType || type === CoreV1.Pod.messageType
            let countBefore: Int = objects.count
            var options = ListOptions(limit: 500)
            do throws(APIError) {
                repeat {
                    let page: ObjectList = try await client.list(ResourceAddress(type), options)
                    for item in page.items { objects.append(try item.tree()) }
                    progress(resource, objects.count - countBefore)
                    options.continuation = page.continuation
                } while options.continuation != nil
            } catch {
                guard !isRequired, error.isNotFound || error.code == 403 else { throw error }
                // Most clusters have no SchedulingPolicy, and respond with 403 before they look.
                if error.code == 403, type !== MartletSchedulingV1.SchedulingPolicy.messageType {
                    unreadable.append(resource)
                }
            }
        }
    }
}
