public import APIClient
public import APIErrors
import Kubernetes
public import Logging
import Wire

/// The lease of a cluster member in kube-system, as each kube-apiserver has one. It shows that the member is alive, and
/// contains its address.
public struct MemberLease: Sendable {
    private let client: any APIClient
    private let time: any TimeSource
    private let logger: Logger
    private let name: String
    private let holder: String
    private let address: APIAddress

    static let namespace = "kube-system"
    static let selector = "\(identityLabel)=kube-apiserver"
    private static let identityLabel = "apiserver.kubernetes.io/identity"
    private static let addressAnnotation = "martlet.dev/api-address"
    static let duration = Duration.seconds(15)
    private static let renewalInterval = Duration.seconds(5)

    /// - Parameters:
    ///   - number: The unique number of the member.
    ///   - holder: The name of the member.
    public init(
        client: any APIClient, time: any TimeSource, logger: Logger, number: UInt64,
        holder: String, address: APIAddress
    ) {
        (self.client, self.time, self.logger) = (client, time, logger)
        (self.holder, self.address) = (holder, address)
        name = "apiserver-\(String(number, radix: 16))"
    }

    /// Renews the lease until the task is cancelled.
    public func keepAlive() async {
        while !Task.isCancelled {
            do throws(APIError) { try await client.ensure(renewed(now: time.now)) } catch {
                // The next renewal is due before the lease expires.
                logger.info("the lease of this member could not be renewed: \(error.message)")
            }
            do { try await time.sleep(for: Self.renewalInterval) } catch { return }
        }
    }

    /// Ends the lease, so that clients stop using this member immediately.
    public func end() async throws(APIError) {
        do throws(APIError) {
            try await client.delete(
                CoordinationV1.Lease.self, namespace: Self.namespace, name: name)
        } catch  where error.isNotFound { return }
    }

    func renewed(now: Timestamp) -> BuiltInObject {
        let renew: @Sendable (inout CoordinationV1.Lease) -> Void = { [holder, address] lease in
            lease.metadata.labels[Self.identityLabel] = "kube-apiserver"
            lease.metadata.labels["kubernetes.io/hostname"] = holder
            lease.metadata.annotations[Self.addressAnnotation] = "\(address.port) \(address.host)"
            lease.spec.holderIdentity = holder
            lease.spec.leaseDurationSeconds = Int(Self.duration.components.seconds)
            lease.spec.renewTime = now
        }
        var lease = CoordinationV1.Lease {
            $0.metadata.namespace = Self.namespace
            $0.metadata.name = name
        }
        renew(&lease)
        return BuiltInObject(lease, revise: renew)
    }

    /// The address in a member's lease; nil if it has none.
    static func address(_ lease: CoordinationV1.Lease) -> APIAddress? {
        let parts = lease.metadata.annotations[addressAnnotation]?.split(separator: " ") ?? []
        guard parts.count == 2, let port = Int(parts[0]) else { return nil }
        return APIAddress(host: String(parts[1]), port: port)
    }
}

/// Determines from their leases which members are alive.
///
/// The clocks of members may differ. A lease has therefore expired when it has not changed for its whole duration, by
/// the clock of the observer.
struct LiveMembers: Sendable {
    private struct Renewal {
        var version: String
        var seenAt: Duration
    }

    private var renewals: [String: Renewal] = [:]

    /// Records the current leases.
    ///
    /// - Returns: The addresses of the live members, and the leases of the others.
    mutating func observe(
        at leases: [CoordinationV1.Lease], now: Duration
    ) -> (addresses: Set<APIAddress>, ended: [CoordinationV1.Lease]) {
        var (addresses, ended): (Set<APIAddress>, [CoordinationV1.Lease]) = ([], [])
        var known: [String: Renewal] = [:]
        for lease in leases {
            let (name, version) = (lease.metadata.name, lease.metadata.resourceVersion)
            var renewal = renewals[name] ?? Renewal(version: version, seenAt: now)
            if renewal.version != version { renewal = Renewal(version: version, seenAt: now) }
            known[name] = renewal
            if now - renewal.seenAt >= MemberLease.duration {
                ended.append(lease)
            } else if let address = MemberLease.address(lease) {
                addresses.insert(address)
            }
        }
        renewals = known
        return (addresses, ended)
    }
}
