import API
import APIClient
import APIErrors
import Authentication
import Authorization
import BuiltInObjects
import Controllers

import GRPC
import Glibc
import HTTPAdapter
import InProcess
import Joining
import KubeClient
import Kubernetes
import Logging
import Monitoring
import Peers
import PKI
import Posix
import Registry
import Scheduler
import SimulatedNodes

import Store
import StoreCore
import Transport
import Wire

/// Creates, connects, runs and stops all components of the process. No other type depends on all of them.
package struct ControlPlane {
    package let url: String
    package let kubeconfigPath: String
    private let store: Store
    private let etcd: EtcdBackend?
    private let server: APIServer
    private let http: HTTPServer
    private let clusterNetwork: ClusterNetwork?
    private let lease: MemberLease?
    private let work: Task<Void, Never>

    /// Time limit for requests in flight at shutdown.
    private static let stopGrace = Duration.seconds(5)

    /// Starts all components, and returns when the API is available.
    ///
    /// - Parameter rereads: Each element requests a reload of the certificate files.
    package static func start(
        _ settings: Settings, rereads: AsyncStream<Void>
    ) async throws -> ControlPlane {
        var settings = settings
        let time = SystemTime()
        let pki = settings.dataDirectory + "/pki"
        let newMember = NewMember(plan: settings.cluster, directory: pki)
        try await newMember.fetchSecrets()
        var identity = try ClusterIdentity(
            directory: pki, extraNames: settings.servingNames, nowSeconds: time.now.seconds,
            logger: Logger(label: "certificates"), disk: settings.disk)
        let (leads, leading) = AsyncStream.makeStream(of: Bool.self)
        let clusterNetwork = try ClusterNetwork(settings, identity, time)
        try await clusterNetwork?.start()
        let measurements = Measurements(disk: MeasuredDisk(settings.disk), features: settings.features.family)
        var options = storeOptions(settings, measurements.disk)
        options.cluster = try clusterNetwork?.options(
            joined: newMember.details(), hasStore: Files.exists(settings.dataDirectory + "/log/member")
        ) { leading.yield($0) }
        await settings.encryption?.start()
        var etcd: EtcdBackend?
        if let existing = settings.etcd {
            etcd = try await .open(
                existing, in: settings.dataDirectory + "/etcd", options: options,
                encryption: settings.encryption?.encryption, eventTTL: settings.eventTTL,
                nodePorts: settings.nodePorts, time)
        }
        let store = try etcd?.store ?? Store.open(directory: settings.dataDirectory + "/log", options: options)
        if let clusterNetwork { clusterNetwork.connect(store) } else { leading.yield(true) }
        try newMember.removeDetails()
        let outgoing = try OutgoingIdentities(
            identity, directory: pki, kubelets: settings.kubelets, frontProxy: settings.frontProxy,
            nowSeconds: time.now.seconds)
        let server = try APIServer(
            settings, identity, store, time, joinServer: clusterNetwork?.joinServer,
            forwarding: outgoing.forwarding(settings.kubelets),
            families: { [encryption = settings.encryption] in
                measurements.families + (encryption?.families ?? [])
            })
        // Those of simulated nodes are there at once; kubelets are asked later.
        if !settings.runsControllers || settings.simulatedNodes == 0 { server.hideMetrics() }
        server.serve(settings.optionalAPIs)
        let builtIn = BuiltInObjects(
            client: InProcessClient(server: server, as: .system), time: time,
            logger: Logger(label: "built-in objects"),
            settings: try builtInSettings(settings, identity, outgoing))
        let range = try await bootstrap(server, builtIn, settings)
        if range.kubernetesService != (settings.services ?? .standard).kubernetesService {
            // The certificate must contain the address of the service `kubernetes` in this cluster.
            settings.services = range
            identity = identity.serving(extraNames: settings.servingNames)
        }
        settings.controllers.certificateAuthority = identity.authority
        let renewal = CertificateRenewal(
            identity: identity, files: settings.certificates, policy: settings.tlsPolicy, time: time,
            logger: Logger(label: "certificates"))
        let tls = try renewal.configuration()
        let http = try HTTPServer(
            ServerConfiguration(
                host: settings.host, port: settings.port, tls: tls, limits: OpenFiles.serverLimits(),
                onNotice: { Logger(label: "api").warning("\($0)") }),
            handler: try RequestRouter(server: server, frontProxies: settings.frontProxies))
        let address: HTTPServer.Address
        do throws(ListenError) { address = try await http.start() } catch {
            throw SettingError(
                "--listen", "\(settings.host):\(settings.port) cannot be had: \(error.reason)")
        }
        let url = Self.url(of: address)
        var kubeconfig = AdminKubeconfig(
            path: settings.dataDirectory + "/admin.kubeconfig", server: url)
        do { try kubeconfig.renew(identity, nowSeconds: time.now.seconds) } catch let error as FileError {
            // An existing kubeconfig remains valid while address and CA are unchanged.
            guard error.isDiskFull, Files.exists(kubeconfig.path) else { throw error }
            Logger(label: "serve").warning("\(error): the one of an earlier start stays")
        } catch let error as KeyFileError {
            Logger(label: "serve").warning("\(error)")
        }
        let reachable = settings.advertisedHost.map { APIAddress(host: $0, port: address.port) } ?? advertised(address)
        var publication = BuiltInObjects.Publication(
            range: range, port: address.port, address: reachable,
            nodeURL: AdvertisedAddress.isOpenToOthers(listeningAt: address.host) ? reachable?.url ?? url : url,
            endpointURL: settings.endpoint.map { "https://\($0.authority)" }, hasOthers: clusterNetwork != nil)
        if let etcd { publication.hostsOfAll = { etcd.hosts } }
        server.publishTokenKeys(at: settings.serviceAccountKeysURL, server: publication.address?.url ?? url)
        try await Self.untilWritable(settings) { () throws(APIError) in
            try await builtIn.createService(publication)
        }
        server.recordBuiltInObjects()
        let lease = store.memberStatus.flatMap { status in
            publication.address.map { address in
                MemberLease(
                    client: InProcessClient(server: server, as: .system), time: time,
                    logger: Logger(label: "built-in objects"), number: status.me,
                    holder: settings.name, address: address)
            }
        }
        let advisor = PlacementAdvisor(
            client: InProcessClient(server: server, as: UserInfo(.component("kube-scheduler"))), time: time,
            pluginDirectory: settings.pluginDirectory, worker: .martlet(), logger: Logger(label: "placements"))
        server.use(advisor)
        let parts = Parts(
            server: server, clients: { InProcessClient(server: server, as: UserInfo($0)) }, time: time,
            settings: settings, store: store, etcd: etcd, authorityPEM: identity.authorityPEM,
            signToken: { [key = settings.tokenKey(identity)] claims in
                try JSONWebToken.sign(claims: claims.json, key: key)
            },
            measurements: measurements, builtIn: builtIn, publication: publication, lease: lease, advisor: advisor)
        let work = Task { [kubeconfig] in
            async let renewing: Void = renewal.run(
                server: http, shown: tls, kubeconfig: kubeconfig, requests: rereads)
            async let recording: Void = builtIn.record(server.tokenUses)
            await parts.run(leads)
            await renewing
            await recording
        }
        return ControlPlane(
            url: url, kubeconfigPath: kubeconfig.path, store: store, etcd: etcd, server: server, http: http,
            clusterNetwork: clusterNetwork, lease: lease, work: work)
    }

    /// Returns when `count` nodes are ready, so that the first pods need not wait for them.
    package func waitForNodes(_ count: Int, while isWanted: () -> Bool) async throws {
        let client = InProcessClient(server: server, as: .system)
        while isWanted() {
            let began = ContinuousClock.now
            if try await client.list(CoreV1.Node.self).count(where: \.isReady) >= count { return }
            // Long lists must leave the processors to the nodes.
            try await Task.sleep(for: max(.milliseconds(2), min(began.duration(to: .now) * 4, .seconds(1))))
        }
    }

    /// The server's address for clients on other machines; nil if they cannot reach it.
    private static func advertised(_ address: HTTPServer.Address) -> APIAddress? {
        var routes = ""
        do throws(FileError) {
            routes = String(decoding: try Files.read("/proc/net/route"), as: UTF8.self)
        } catch {
            Logger(label: "serve").warning("the default route is not known: \(error)")
        }
        let host = AdvertisedAddress.choose(
            host: address.host, addresses: Files.hostAddresses, routes: routes)
        guard let host else {
            Logger(label: "serve").info(
                """
                this machine has no address that others can reach, so the service kubernetes has no \
                endpoint here
                """)
            return nil
        }
        return APIAddress(host: host, port: address.port)
    }

    /// The server's URL for clients on this machine. Replaces a wildcard address by loopback.
    private static func url(of address: HTTPServer.Address) -> String {
        let host = ["0.0.0.0": "127.0.0.1", "::": "::1"][address.host] ?? address.host
        return "https://\(host.contains(":") ? "[\(host)]" : host):\(address.port)"
    }

    /// Stops all components, lets requests in flight finish, and closes the store.
    package func stop() async {
        server.beginShutdown()
        await transferLeadership()
        work.cancel()
        await endLease()
        server.stop()
        await http.shutdown(grace: Self.stopGrace)
        await work.value
        await server.flushAuditLog()
        await etcd?.stop()
        store.close()
        await clusterNetwork?.network.shutdown()
    }

    /// Transfers the leadership before the leader stops, so that clients do not wait for an election.
    private func transferLeadership() async {
        guard clusterNetwork != nil, store.isDeciding else { return }
        // There may be no other member to lead, so this is tried once and waits for a limited time.
        do throws(MemberChangeRefusal) { try await store.transferLeadership() } catch { return }
        let end = ContinuousClock.now + Self.transferLeadershipMax
        while store.isDeciding, ContinuousClock.now < end {
            do { try await Task.sleep(for: .milliseconds(5)) } catch { return }
        }
    }

    private static let transferLeadershipMax = Duration.seconds(1)

    /// Ends this member's lease, so that clients use other members. The write fails without a majority, so this
    /// waits no longer than for a leadership transfer.
    private func endLease() async {
        guard let lease else { return }
        let (ends, end) = AsyncStream.makeStream(of: Void.self)
        Task {
            do throws(APIError) { try await lease.end() } catch {
                Logger(label: "serve").info("the lease of this member ends by itself: \(error.message)")
            }
            end.finish()
        }
        Task {
            do { try await Task.sleep(for: Self.transferLeadershipMax) } catch { return }
            end.finish()
        }
        for await _ in ends {}
    }

    private static func storeOptions(_ settings: Settings, _ disk: MeasuredDisk) -> StoreOptions {
        var options = StoreOptions()
        options.disk = disk
        let hasOthers = settings.cluster.opensPeerPort
        options.onFatalError = { error in
            let end = ExitReason(error)
            Logger(label: "store").critical("\(end.message)")
            // Allows time for sending the request for a leadership transfer.
            if hasOthers { usleep(leadershipTransferMicroseconds) }
            ProcessEnd.now(status: end.status)
        }
        options.onDamage = { Logger(label: "store").error("\($0.text)") }
        options.quotaBytes = settings.storeQuota.bytes
        options.merge = Registry.merged
        options.encryption = settings.encryption?.encryption
        options.onWritability = { Logger(label: "store").warning("\($0.text)") }
        return options
    }

    private static let leadershipTransferMicroseconds: UInt32 = 50_000

    private static func builtInSettings(
        _ settings: Settings, _ identity: ClusterIdentity, _ outgoing: OutgoingIdentities
    ) throws -> BuiltInObjects.Settings {
        var builtIn = BuiltInObjects.Settings()
        let clientCAsPEM = try settings.certificates.read().clientCAsPEM
        builtIn.clientAuthorities = String(
            decoding: identity.authorityPEM + clientCAsPEM, as: UTF8.self)
        builtIn.frontProxies = settings.frontProxies
        builtIn.frontProxyAuthorities = String(decoding: outgoing.frontProxyAuthorityPEM, as: UTF8.self)
        builtIn.simulatedNodesUser = SimulatedNodes.watcher.user
        if settings.simulatedNodes > 0 { builtIn.volumeProvisioner = HostPathProvisioner.name }
        builtIn.servingAuthority = String(decoding: identity.authorityPEM, as: UTF8.self)
        builtIn.podRange = settings.controllers.nodeNetworks?.description
        builtIn.runsControllers = settings.runsControllers
        builtIn.runsScheduler = settings.runsScheduler
        builtIn.optionalAPIs = settings.optionalAPIs
        return builtIn
    }

    /// Creates the built-in objects of every cluster. Returns the IP range of services.
    private static func bootstrap(
        _ server: APIServer, _ builtIn: BuiltInObjects, _ settings: Settings
    ) async throws -> ServiceRange {
        try await untilWritable(settings) { () throws(APIError) in
            let range = try await builtIn.serviceRange(asked: settings.services)
            server.useServiceRange(range)
            try await builtIn.create()
            return range
        }
    }

    /// Repeats `step` until a majority of the cluster's members accepts its writes. A single member tries once.
    private static func untilWritable<Value>(
        _ settings: Settings, _ step: () async throws(APIError) -> Value
    ) async throws -> Value {
        let progress = Progress(interval: .seconds(5)) { Logger(label: "serve").notice("\($0)") }
        while true {
            do throws(APIError) {
                let value = try await step()
                return value
            } catch {
                guard settings.cluster.opensPeerPort, error.code >= 500 else { throw error }
                progress.report("waiting for a majority of the cluster's members")
            }
        }
    }
}

