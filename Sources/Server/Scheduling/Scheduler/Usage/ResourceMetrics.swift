import APIClient
import APIErrors
import Kubernetes
import SchedulerEngine
import Timeouts
import Wire

/// The objects of the metrics API.
struct ResourceMetrics: Sendable {
    static let kinds: [MessageType] = [MetricsV1beta1.PodMetrics.messageType, MetricsV1beta1.NodeMetrics.messageType]
    /// A metrics server may keep the last values of a node that no longer responds.
    private static let ageMax: Duration = .seconds(300)

    var pods: [MetricsV1beta1.PodMetrics] = []
    var nodes: [MetricsV1beta1.NodeMetrics] = []

    init() {}

    /// Has no objects if the cluster has no metrics API, and no nodes if the client may not list them.
    init(from client: any APIClient) async throws(APIError) {
        pods = try await Self.list(MetricsV1beta1.PodMetricsList.self, "pods", client)?.items ?? []
        do throws(APIError) {
            nodes = try await Self.list(MetricsV1beta1.NodeMetricsList.self, "nodes", client)?.items ?? []
        } catch {
            guard error.code == 403 else { throw error }
        }
    }

    var objects: [Message] { pods.map(\.tree) + nodes.map(\.tree) }

    /// Returns false for an object of another kind.
    mutating func add(_ object: Message) -> Bool {
        if let pod = MetricsV1beta1.PodMetrics(object) { pods.append(pod) }
        if let node = MetricsV1beta1.NodeMetrics(object) { nodes.append(node) }
        return Self.kinds.contains(object.type)
    }

    /// - Parameter now: Nil to accept values of any age, as in a dump.
    func sample(now: Timestamp?) -> UsageSample {
        func isFresh(_ time: Timestamp?) -> Bool {
            guard let now, let time else { return true }
            return now - time <= Self.ageMax
        }
        func amounts(_ usage: [String: Quantity]) -> UsedAmounts { ResourceAmounts(usage).cpuAndMemory }
        func isValid(_ usage: [String: Quantity]) -> Bool { usage.values.allSatisfy { $0.milliunits >= 0 } }
        var sample = UsageSample()
        for pod in pods where isFresh(pod.timestamp) && pod.containers.allSatisfy({ isValid($0.usage) }) {
            let name = PodName(pod.metadata.namespace, pod.metadata.name)
            sample.pods[name] = pod.containers.reduce(.zero) { $0 + amounts($1.usage) }
        }
        for node in nodes {
            sample.nodeSeconds[node.metadata.name] = node.timestamp?.seconds ?? .max
            if isFresh(node.timestamp), isValid(node.usage) { sample.nodes[node.metadata.name] = amounts(node.usage) }
        }
        return sample
    }

    private static func list<List: MessageView>(_ type: List.Type, _ resource: String, _ client: any APIClient)
        async throws(APIError) -> List?
    {
        // In-process clients can `list` only stored objects.
        let result: Result<Value, APIError>? = await within(.seconds(15)) {
            do throws(APIError) {
                return .success(try await client.read("/apis/metrics.k8s.io/v1beta1/\(resource)"))
            } catch {
                return .failure(error)
            }
        }
        guard let result else { throw .timeout("the metrics API does not respond") }
        if case .failure(let error) = result, error.isNotFound { return nil }
        let json: [UInt8] = try result.get().json
        let object: Message
        do { object = try ObjectCodec.decode(json, .json, default: List.messageType).object } catch {
            throw .internalError("the response of the metrics API cannot be read: \(error)")
        }
        guard let list = List(object) else {
            throw .internalError("the response of the metrics API is not a \(List.messageType.kind)")
        }
        return list
    }
}

/// The result of one attempt to read the usage.
struct UsageReading: Sendable {
    var sample: UsageSample = UsageSample()
    /// Why the sample is empty, if a request has failed.
    var failure: String?
    var duration: Duration = .zero
}

extension UsageReading {
    init(from client: any APIClient, time: any TimeSource) async {
        self.init()
        let start: Duration = time.uptime
        do throws(APIError) { sample = try await ResourceMetrics(from: client).sample(now: time.now) } catch {
            failure = error.message
        }
        duration = time.uptime - start
    }
}

extension ClusterSnapshot {
    /// A failure becomes a risk of the plan.
    mutating func setUsage(_ reading: UsageReading) {
        contents.setUsage(reading.sample)
        usageFailure = reading.failure
    }
}
