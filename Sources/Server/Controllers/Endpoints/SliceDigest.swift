import APIClient
import Kubernetes
import Wire

/// An EndpointSlice with a hash of each endpoint. A slice whose hashes are all wanted needs no change, and is not decoded.
struct SliceDigest: ObjectDigest {
    private let stored: StoredObject
    let hashes: [Int]

    init(_ object: Message, _ stored: StoredObject) {
        self.stored = stored
        hashes = DiscoveryV1.EndpointSlice(unchecked: object).endpoints.map { EndpointFields($0).hashValue }
    }

    init(_ slice: DiscoveryV1.EndpointSlice) { self.init(slice.tree, StoredObject(slice.tree)) }

    var slice: DiscoveryV1.EndpointSlice { DiscoveryV1.EndpointSlice(unchecked: stored.knownTree) }
}

/// What the controller sets of an endpoint. Lists are joined by commas.
struct EndpointFields: Hashable {
    var addresses: String
    var hostname: String?
    /// It stands for the whole reference.
    var uid: String?
    var node: String?
    var zone: String?
    var isReady: Bool?
    var isServing: Bool?
    var isTerminating: Bool?
    var hints: TrafficHint = TrafficHint()
}

extension EndpointFields {
    init(_ endpoint: DiscoveryV1.Endpoint) {
        let conditions: DiscoveryV1.EndpointConditions = endpoint.conditions
        self.init(
            addresses: endpoint.addresses.joined(separator: ","), hostname: endpoint.hostname,
            uid: endpoint.targetRef?.uid, node: endpoint.nodeName, zone: endpoint.zone, isReady: conditions.ready,
            isServing: conditions.serving, isTerminating: conditions.terminating,
            hints: endpoint.hints.map(TrafficHint.init) ?? TrafficHint())
    }
}