/// The metrics of the process, for /metrics.
private struct Measurements: Sendable {
    let disk: MeasuredDisk
    let workQueues = WorkQueueMetrics()
    let volumeConflicts = VolumeConflictMetrics()
    let scheduler = SchedulerMetrics()
    let features: MetricFamily

    var families: [MetricFamily] {
        disk.families + workQueues.families + volumeConflicts.families + scheduler.families + [features]
    }
}

/// Components that run with the API: controllers, scheduler and simulated nodes, each as a client of the API,
/// and the maintenance of the store.
private struct Parts: Sendable {
    let server: APIServer
    let clients: ClientFactory
    let time: SystemTime
    let settings: Settings
    let store: Store
    let etcd: EtcdBackend?
    let authorityPEM: [UInt8]
    let signToken: @Sendable (Value) throws -> String
    let measurements: Measurements
    let builtIn: BuiltInObjects
    let publication: BuiltInObjects.Publication
    let lease: MemberLease?
    let advisor: PlacementAdvisor

    /// - Parameter leads: Whether this member is the leader, which runs the controllers and the scheduler.
    func run(_ leads: AsyncStream<Bool>) async {
        await withDiscardingTaskGroup { group in
            group.addTask { await LeaderTask(leads: leads) { await runLeaderTasks() }.run() }
            if let lease { group.addTask { await lease.keepAlive() } }
            if let encryption = settings.encryption { group.addTask { await encryption.follow(time) } }
            if let authentication = settings.authentication { group.addTask { await authentication.follow(time) } }
            group.addTask { await settings.authorization.follow(time) }
            group.addTask { await server.followRemoteAPIs() }
            group.addTask { await server.divideSeats() }
            if settings.runsControllers {
                group.addTask {
                    await server.followKubeletMetrics { Logger(label: "metrics").info("\($0)") }
                }
            }
            group.addTask { await advisor.run() }
            if let etcd, let interval = settings.compactionInterval {
                group.addTask { await etcd.compactHistory(every: interval, time) }
            }
            if let etcd, let address = publication.address {
                group.addTask { await etcd.keepAddress(address.host, time) }
            }
            if settings.simulatedNodes > 0, !sharesInformers {
                let nodes = SimulatedNodes(
                    count: settings.simulatedNodes, shape: settings.nodeTemplate, clients: clients, informers: nil,
                    time: time, logger: Logger(label: "nodes"))
                group.addTask { await nodes.run() }
            }
        }
    }

