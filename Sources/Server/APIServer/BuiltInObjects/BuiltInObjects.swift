public import APIClient
public import APIErrors
public import Authentication
public import Kubernetes
public import Logging
import Synchronization
import Wire

/// Creates and maintains the objects that every cluster has.
///
/// Each category has its own file, and a line in ``atStart`` or ``always``.
public struct BuiltInObjects: Sendable {
    public struct Settings: Sendable {
        /// PEM certificates of the CAs that sign client certificates.
        public var clientAuthorities = ""
        /// PEM certificates of the CAs by which extension API servers recognize this server.
        public var frontProxyAuthorities = ""
        /// How this server names users to extension API servers.
        public var frontProxies = FrontProxies.standard
        /// The user that watches for all simulated nodes.
        public var simulatedNodesUser = ""
        /// The provisioner of the default storage class; nil if the cluster has no such class.
        public var volumeProvisioner: String?
        public var runsControllers = true
        public var runsScheduler = true
        /// The PEM certificate of the CA that new nodes are to trust.
        public var servingAuthority = ""
        /// The range of pods' addresses; nil if nodes get no networks out of it.
        public var podRange: String?
        /// The Service CIDR of a new cluster, unless a flag names one.
        public var newServiceRange: ServiceRange = .standard
        /// The node port of a new Service `kubernetes`; 0 for none.
        public var serviceNodePort: Int = 0
        /// The parts of the API that are switched on.
        public var optionalAPIs = OptionalAPIs()
        /// Whether the objects are in the etcd of a cluster that another tool has set up.
        public var isOnForeignEtcd: Bool = false

        public init() {}
    }

    let client: any APIClient
    private let time: any TimeSource
    let logger: Logger
    private let failures: FailureLog
    private let settings: Settings
    private let reloaded: ReloadedAuthorities = ReloadedAuthorities()

    /// Replace the CAs in the settings.
    private final class ReloadedAuthorities: Sendable {
        let pem: Mutex<(clients: String, frontProxies: String)?> = Mutex(nil)
    }

    /// Interval between checks of the maintained objects.
    private static let interval = Duration.seconds(5)

    /// - Parameter client: Has the identity of the server.
    public init(
        client: any APIClient, time: any TimeSource, logger: Logger, settings: Settings
    ) {
        (self.client, self.time, self.logger, self.settings) = (client, time, logger, settings)
        failures = FailureLog(time: time)
    }

    // MARK: What there is

    /// Objects that are created and corrected when a member starts, as in kube-apiserver.
    private var atStart: [BuiltInObject] {
        BuiltInObject.priorityClasses + [BuiltInObject.schedulingPolicy]
            + BuiltInObject.roles(settings.optionalAPIs, simulatedNodes: settings.simulatedNodesUser)
            + BuiltInObject.apiServices(settings.optionalAPIs, now: { [time] in time.now })
            + (settings.volumeProvisioner.map { [BuiltInObject.storageClass(provisioner: $0)] } ?? [])
    }

    /// Objects of ``atStart`` that only Martlet creates, and only after the join roles. Either shows an earlier start.
    private static let witnesses: [ResourceAddress] = [
        ResourceAddress(of: BuiltInObject.schedulingPolicy.object),
        ResourceAddress(RbacV1.ClusterRole.messageType, name: BuiltInObject.simulatedNodesRole),
    ]

    /// None after the first start, or if another tool has set up the cluster: a missing binding was then deleted on
    /// purpose or never wanted.
    private func joinRoles() async throws(APIError) -> [BuiltInObject] {
        guard !settings.isOnForeignEtcd else { return [] }
        for address in Self.witnesses {
            do throws(APIError) {
                _ = try await client.get(address)
                return []
            } catch  where error.isNotFound {}
        }
        do throws(APIError) {
            let configuration = try await client.get(
                CoreV1.ConfigMap.self, namespace: KubeadmConfiguration.namespace, name: "kubeadm-config")
            if configuration.metadata.managedFields.contains(where: { $0.manager == "kubeadm" }) { return [] }
        } catch  where error.isNotFound {}
        return BuiltInObject.joinRoles
    }

    /// Objects that are created again after a deletion, with their namespaces.
    private var always: [BuiltInObject] {
        BuiltInObject.flowControl(now: { [time] in time.now })
            + [authenticationConfiguration]
            + BuiltInObject.componentStatuses(
                runsControllers: settings.runsControllers, runsScheduler: settings.runsScheduler)
            + [.legacyTokenTracking(now: time.now)]
    }

