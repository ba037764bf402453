import APIClient
import APIErrors
import Kubernetes
import Testing
import Wire

@testable import Controllers

@Suite("Evicting a pod with a budget", .serialized)
struct EvictionTests {
    private let namespace = "a"

    /// An API with a budget and a pod on a node that it selects.
    private func prepare(
        ready: Bool = true, _ fill: (inout PolicyV1.PodDisruptionBudget) -> Void
    ) async throws -> RealAPI {
        let api = try await RealAPI()
        try await api.ensure(namespace)
        _ = try await api.admin.create(
            CoreV1.ServiceAccount {
                $0.metadata.name = "default"
                $0.metadata.namespace = namespace
            })
        _ = try await api.admin.create(
            CoreV1.Pod {
                $0.metadata.name = "pod"
                $0.metadata.namespace = namespace
                $0.metadata.labels = ["app": "web"]
                $0.spec.nodeName = "n1"
                $0.spec.containers = [CoreV1.Container(named: "c")]
            })
        try await api.change(CoreV1.Pod.self, "pod", in: namespace, "status") {
            $0.status.phase = "Running"
            $0.status.conditions = [
                CoreV1.PodCondition {
                    $0.type = "Ready"
                    $0.status = ready ? "True" : "False"
                }
            ]
        }
        var budget = PolicyV1.PodDisruptionBudget {
            $0.metadata.name = "web"
            $0.metadata.namespace = namespace
            $0.spec.minAvailable = .int(1)
            $0.spec.selector = MetaV1.LabelSelector { $0.matchLabels = ["app": "web"] }
        }
        fill(&budget)
        let status = budget.status
        _ = try await api.admin.create(budget)
        try await api.change(
            PolicyV1.PodDisruptionBudget.self, "web", in: namespace, "status"
        ) {
            $0.status = status
            $0.status.observedGeneration = status.observedGeneration + $0.metadata.generation
        }
        return api
    }

    private func evict(_ api: RealAPI) async throws(APIError) {
        let eviction = PolicyV1.Eviction { $0.metadata.name = "pod" }
        let address = ResourceAddress(
            CoreV1.Pod.messageType, namespace: namespace, name: "pod", subresource: "eviction")
        _ = try await api.admin.create(eviction.tree, at: address, WriteOptions())
    }

    /// Evicts the pod, which must be refused. Returns why.
    private func refusal(_ api: RealAPI) async throws -> APIError {
        let error = await #expect(throws: APIError.self) { try await evict(api) }
        #expect(try await !api.isGoing("pod", in: namespace))
        return try #require(error)
    }

    @Test("says why it goes, and counts against what the budget allows")
    func allowed() async throws {
        let api = try await prepare { $0.status.disruptionsAllowed = 1 }
        try await evict(api)
        let pod = try await api.find(CoreV1.Pod.self, "pod", in: namespace)
        #expect(pod?.metadata.isBeingDeleted == true)
        #expect(pod?.status.conditions.find("DisruptionTarget")?.reason == "EvictionByEvictionAPI")
        let budget = try await api.find(PolicyV1.PodDisruptionBudget.self, "web", in: namespace)
        let status = try #require(budget).status
        #expect(status.disruptionsAllowed == 0)
        #expect(Array(status.disruptedPods.keys) == ["pod"])
    }

    @Test("is refused with a cause that clients know, and may be tried again at any time")
    func refused() async throws {
        let api = try await prepare {
            $0.status.desiredHealthy = 1
            $0.status.currentHealthy = 1
        }
        let error = try await refusal(api)
        #expect(error.code == 429 && error.details?.retryAfterSeconds == 0)
        #expect(error.details?.causes.map(\.reason) == ["DisruptionBudget"])
        #expect(
            error.details?.causes.map(\.message)
                == ["The disruption budget web needs 1 healthy pods and has 1 currently"])
    }

    @Test("waits for the disruption controller to look at a new budget")
    func unprocessed() async throws {
        let api = try await prepare {
            $0.status.disruptionsAllowed = 1
            $0.status.observedGeneration = -1
        }
        let error = try await refusal(api)
        #expect(error.code == 429 && error.details?.retryAfterSeconds == 10)
    }

    @Test("says that the budget's pods could not be counted")
    func failed() async throws {
        let api = try await prepare {
            $0.status.conditions = [
                MetaV1.Condition {
                    $0.type = "DisruptionAllowed"
                    $0.status = "False"
                    $0.reason = "SyncFailed"
                    $0.message = "no"
                    $0.lastTransitionTime = Timestamp(seconds: 1)
                }
            ]
        }
        let causes = try await refusal(api).details?.causes.map(\.message)
        #expect(
            causes == [
                "The disruption budget web does not allow evicting pods currently because it failed sync: no"
            ])
    }

    @Test("that is not ready needs no allowance if its budget's policy says so")
    func unhealthy() async throws {
        let strict = try await prepare(ready: false) { $0.status.desiredHealthy = 1 }
        #expect(try await refusal(strict).code == 429)
        let lenient = try await prepare(ready: false) {
            $0.spec.unhealthyPodEvictionPolicy = "AlwaysAllow"
        }
        try await evict(lenient)
        #expect(try await lenient.isGoing("pod", in: namespace))
        let enough = try await prepare(ready: false) {
            $0.status.desiredHealthy = 1
            $0.status.currentHealthy = 1
        }
        try await evict(enough)
        #expect(try await enough.isGoing("pod", in: namespace))
    }
}