    /// Whether simulated nodes can share the informers of controllers. Without other members, the controllers
    /// run as long as the process.
    private var sharesInformers: Bool { !settings.cluster.opensPeerPort && etcd == nil }

    /// Does work that only one program of a cluster may do at a time.
    ///
    /// Others can do it only if the cluster has an etcd. Then this one does it while it holds the Lease of the program
    /// that does it in Kubernetes.
    private func exclusively(as program: String, _ work: @escaping @Sendable () async -> Void) async {
        guard etcd != nil else { return await work() }
        await LeasedTask(
            client: clients(.component(program)), time: time, lease: program, holder: settings.name, work: work
        ).run()
    }

    private func runLeaderTasks() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await builtIn.maintain(publication) }
            let definitions = DefinitionController(
                client: clients(.server), time: time, logger: Logger(label: "custom-resources"))
            group.addTask { await definitions.run() }
            let services = APIServiceController(
                client: clients(.server), time: time, logger: Logger(label: "aggregation")
            ) { [server] in await server.availability(of: $0) }
            group.addTask { await services.run() }
            // Without controllers, objects stay as they are.
            if settings.runsControllers {
                let schemas = FlowSchemaController(
                    client: clients(.server), time: time, logger: Logger(label: "priority and fairness"))
                group.addTask { await schemas.run() }
            }
            let controllers = settings.runsControllers && sharesInformers ? makeControllers() : nil
            if settings.runsControllers {
                group.addTask {
                    await exclusively(as: "kube-controller-manager") { await (controllers ?? makeControllers()).run() }
                }
            }
            if settings.runsScheduler {
                group.addTask { await exclusively(as: "kube-scheduler") { await makeScheduler().run() } }
            }
            if settings.simulatedNodes > 0, sharesInformers {
                let nodes = SimulatedNodes(
                    count: settings.simulatedNodes, shape: settings.nodeTemplate, clients: clients,
                    informers: controllers?.informers, time: time, logger: Logger(label: "nodes"))
                group.addTask { await nodes.run() }
            }
            if settings.cluster.opensPeerPort {
                group.addTask { await LearnerPromotion(store: store, time: time).run() }
            }
            if etcd == nil, let interval = settings.compactionInterval {
                group.addTask { await compactHistory(every: interval) }
            }
            // etcd removes them itself.
            if etcd == nil, let eventTTL = settings.eventTTL {
                group.addTask { await removeEvents(after: eventTTL) }
            }
        }
    }

    private func makeControllers() -> ControllerSet {
        var controllerSettings = settings.controllers
        controllerSettings.rootCertificates = String(decoding: authorityPEM, as: UTF8.self)
        (controllerSettings.workQueues, controllerSettings.volumeConflicts) = (
            measurements.workQueues, measurements.volumeConflicts
        )
        controllerSettings.timeZone = TimeZones.find
        controllerSettings.signToken = signToken
        controllerSettings.optionalAPIs = settings.optionalAPIs
        return ControllerSet(
            clients: clients, time: time, logger: Logger(label: "controllers"), settings: controllerSettings)
    }

    private func makeScheduler() -> Scheduler {
        Scheduler(
            client: clients(.component("kube-scheduler")), time: time, configuration: settings.scheduler,
            placesGroups: settings.placesGangs, pluginDirectory: settings.pluginDirectory, worker: .martlet(),
            recordPath: settings.dataDirectory + "/strategies-in-use", logger: Logger(label: "scheduler"),
            metrics: measurements.scheduler)
    }

    private func compactHistory(every interval: Duration) async {
        let logger = Logger(label: "store")
        var compaction = HistoryCompaction(of: store)
        while true {
            do { try await time.sleep(for: interval) } catch { return }
            do throws(StoreError) { try await compaction.intervalPassed() } catch {
                logger.warning("history cannot be given up: \(error.text)")
            }
        }
    }

    private func removeEvents(after eventTTL: Duration) async {
        let logger = Logger(label: "store")
        let expiry = EventExpiry(of: store)
        while true {
            do { try await time.sleep(for: eventTTL / EventExpiry.steps) } catch { return }
            do throws(StoreError) { try await expiry.stepPassed() } catch {
                logger.warning("old events cannot be removed: \(error.text)")
            }
        }
    }
}

extension PlacementAdvisor: SchedulingAdvisor {}

extension Identity {
    /// The identity of the API server itself, as ``UserInfo/system``.
    fileprivate static let server = Identity(
        user: UserInfo.system.name, groups: UserInfo.system.groups)
}

extension CoreV1.Node {
    fileprivate var isReady: Bool { status.conditions.contains { $0.type == "Ready" && $0.status == "True" } }
}

extension UserInfo {
    /// The identity of a component of the process.
    fileprivate init(_ identity: Identity) {
        self.init(name: identity.user, groups: identity.groups)
    }
}
