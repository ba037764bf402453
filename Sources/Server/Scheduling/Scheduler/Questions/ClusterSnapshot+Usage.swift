import APIClient
import APIErrors
import Kubernetes
import SchedulerEngine
import Timeouts
import Wire

extension ClusterSnapshot {
    /// Adds the time, and the usage of pods if the cluster has a metrics API. A failure becomes a risk of the plan.
    mutating func readUsage(from client: any APIClient, now: Timestamp) async {
        contents.nowSeconds = now.seconds
        do throws(APIError) { add(try await MetricsV1beta1.PodMetrics.all(from: client)) } catch {
            usageFailure = error.message
        }
    }

    mutating func add(_ metrics: [MetricsV1beta1.PodMetrics]) {
        for pod in metrics {
            contents.usage[PodName(pod.metadata.namespace, pod.metadata.name)] =
                pod.containers.reduce(into: ResourceAmounts()) { $0.add(ResourceAmounts($1.usage)) }
        }
    }
}

extension MetricsV1beta1.PodMetrics {
    /// Returns none if the cluster has no metrics API.
    static func all(from client: any APIClient) async throws(APIError) -> [Self] {
        let result: Result<[Message], APIError>? = await within(.seconds(15)) {
            do throws(APIError) {
                var objects: [Message] = []
                for item in try await Pager(ResourceAddress(messageType), of: client).all() {
                    objects.append(try item.tree())
                }
                return .success(objects)
            } catch { return error.isNotFound ? .success([]) : .failure(error) }
        }
        guard let result else { throw .timeout("the metrics API does not respond") }
        return try result.get().compactMap { Self($0) }
    }
}
