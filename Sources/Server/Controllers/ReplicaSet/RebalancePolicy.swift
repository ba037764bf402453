import APIClient
import APIErrors
import Kubernetes
import Logging
import Synchronization
import Wire

/// Follows what the SchedulingPolicy asks of ReplicaSets, and announces there that they can surge.
final class RebalancePolicy: Sendable {
    private typealias Policy = MartletSchedulingV1.SchedulingPolicy

    private struct State {
        var isApplying = false
        var needsAnnouncement = false
        var surges: [String: String]?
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

    var isApplying: Bool { state.withLock { $0.isApplying } }

    /// The UID of the pod that is being replaced, by the UID of its set; nil until the policy has been read.
    var surges: [String: String]? { state.withLock { $0.surges } }

    static func surges(in status: MartletSchedulingV1.RebalanceStatus?) -> [String: String] {
        let moves = (status?.moves ?? []).filter { [Surge.startingPhase, Surge.retiringPhase].contains($0.phase) }
        return Dictionary(moves.map { ($0.controllerUID, $0.uid) }) { first, _ in first }
    }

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
    ///
    /// - Parameter wake: Gets the UID of a set whose surge has begun or ended.
    func run(wake: @escaping @Sendable (String) -> Void) async {
        let (changes, notifier) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        async let announcing: Void = announce(after: changes)
        await policies.runOrReportEmpty { [self] effect throws(APIError) in
            switch effect {
            case .page(let objects, let isFirst, _):
                let policy: Policy? = try Self.policy(among: objects)
                if isFirst || policy != nil { follow(policy, wake) }
            case .put(let object): if let policy = try Self.policy(among: [object]) { follow(policy, wake) }
            case .remove(let object): if try Self.policy(among: [object]) != nil { follow(nil, wake) }
            case .advance: return
            }
            notifier.yield()
        }
        await announcing
    }

    private static func policy(among objects: [StoredObject]) throws(APIError) -> Policy? {
        for object in objects {
            if let policy = Policy(try object.tree()), policy.metadata.name == name { return policy }
        }
        return nil
    }

    private func follow(_ policy: Policy?, _ wake: (String) -> Void) {
        let new = State(
            isApplying: policy?.spec.rebalance?.mode == "Apply",
            needsAnnouncement: policy?.status.surgeSupported == false,
            surges: Self.surges(in: policy?.status.rebalance), isAbsent: policy == nil, status: policy?.status.rebalance
        )
        let old: State = state.withLock { exchange(&$0, with: new) }
        let sets = Set([old, new].flatMap { ($0.surges ?? [:]).keys })
        for uid in sets where old.surges?[uid] != new.surges?[uid] { wake(uid) }
    }

    private func warn(_ error: APIError) {
        if !Task.isCancelled { context.failures.warn("SchedulingPolicy default", error, context.logger) }
    }

    private func announce(after changes: AsyncStream<Void>) async {
        let patch = Patch(.merge, json: #"{"status":{"surgeSupported":true}}"#)
        for await _ in changes {
            while state.withLock({ $0.needsAnnouncement }) {
                do throws(APIError) {
                    _ = try await context.client.patch(Policy.self, name: Self.name, subresource: "status", patch)
                } catch {
                    warn(error)
                }
                // An older API server accepts the patch and drops the field.
                do { try await context.time.sleep(for: .seconds(10)) } catch { return }
            }
        }
    }
}
