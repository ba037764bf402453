import APIClient
import APIErrors
import Kubernetes
import Wire

/// Registers a node, and renews its lease and status.
///
/// It registers the node once, as a kubelet does. A deleted node stays deleted until the simulated node restarts, or
/// until a client creates the object. A Node that the process does not own is never written.
struct Heartbeat: Sendable {
    /// What the heartbeats of a process share.
    struct Context: Sendable {
        let shape: NodeTemplate
        let table: NodeTable
        /// Adds taints, which a node may not do itself.
        let administrator: any APIClient
    }

    /// The part of a period after which the node begins it, so that not all nodes write at the same time.
    private let share: Double
    private var isRegistered = false
    /// The uid of the node; nil unless it is known to exist and to be reachable.
    private var node: String?
    private var lease: CoordinationV1.Lease?
    /// These two are uptimes.
    private var reportedAt: Duration?
    private var renewedAt: Duration?

    init(share: Double) { self.share = share }

    /// Makes the next heartbeat read the node, and correct its status.
    mutating func forgetNode() { node = nil }

    mutating func perform(
        _ place: NodeLocation, _ client: any APIClient, _ context: Context, now: Timestamp, uptime: Duration
    ) async throws(APIError) {
        let shape: NodeTemplate = context.shape
        // After a long silence, the cluster may no longer take the node for ready.
        let wasSilent = renewedAt.map { uptime - $0 > shape.leasePeriod * 1.5 } ?? true
        if node == nil || wasSilent || isReportDue(shape, uptime) {
            try await report(place, client, context, now, uptime)
        }
        try await renew(place, client, shape, now)
        renewedAt = uptime
    }

    // MARK: Status

    private func isReportDue(_ shape: NodeTemplate, _ uptime: Duration) -> Bool {
        reportedAt.map { uptime - $0 >= shape.statusPeriod } ?? false
    }

    /// Reports the status, unless the node has it already and no report is due.
    private mutating func report(
        _ place: NodeLocation, _ client: any APIClient, _ context: Context, _ now: Timestamp, _ uptime: Duration
    ) async throws(APIError) {
        let shape: NodeTemplate = context.shape
        let ownership: NodeOwnership = context.table.ownership
        do throws(APIError) {
            var current = try await client.get(CoreV1.Node.self, name: place.name)
            isRegistered = true
            if place.isCreated, !ownership.mayAdopt(current) { return forgetNode() }
            guard context.table.owns(current) else {
                throw APIError.failure("not simulated, because the cluster has another node with this name")
            }
            if ownership.hasRealNodes, !current.hasSimulationTaint {
                current.spec.taints.append(CoreV1.Node.simulationTaint)
                current = try await context.administrator.update(current)
            }
            if ownership.mayAdopt(current), current.metadata.annotation(CoreV1.Node.simulatedAnnotation) == nil {
                current.metadata.annotations[CoreV1.Node.simulatedAnnotation] = "true"
                current = try await client.update(current)
            }
            let failure = NodeFailure(current)
            guard failure != .unreachable else { return forgetNode() }
            if !isReportDue(shape, uptime), place.has(current.status, shape, isFailing: failure != nil) {
                if reportedAt == nil { reportedAt = uptime - shape.statusPeriod * (1 - share) }
            } else {
                current.status = place.status(shape, before: current.status, isFailing: failure != nil, now: now)
                current = try await client.updateStatus(current)
                reportedAt = uptime
            }
            node = current.metadata.uid
        } catch {
            (node, lease) = (nil, nil)
            guard error.isNotFound else { throw error }
            guard !isRegistered, !place.isCreated else { return }
            var new: CoreV1.Node = place.node(shape, now: now)
            if ownership.hasRealNodes { new.spec.taints = [CoreV1.Node.simulationTaint] }
            node = try await client.create(new).metadata.uid
            (isRegistered, reportedAt) = (true, uptime)
        }
    }

    // MARK: Lease

    private mutating func renew(
        _ place: NodeLocation, _ client: any APIClient, _ shape: NodeTemplate, _ now: Timestamp
    ) async throws(APIError) {
        guard let node else { return }
        if lease == nil { lease = try await found(place, client) }
        guard var renewed = lease else {
            lease = try await client.create(place.lease(ofNode: node, seconds: shape.leaseSeconds, now: now))
            return
        }
        renewed.spec.renewTime = now.wholeMicroseconds
        renewed.spec.leaseDurationSeconds = shape.leaseSeconds
        do throws(APIError) {
            // Without the managed fields, which the server keeps.
            let written = try await client.update(
                renewed.tree, at: ResourceAddress(of: renewed.tree), WriteOptions(returnsMetadata: true))
            renewed.metadata = written.objectMeta
            lease = renewed
        } catch {
            lease = try await found(place, client)
            // Another client's concurrent write takes precedence.
            guard lease == nil else { throw error }
            // The lease was deleted with its node. The next step checks whether the node exists.
            self.node = nil
        }
    }

    private func found(_ place: NodeLocation, _ client: any APIClient) async throws(APIError) -> CoordinationV1.Lease? {
        do throws(APIError) {
            return try await client.get(
                CoordinationV1.Lease.self, namespace: NodeLocation.leaseNamespace, name: place.name)
        } catch {
            guard error.isNotFound else { throw error }
            return nil
        }
    }
}
