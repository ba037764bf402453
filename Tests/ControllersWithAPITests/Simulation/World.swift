import APIClient
import Kubernetes
import Synchronization

/// What outlasts a process of the controllers, besides the objects.
final class World: Sendable {
    struct State {
        /// The stories whose obstacle has ended.
        var unhindered: Set<String> = []
        /// The nodes that do not renew their leases.
        var silent: Set<String> = []
        /// The value of each external metric.
        var load = 0
        /// The controllers' requests by namespace, events included.
        var requests: [String: Int] = [:]
        /// How many each story may have caused by now.
        var requestsMax = Int.max
        var events: [CoreV1.Event] = []
    }

    let state = Mutex(State())

    init() {}

    /// The same world, in which requests are not limited.
    init(after other: World) {
        let (unhindered, load) = other.state.withLock { ($0.unhindered, $0.load) }
        state.withLock { $0 = State(unhindered: unhindered, load: load) }
    }

    /// The stories that have caused too many requests.
    var overdrawn: Set<String> {
        state.withLock { state in Set(state.requests.filter { $0.value > state.requestsMax }.keys) }
    }

    /// Returns false for a request above the limit.
    func count(_ address: ResourceAddress) -> Bool {
        guard let namespace = address.namespace, namespace != "kube-node-lease" else { return true }
        return state.withLock { state in
            state.requests[namespace, default: 0] += 1
            return state.requests[namespace, default: 0] <= state.requestsMax
        }
    }

    func isHindered(_ story: Story) -> Bool { state.withLock { !$0.unhindered.contains(story.namespace) } }
}
