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
        // In-process clients can `list` only stored objects.
        let result: Result<Value, APIError>? = await within(.seconds(15)) {
            do throws(APIError) { return .success(try await client.read("/apis/metrics.k8s.io/v1beta1/pods")) } catch {
                return .failure(error)
            }
        }
        guard let result else { throw .timeout("the metrics API does not respond") }
        if case .failure(let error) = result, error.isNotFound { return [] }
        let json: [UInt8] = try result.get().json
        let object: Message
        do {
            object = try ObjectCodec.decode(json, .json, default: MetricsV1beta1.PodMetricsList.messageType).object
        } catch {
            throw .internalError("the response of the metrics API cannot be read: \(error)")
        }
        guard let list = MetricsV1beta1.PodMetricsList(object) else {
            throw .internalError("the response of the metrics API is not a PodMetricsList")
        }
        return list.items
    }
}
