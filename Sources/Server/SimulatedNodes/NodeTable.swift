import APIClient
import Kubernetes
import Synchronization
import Wire

/// The nodes of a process: those that it starts with, and those that clients have created.
final class NodeTable: Sendable {
    /// What a change of a Node means for the process.
    enum Update {
        case unchanged
        /// The node is new, lacks its taint, or has other properties, another registration or another failure.
        case changed(SimulatedNode)
        /// The node asks to be simulated, but no pod network is left for it.
        case full
    }

    private struct State {
        var byIndex: [Int: SimulatedNode] = [:]
        var byName: [String: SimulatedNode] = [:]

        mutating func set(_ node: SimulatedNode?, at place: NodeLocation) {
            byIndex[place.index] = node
            byName[place.name] = node
        }
    }

    /// Created nodes have lower numbers than this. The pod networks of higher ones may overlap the Service CIDR.
    static let createdIndexEnd = 32_768

    /// The nodes that the process starts with have the numbers below this.
    let initialCount: Int
    let ownership: NodeOwnership
    private let shape: NodeTemplate
    private let clients: ClientFactory
    private let state: Mutex<State>

    init(count: Int, _ shape: NodeTemplate, ownership: NodeOwnership, clients: @escaping ClientFactory) {
        var initial = State()
        for place in NodeLocation.all(count: count, shape) {
            initial.set(SimulatedNode(place, client: clients(.node(place.name))), at: place)
        }
        initialCount = initial.byIndex.count
        self.ownership = ownership
        self.shape = shape
        self.clients = clients
        state = Mutex(initial)
    }

    subscript(index: Int) -> SimulatedNode? { state.withLock { $0.byIndex[index] } }
    subscript(name: String) -> SimulatedNode? { state.withLock { $0.byName[name] } }

    var initial: [SimulatedNode] { (0..<initialCount).compactMap { self[$0] } }
    var names: [String] { state.withLock { Array($0.byName.keys) } }

    /// Whether the process may write to a Node that has the name of one of its nodes.
    func owns(_ node: CoreV1.Node) -> Bool {
        shape.copied.originals[node.metadata.name] != nil || ownership.isRegistered(node)
            || shape.adoptsCreatedNodes && ownership.mayAdopt(node)
    }

    /// Adds, changes or removes a node.
    ///
    /// - Parameter newest: Returns the Node, if it exists. Called under the lock, so that the newest state wins.
    func update(_ name: String, newest: () -> CoreV1.Node?) -> Update {
        state.withLock { state in
            let object: CoreV1.Node? = newest()
            let known: SimulatedNode? = state.byName[name]
            if let known, !known.place.isCreated {
                return set(known.place, object, of: known) ? .changed(known) : .unchanged
            }
            guard shape.adoptsCreatedNodes, let object, ownership.mayAdopt(object) else {
                if let known { state.set(nil, at: known.place) }
                return .unchanged
            }
            guard let index = known?.place.index ?? freeIndex(for: name, state) else { return .full }
            let place = NodeLocation(index, shape, created: object)
            let node: SimulatedNode = known ?? SimulatedNode(place, client: clients(.node(name)))
            state.set(node, at: place)
            return set(place, object, of: node) ? .changed(node) : .unchanged
        }
    }

    /// Returns whether the node has changed, or lacks its taint.
    private func set(_ place: NodeLocation, _ object: CoreV1.Node?, of node: SimulatedNode) -> Bool {
        let registration: SimulatedNode.Registration = object.map { owns($0) ? .own : .foreign } ?? .absent
        let failure: NodeFailure? = object.flatMap { NodeFailure($0) }
        let lacksTaint: Bool = registration == .own && ownership.hasRealNodes && object?.hasSimulationTaint == false
        return node.state.withLock { state in
            let isRegistrationNew: Bool = state.registration != registration
            let isDue: Bool =
                state.place != place || state.failure != failure || lacksTaint
                || isRegistrationNew && (registration != .own || place.isCreated)
            state.place = place
            state.registration = registration
            state.failure = failure
            // The node controller may mark a node as lost just after it has recovered.
            if isDue || object?.isMarkedLost == true { state.isStale = true }
            return isDue || isRegistrationNew
        }
    }

    /// The search starts at a hash of the name (FNV-1a), so that nearly all nodes keep their addresses over a restart.
    private func freeIndex(for name: String, _ state: State) -> Int? {
        let end: Int = Self.createdIndexEnd
        guard state.byIndex.count < end else { return nil }
        let hash: UInt32 = name.utf8.reduce(2_166_136_261) { ($0 ^ UInt32($1)) &* 16_777_619 }
        var index: Int = Int(hash) % end
        while state.byIndex[index] != nil { index = (index + 1) % end }
        return index
    }
}

extension CoreV1.Node {
    /// Whether the node controller has missed the node's heartbeats.
    var isMarkedLost: Bool { status.conditions.contains { $0.reason == "NodeStatusUnknown" } }
}
