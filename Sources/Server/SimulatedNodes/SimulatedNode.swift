import APIClient
import Synchronization

/// What a process knows about one of its nodes.
final class SimulatedNode: Sendable {
    /// What the cluster has under the node's name.
    enum Registration {
        case absent
        case own
        /// The Node belongs to a kubelet or to another program, and so do its pods.
        case foreign
    }

    struct State {
        /// Its number and name never change.
        var place: NodeLocation
        var pool: AddressPool
        var registration = Registration.absent
        var failure: NodeFailure?
        /// Nil before the first one.
        var beat: Heartbeat?
        /// Whether the next heartbeat has to read the Node, whose status may be wrong.
        var isStale = false
    }

    let client: any APIClient
    let state: Mutex<State>

    init(_ place: NodeLocation, client: any APIClient) {
        self.client = client
        state = Mutex(State(place: place, pool: AddressPool(numberMax: place.network.podsMax)))
    }

    var place: NodeLocation { state.withLock { $0.place } }
    var isForeign: Bool { state.withLock { $0.registration == .foreign } }
}
