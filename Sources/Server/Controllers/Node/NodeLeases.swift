import APIClient
import APIErrors
import Kubernetes
import Synchronization
import Wire

/// Follows the leases of all nodes. Reads only what changes when a lease is renewed, since there are very many
/// renewals.
final class NodeLeases: Sendable {
    static let namespace = "kube-node-lease"

    private let reflector: Reflector
    private let clock: ListeningClock
    private let renewals = Mutex(LeaseRenewals())
    private let isSynced = Latch()

    init(_ informers: InformerSet, _ clock: ListeningClock) {
        reflector = informers.reflector(ResourceAddress(CoordinationV1.Lease.messageType, namespace: Self.namespace))
        self.clock = clock
    }

    /// When the node last renewed its lease, by the clock of the leases; nil if it has none.
    func renewedAt(_ node: String) -> Duration? { renewals.withLock { $0.renewedAt(node) } }

    func waitUntilSynced() async { await isSynced.wait() }

    /// Follows the leases until the task is cancelled.
    func run() async {
        await reflector.run { [self] effect throws(APIError) in
            let now = clock.now
            try renewals.withLock { renewals throws(APIError) in
                try renewals.apply(effect, now: now, writtenAt: clock.time(of:))
            }
            if case .page(_, _, completesAt: _?) = effect { isSynced.open() }
        }
    }
}

/// When nodes renewed their leases, by the clock of this process.
struct LeaseRenewals: Sendable {
    private struct Renewal {
        /// Of the time in the lease. It is only compared for changes, because the node's clock may be set back.
        var fingerprint: UInt64
        var heardAt: Duration
    }

    /// By the name of the lease, which is the node's.
    private var renewals: [String: Renewal] = [:]
    /// Known leases that the current list has not returned yet.
    private var unlisted: Set<String> = []
    private static let name = [1, 1]
    private static let renewTime = [2, 4]

    func renewedAt(_ node: String) -> Duration? { renewals[node]?.heardAt }

    /// - Parameter writtenAt: Returns when a listed lease was written; nil for now.
    /// - Throws: An ``APIError`` if the bytes are not a valid lease.
    mutating func apply(
        _ effect: ReflectorState.Effect, now: Duration, writtenAt: (ResourceVersion) -> Duration? = { _ in nil }
    ) throws(APIError) {
        switch effect {
        case .page(let leases, let isFirst, let revision):
            if isFirst { unlisted = Set(renewals.keys) }
            for lease in leases { unlisted.remove(try put(lease, now: writtenAt(lease.resourceVersion) ?? now)) }
            guard revision != nil else { return }
            for name in unlisted { renewals[name] = nil }
            unlisted = []
        case .put(let lease): _ = try put(lease, now: now)
        case .remove(let lease): renewals[try Self.read(lease).name] = nil
        case .advance: break
        }
    }

    /// Records a lease, and returns its name.
    private mutating func put(_ lease: StoredObject, now: Duration) throws(APIError) -> String {
        let (name, fingerprint) = try Self.read(lease)
        if renewals[name]?.fingerprint != fingerprint {
            renewals[name] = Renewal(fingerprint: fingerprint, heardAt: now)
        }
        return name
    }

    private static func read(_ lease: StoredObject) throws(APIError) -> (name: String, fingerprint: UInt64) {
        let bytes = lease.protobuf
        do throws(ProtobufError) {
            let name = try unsafe ObjectCodec.text(at: Self.name, of: bytes.span.bytes)
            let time = try ObjectCodec.parts(at: renewTime, of: bytes).first
            return (name ?? "", time.map(bytes.fingerprint(of:)) ?? 0)
        } catch { throw APIError.noResponse("bytes that are no Lease: \(error)") }
    }
}