    private var authenticationConfiguration: BuiltInObject {
        let pem = reloaded.pem.withLock { $0 }
        return .authenticationConfiguration(
            authorities: pem?.clients ?? settings.clientAuthorities,
            frontProxy: pem?.frontProxies ?? settings.frontProxyAuthorities, settings.frontProxies)
    }

    // MARK: At a start

    /// Returns the address range of services. A range that the cluster has stored takes precedence over the flag.
    /// Otherwise, determines the range and stores it.
    ///
    /// - Parameter asked: The value of the flag, if it is set.
    public func serviceRange(asked: ServiceRange?) async throws(APIError) -> ServiceRange {
        let range: ServiceRange
        if let stored = try await storedServiceRange() {
            // As in Kubernetes, a cluster can get a second family later.
            range = if let asked, asked.extends(stored) { asked } else { stored }
        } else {
            let found = ServiceRange.ofCluster(
                asked: asked, services: try await client.list(CoreV1.Service.self), new: settings.newServiceRange)
            try await ensure([.serviceCIDR(found, now: { [time] in time.now })])
            range = try await storedServiceRange() ?? found
        }
        if let asked, asked.description != range.description {
            logger.warning(
                """
                --service-cluster-ip-range \(asked) is ignored: the services of this cluster have \(range)
                """)
        }
        return range
    }

    /// Returns the most likely range while the stored one cannot be read.
    public func assumedServiceRange(asked: ServiceRange?) async throws(APIError) -> ServiceRange {
        do throws(APIError) {
            return ServiceRange.ofCluster(asked: asked, services: try await client.list(CoreV1.Service.self))
        } catch  where error.isUnreadableObject { return asked ?? .standard }
    }

    private func storedServiceRange() async throws(APIError) -> ServiceRange? {
        do throws(APIError) {
            let stored = try await client.get(
                NetworkingV1.ServiceCIDR.self, name: BuiltInObject.serviceCIDRName)
            let cidrs = stored.spec.cidrs
            return ServiceRange(cidrs.joined(separator: ",")) ?? cidrs.lazy.compactMap { ServiceRange($0) }.first
        } catch  where error.isNotFound { return nil }
    }

    /// Creates the initial objects of a cluster. Those that are rejected or unreadable are left to ``maintain(_:)``.
    ///
    /// - Throws: If the store does not respond, or if a new cluster does not get the namespace that identifies it.
    public func create() async throws(APIError) {
        if let failure = await errors(ensuring: BuiltInObject.namespaces).first(where: { !$0.isOutOfSpace }) {
            try tolerate([failure])
            do throws(APIError) { _ = try await client.get(CoreV1.Namespace.self, name: "kube-system") } catch {
                guard error.isUnreadableObject else { throw failure }
            }
        }
        _ = try await ensureInitial(with: always)
    }

    /// Returns whether the objects of a start are as they should be.
    private func ensureInitial(with others: [BuiltInObject] = []) async throws(APIError) -> Bool {
        var errors: [APIError] = []
        var objects = atStart + others
        do throws(APIError) { errors = await self.errors(ensuring: try await joinRoles()) } catch { errors = [error] }
        if !errors.isEmpty { objects.removeAll { Self.witnesses.contains(ResourceAddress(of: $0.object)) } }
        errors += await self.errors(ensuring: objects)
        for name in BuiltInObject.namesOfOtherAPIServices(settings.optionalAPIs) {
            do throws(APIError) { try await removeAPIService(name) } catch { errors.append(error) }
        }
        try tolerate(errors)
        return errors.isEmpty
    }

    /// Deletes an APIService, unless another client manages it.
    private func removeAPIService(_ name: String) async throws(APIError) {
        do throws(APIError) {
            let found = try await client.get(ApiregistrationV1.APIService.self, name: name)
            guard found.metadata.labels[BuiltInObject.managed] != nil else { return }
            _ = try await client.delete(ResourceAddress(of: found.tree), DeleteOptions())
        } catch  where error.isNotFound { return }
    }

    private func ensure(_ objects: [BuiltInObject]) async throws(APIError) {
        try tolerate(await errors(ensuring: objects))
    }

