import APIClient
import APIErrors
import Kubernetes
import Logging
import Synchronization
import Wire

/// Follows what the SchedulingPolicy asks of ReplicaSets.
final class RebalancePolicy: Sendable {
    private typealias Policy = MartletSchedulingV1.SchedulingPolicy

    private struct State {
        var isPacking: Bool = false
        var isAbsent = false
        var status: MartletSchedulingV1.RebalanceStatus?
    }

    private static let name = "default"

    private let context: ControllerContext
    private let policies: Reflector
    private let state = Mutex(State())

    init(_ context: ControllerContext) {
        self.context = context
        policies = context.informers.reflector(ResourceAddress(Policy.messageType))
    }

    /// Whether pods are moved to free nodes.
    var isPacking: Bool { state.withLock { $0.isPacking } }

    /// Reads the UIDs of the pods that rebalancing may have evicted, as ``EvictionFirst`` describes.
    func currentEvictions() async -> Set<String> {
        if state.withLock({ $0.isAbsent }) { return [] }
        do throws(APIError) {
            return Self.evictions(in: try await context.client.get(Policy.self, name: Self.name).status.rebalance)
        } catch {
            // Scale-downs must not depend on the policy, so the watch's copy has to do.
            if !error.isNotFound { warn(error) }
            return Self.evictions(in: state.withLock { $0.status })
        }
    }

    static func evictions(in status: MartletSchedulingV1.RebalanceStatus?) -> Set<String> {
        Set((status?.moves ?? []).filter { $0.phase == EvictionFirst.phase }.map(\.uid))
    }

    /// Runs until the task is cancelled. Other API servers than Martlet's may not have the policy.
    func run() async {
        await policies.runOrReportEmpty { [self] effect throws(APIError) in
            switch effect {
            case .page(let objects, let isFirst, _):
                let policy: Policy? = try Self.policy(among: objects)
                if isFirst || policy != nil { follow(policy) }
            case .put(let object): if let policy = try Self.policy(among: [object]) { follow(policy) }
            case .remove(let object): if try Self.policy(among: [object]) != nil { follow(nil) }
            case .advance: return
            }
        }
    }

    private static func policy(among objects: [StoredObject]) throws(APIError) -> Policy? {
        for object in objects {
            if let policy = Policy(try object.tree()), policy.metadata.name == name { return policy }
        }
        return nil
    }

    private func follow(_ policy: Policy?) {
        let rebalance: MartletSchedulingV1.RebalanceSpec? = policy?.spec.rebalance
        let new = State(
            isPacking: rebalance?.mode == "Apply" && rebalance?.options?.balance != true, isAbsent: policy == nil,
            status: policy?.status.rebalance)
        state.withLock { $0 = new }
    }

    private func warn(_ error: APIError) {
        if !Task.isCancelled { context.failures.warn("SchedulingPolicy default", error, context.logger) }
    }
}
