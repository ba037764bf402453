import APIClient
import Synchronization

/// What a process knows about one of its nodes.
final class SimulatedNode: Sendable {
    struct State {
        /// Its number and name never change.
        var place: NodeLocation
        var pool: AddressPool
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
}