    /// Logs the errors of single objects, so that none of them delays the others or the start.
    ///
    /// - Throws: If the store does not respond.
    private func tolerate(_ errors: [APIError]) throws(APIError) {
        if let outage = errors.first(where: \.isOutage) { throw outage }
        // The same one each time, so that the log recognizes it.
        let shown = errors.filter { !$0.isOutOfSpace }.min { $0.message.precedes($1.message) }
        if let shown, !Task.isCancelled { failures.warn("a built-in object is tried again later", shown, logger) }
    }

    /// The writes are concurrent, so that they share syncs of the log.
    private func errors(ensuring objects: [BuiltInObject]) async -> [APIError] {
        await withTaskGroup(of: APIError?.self) { group in
            for object in objects {
                group.addTask {
                    do throws(APIError) {
                        try await client.ensure(object)
                        return nil
                    } catch { return error }
                }
            }
            return await group.reduce(into: [APIError]()) { failures, failure in
                if let failure { failures.append(failure) }
            }
        }
    }

    // MARK: While the server runs

    /// The endpoints of the service `kubernetes`.
    public struct Publication: Sendable {
        public var range: ServiceRange
        /// The port that this member listens on.
        public var port: Int
        /// The address of this member for other machines; nil if they cannot reach it.
        public var address: APIAddress?
        /// The URL of this member for new nodes. Only those on its own machine can use it if the member listens there
        /// alone.
        public var nodeURL: String
        /// A URL that leads nodes to any member, such as that of a load balancer; nil if there is none.
        public var endpointURL: String?
        /// Whether there may be other members, whose addresses are in their leases.
        public var hasOthers: Bool
        /// Whether this member belongs in the endpoints at the moment.
        public var isServing: @Sendable () -> Bool = { true }
        /// False if others write the endpoints.
        public var hasEndpoints: Bool = true
        /// Returns the hosts of all API servers of a cluster that Kubernetes' own may serve too; nil for other clusters.
        /// The port is the same for all. Such a cluster has its own data for new nodes.
        public var hostsOfAll: (@Sendable () -> [String])?
        /// Returns the present ``address`` of a server that may get another one while it runs.
        public var currentAddress: (@Sendable () -> APIAddress?)?
        /// Whether nodes can verify the server under a DNS name. True if that is not known.
        public var isServerName: @Sendable (String) -> Bool = { _ in true }

        public init(
            range: ServiceRange, port: Int, address: APIAddress?, nodeURL: String, endpointURL: String?, hasOthers: Bool
        ) {
            (self.range, self.port, self.nodeURL, self.endpointURL) = (range, port, nodeURL, endpointURL)
            (self.address, self.hasOthers) = (address, hasOthers)
        }
    }

    /// Tells extension API servers of the CAs that this member has read again.
    public func publish(clientAuthorities: String, frontProxyAuthorities: String) async throws(APIError) {
        reloaded.pem.withLock { $0 = (clientAuthorities, frontProxyAuthorities) }
        try await client.ensure(authenticationConfiguration)
    }

    /// Creates the service that pods use to reach the API.
    public func createService(_ publication: Publication) async throws(APIError) {
        try await ensure([service(publication)])
    }

    private func service(_ publication: Publication) -> BuiltInObject {
        KubernetesService.service(publication.range, port: publication.port, nodePort: settings.serviceNodePort)
    }

    /// Maintains the objects until the task is cancelled. Only the leader calls this.
    ///
    /// - Parameter report: Gets the stale settings after each check.
    public func maintain(_ initial: Publication, report: @Sendable ([StaleSetting]) -> Void = { _ in }) async {
        defer { report([]) }
        await withDiscardingTaskGroup { group in
            group.addTask {
                await ServiceIPAddresses(client: client, time: time, logger: logger, failures: failures).run()
            }
            var publication = initial
            var members = LiveMembers()
            var isComplete = false
            while !Task.isCancelled {
                publication.address = publication.currentAddress?() ?? publication.address
                do throws(APIError) {
                    try await ensure(BuiltInObject.namespaces)
                    if !isComplete { isComplete = try await ensureInitial() }
                    let network: [BuiltInObject] = [
                        .serviceCIDR(publication.range, now: { [time] in time.now }),
                        service(publication),
                    ]
                    try await ensure(network + always)
                    let live = try await addresses(publication, &members)
                    if publication.hostsOfAll == nil { report(try await configureNodes(live, publication)) }
                    try await publish(live, publication)
                    try await client.removeMovesFromSchedulerRole()
                } catch {
                    if !Task.isCancelled {
                        failures.warn("built-in objects could not be looked after", error, logger)
                    }
                }
                do { try await time.sleep(for: Self.interval) } catch { break }
            }
            group.cancelAll()
        }
    }

