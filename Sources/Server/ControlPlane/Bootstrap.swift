import API
import APIClient
import APIErrors
import Authentication
import BuiltInObjects
import Controllers
import InProcess
import Joining
import Kubernetes
import Logging
import Posix
import Registry
import SimulatedNodes
import Transport

/// Creates the built-in objects of every cluster at the start.
struct Bootstrap {
    let builtIn: BuiltInObjects
    private let settings: Settings
    private let client: InProcessClient
    private let frontProxyAuthorityPEM: [UInt8]
    /// Whether this member waits for all initial members.
    private let needsAll: @Sendable () -> Bool

    init(
        _ server: APIServer, _ settings: Settings, _ identity: ClusterIdentity?, _ outgoing: OutgoingIdentities,
        _ time: SystemTime, needsAll: @escaping @Sendable () -> Bool
    ) throws {
        self.settings = settings
        self.needsAll = needsAll
        frontProxyAuthorityPEM = outgoing.frontProxyAuthorityPEM
        client = InProcessClient(server: server, as: .system)
        builtIn = BuiltInObjects(
            client: client, time: time,
            logger: Logger(label: "built-in objects"),
            settings: try Self.builtInSettings(settings, identity, outgoing))
    }

    /// Returns whether there is the namespace kube-system, which cannot be deleted, and its UID.
    ///
    /// - Parameter recorded: The UID from the last start, which is assumed if the namespace cannot be read.
    func cluster(recorded: String?) async throws -> (exists: Bool, uid: String?) {
        try await untilWritable { () throws(APIError) -> (exists: Bool, uid: String?) in
            do throws(APIError) {
                return (true, try await client.get(CoreV1.Namespace.self, name: "kube-system").metadata.uid)
            } catch {
                if error.isUnreadableObject { return (true, recorded) }
                guard error.isNotFound else { throw error }
                return (false, nil)
            }
        }
    }

    /// The CAs that the cluster has told its pods to trust; empty if there are none, and nil if they cannot be read.
    func publishedAuthorities() async throws -> [UInt8]? {
        try await untilWritable { () throws(APIError) -> [UInt8]? in
            do throws(APIError) {
                let found = try await client.get(
                    CoreV1.ConfigMap.self, namespace: "kube-system", name: "kube-root-ca.crt")
                return Array((found.data["ca.crt"] ?? "").utf8)
            } catch {
                if error.isUnreadableObject { return nil }
                guard error.isNotFound else { throw error }
                return []
            }
        }
    }

    /// Creates the objects that don't depend on the server's address. Returns the Service CIDR, which the registry uses
    /// from now on, and whether it is assumed because the stored one cannot be read.
    func createObjects(_ registry: Registry) async throws -> (range: ServiceRange, isAssumed: Bool) {
        try await untilWritable { () throws(APIError) -> (range: ServiceRange, isAssumed: Bool) in
            let found: (range: ServiceRange, isAssumed: Bool)
            do throws(APIError) { found = (try await builtIn.serviceRange(asked: settings.services), false) } catch {
                guard error.isUnreadableObject else { throw error }
                found = (try await builtIn.assumedServiceRange(asked: settings.services), true)
            }
            registry.addresses.use(found.range)
            try await builtIn.create()
            return found
        }
    }

    /// Waits until the Service CIDR can be read, and restarts the process if it is not the assumed one.
    func confirm(_ assumed: ServiceRange, _ time: SystemTime) async {
        while true {
            do { try await time.sleep(for: .milliseconds(200)) } catch { return }
            let range: ServiceRange
            // The registry reports unreadable objects.
            do throws(APIError) { range = try await builtIn.serviceRange(asked: settings.services) } catch { continue }
            guard range.description != assumed.description else { return }
            Restart.now(because: "the Service CIDR can be read now, and is \(range)")
        }
    }

    /// Creates the service `kubernetes`.
    func createService(_ publication: BuiltInObjects.Publication) async throws {
        try await untilWritable { () throws(APIError) in try await builtIn.createService(publication) }
    }

    func publishAuthorities(of tls: TLSConfiguration) async throws {
        try await builtIn.publish(
            clientAuthorities: String(decoding: tls.clientCAsPEM, as: UTF8.self),
            frontProxyAuthorities: String(decoding: frontProxyAuthorityPEM + tls.proxyCAsPEM, as: UTF8.self))
    }

    private static func builtInSettings(
        _ settings: Settings, _ identity: ClusterIdentity?, _ outgoing: OutgoingIdentities
    ) throws -> BuiltInObjects.Settings {
        var builtIn = BuiltInObjects.Settings()
        let clientCAsPEM = try settings.certificates.readClientCAs(after: identity)
        let ownPEM = identity?.authorityPEM ?? []
        builtIn.clientAuthorities = String(decoding: clientCAsPEM, as: UTF8.self)
        builtIn.frontProxies = settings.frontProxies
        // Proxies in front of this server may be in front of extension API servers, too.
        builtIn.frontProxyAuthorities = String(
            decoding: outgoing.frontProxyAuthorityPEM + (settings.frontProxy?.authorityPEM ?? []), as: UTF8.self)
        builtIn.simulatedNodesUser = SimulatedNodes.watcher.user
        if settings.simulatedNodes > 0, settings.nodeTemplate.copied.isEmpty {
            builtIn.volumeProvisioner = HostPathProvisioner.name
        }
        builtIn.servingAuthority = String(decoding: ownPEM, as: UTF8.self)
        builtIn.podRange = settings.controllers.nodeNetworks?.description
        // A given serving certificate has the address of the Service `kubernetes` in the standard range.
        if settings.expectsRealNodes, identity != nil {
            builtIn.newServiceRange = MachineNetworks(routes: KernelRoute.read())
                .freeServiceRange(pods: settings.controllers.nodeNetworks?.range)
        }
        builtIn.serviceNodePort = settings.serviceNodePort
        builtIn.runsControllers = settings.runsControllers
        builtIn.runsScheduler = settings.runsScheduler
        builtIn.optionalAPIs = settings.optionalAPIs
        builtIn.isOnForeignEtcd = settings.etcd != nil && settings.certificates.clientCAs != nil
        return builtIn
    }

    /// Repeats `step` until a majority of the cluster's members accepts its writes. A single member tries once.
    private func untilWritable<Value>(
        _ step: () async throws(APIError) -> Value
    ) async throws -> Value {
        let progress = Progress(interval: .seconds(5)) { Logger(label: "serve").notice("\($0)") }
        while true {
            do throws(APIError) {
                let value = try await step()
                return value
            } catch {
                guard settings.cluster.opensPeerPort, error.code >= 500 else { throw error }
                let hint =
                    ": since pki/ exists, a new cluster needs all initial members, and a member that was removed "
                    + "needs an empty data directory and martlet store member add"
                progress.report("waiting for a majority of the cluster's members" + (needsAll() ? hint : ""))
            }
        }
    }
}