    /// Writes where new nodes find the cluster, and their settings. Returns those that are stale.
    private func configureNodes(
        _ addresses: Set<APIAddress>, _ publication: Publication
    ) async throws(APIError) -> [StaleSetting] {
        guard case .map(let answer) = try await client.read("/version"),
            case .string(let version)? = answer["gitVersion"]
        else { throw .internalError("/version has no gitVersion") }
        let others = addresses.subtracting([publication.address].compactMap { $0 }).sorted().map(\.url)
        let configuration = KubeadmConfiguration(
            server: publication.endpointURL ?? publication.address?.url ?? publication.nodeURL,
            otherServers: publication.endpointURL == nil ? others : [], version: version, services: publication.range,
            pods: settings.podRange, isServerName: publication.isServerName)
        var objects = configuration.objects
        // Without a CA of its own, the server does not know what its clients trust.
        if !settings.servingAuthority.isEmpty {
            let servers = publication.endpointURL.map { [$0] } ?? [publication.nodeURL] + others
            objects.append(ClusterInfo.object(servers: servers, authority: settings.servingAuthority))
        }
        try await ensure(objects)
        var stale: [StaleSetting] = []
        for name in KubeadmConfiguration.checkedNames {
            do throws(APIError) {
                let map = try await client.get(
                    CoreV1.ConfigMap.self, namespace: KubeadmConfiguration.namespace, name: name)
                stale += configuration.staleSettings(in: map)
            } catch  where error.isNotFound || error.isUnreadableObject { continue }
        }
        if let dns = try await KubeadmConfiguration.staleDNS(client) { stale.append(dns) }
        return stale
    }

    /// Returns the addresses of the API servers that are up.
    private func addresses(
        _ publication: Publication, _ members: inout LiveMembers
    ) async throws(APIError) -> Set<APIAddress> {
        var addresses = Set(publication.isServing() ? [publication.address].compactMap { $0 } : [])
        if let hosts = publication.hostsOfAll?() {
            return addresses.union(hosts.map { APIAddress(host: $0, port: publication.port) })
        }
        if publication.hasOthers {
            let leases = try await client.list(
                CoordinationV1.Lease.self, namespace: MemberLease.namespace,
                Selection(labels: MemberLease.selector))
            let found = members.observe(at: leases, now: time.uptime)
            addresses.formUnion(found.addresses)
            for lease in found.ended {
                do throws(APIError) {
                    _ = try await client.delete(
                        ResourceAddress(of: lease.tree),
                        DeleteOptions(resourceVersion: ResourceVersion(lease.metadata.resourceVersion)))
                } catch  where error.isNotFound || error.isConflict { continue }
            }
        }
        return addresses
    }

    /// Writes the endpoints of the service `kubernetes`.
    private func publish(_ addresses: Set<APIAddress>, _ publication: Publication) async throws(APIError) {
        guard publication.hasEndpoints, !addresses.isEmpty else { return }
        let slices = KubernetesService.slices(addresses)
        try await ensure(
            [KubernetesService.endpoints(addresses)] + slices.map(KubernetesService.object))
        let stored = try await client.list(
            DiscoveryV1.EndpointSlice.self, namespace: KubernetesService.namespace,
            Selection(labels: "\(KubernetesService.serviceLabel)=\(KubernetesService.name)"))
        for slice in KubernetesService.staleSlices(stored, besides: slices) {
            _ = try await client.delete(ResourceAddress(of: slice.tree), DeleteOptions())
        }
    }
}

extension APIError {
    /// Whether the store rejects writes because its disk or the store itself is full.
    fileprivate var isOutOfSpace: Bool { trigger == .storeFull }

    /// Whether the store cannot serve any request at the moment, for example without a leader.
    fileprivate var isOutage: Bool { code == 429 || code == 504 || isStoreInterruption }

    /// Whether a stored object cannot be decrypted or decoded.
    package var isUnreadableObject: Bool { trigger == .unreadableObject }
}
