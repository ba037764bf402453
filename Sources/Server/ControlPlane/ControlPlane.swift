import API
import APIClient
import APIErrors
import Authentication
import Backups
import BuiltInObjects
import Controllers
import InProcess
import Kubernetes
import Logging
import PKI
import Posix
import Registry
import Scheduler
import Store
import StrategyHost
import Synchronization
import Transport
import Wire

/// Creates, connects, runs and stops all components of the process.
package struct ControlPlane {
    private let backend: any StorageBackend
    private let server: APIServer
    private let listener: APIListener
    private let lease: MemberLease?
    private let members: MemberDirectory
    private let directory: DataDirectory
    private let work: Task<Void, Never>
    private let shutdownDelay: Duration

    /// Time limit at shutdown for connections without a request that has one of its own.
    private static let stopGrace = Duration.seconds(5)

    package var url: String { listener.url }
    /// Nil if the server has no CA of its own.
    package var kubeconfigPath: String? { listener.kubeconfig?.path }

    /// Starts all components, and returns when the API is available.
    ///
    /// - Parameter rereads: Each element requests a reload of the certificate files.
    package static func start(_ settings: Settings, rereads: AsyncStream<Void>) async throws -> ControlPlane {
        let time = SystemTime()
        var directory = try DataDirectory(settings)
        let pki = directory.keyDirectory
        let newMember = NewMember(plan: settings.cluster, directory: pki)
        try await newMember.fetchSecrets(settings)
        try directory.checkKeyFiles()
        let (settings, identity) = try establishTrust(settings, directory: pki, time)
        let tokenKeys = try TokenKeys(settings, identity, directory: pki)
        let keys = try SharedKeys(settings, tokenKeys)
        try directory.check(keys, identity, tokenKeys)
        let monitor = CertificateMonitor(CertificateSource.all(settings, pki: pki), nowSeconds: time.now.seconds)
        let measurements = Measurements(
            disk: MeasuredDisk(settings.disk), features: settings.features.family, certificates: monitor)
        let backend = try await settings.openBackend(identity, newMember, directory.rules, measurements.disk, time)
        try newMember.removeDetails()

        let outgoing = try OutgoingIdentities(
            identity, directory: pki, kubelets: settings.kubelets, frontProxy: settings.frontProxy,
            nowSeconds: time.now.seconds)
        try await FirstRevision.settle(in: backend.store)
        let snapshots = try Snapshots(settings, identity, tokenKeys, backend.store, time)
        let members = MemberDirectory(settings, keys, identity, backend, time)
        let registry = try Registry(settings, tokenKeys, backend.store, members, time)
        let advisor = PlacementAdvisor(
            time: time, pluginDirectory: settings.pluginDirectory, worker: .martlet(),
            configuration: settings.scheduler,
            logger: Logger(label: "placements"))
        let startup = Startup()
        let server = try APIServer(
            settings, tokenKeys, registry, backend, time, startup, forwarding: outgoing.forwarding(settings),
            advisor: advisor, measurements: measurements, members: members, snapshots: snapshots)
        let crashGuard = CrashGuard(
            path: settings.dataDirectory + "/crashes",
            client: InProcessClient(server: server, as: .system), time: time)
        measurements.crashGuard.withLock { $0 = crashGuard }

        let bootstrap = try Bootstrap(server, settings, identity, outgoing, time) { [store = backend.store] in
            newMember.foundsWithAll && store.memberStatus?.term == 0
        }
        let recorded = directory.rules.record.cluster
        let found = try await bootstrap.cluster(recorded: recorded)
        if found.uid != nil || !found.exists { try directory.rules.check(cluster: found.uid) }
        try await directory.check(identity) { try await bootstrap.publishedAuthorities() }
        let (range, isRangeAssumed) = try await bootstrap.createObjects(registry)
        try directory.record(cluster: await bootstrap.cluster(recorded: recorded).uid, keys, backend.store)
        if settings.expectsRealNodes {
            measurements.network.watch(services: range, pods: settings.controllers.nodeNetworks?.range)
        }
        // The certificate must contain the address of the service `kubernetes` in this cluster.
        let listener = try await APIListener(
            server, settings, identity?.serving(extraNames: settings.servingNames(range)), monitor, time)
        let publication = listener.publication(settings, range, backend) { members.keyConflict == nil }
        startup.recordListening(at: publication.address?.url ?? listener.url)
        try await bootstrap.createService(publication)
        await members.start(api: publication.nodeURL, address: publication.address?.host)
        startup.recordBuiltInObjects()

        let lease = memberLease(server, backend.store, holder: settings.name, at: publication.address, time)
        let components = Components(
            server: server, backend: backend, settings: settings, identity: identity, tokenKeys: tokenKeys,
            measurements: measurements, advisor: advisor, members: members, crashGuard: crashGuard, time: time)
        var services = [
            listener.renewing(rereads: rereads, bootstrap),
            Service(on: .everyMember) { await server.followRemoteAPIs() },
            Service(on: .everyMember) { await server.divideSeats() },
            Service.probingReads(of: registry, whenCutOff: listener.http.askClientsToReconnect),
            Service(on: .everyMember) { await settings.authentication?.follow(time) },
            Service(on: .everyMember) { await settings.authorization.follow(time) },
            Service(on: .everyMember) { await settings.encryption?.follow(time, registry) },
            Service(on: .everyMember) { await members.run() },
            Service(on: .everyMember) { await snapshots.run() },
            Service.compactingRequests(in: backend.store, time),
            Service(on: .agreeingMember) { await lease?.keepAlive() },
            Service(on: .everyMember) { await bootstrap.builtIn.record(registry.tokenUses) },
            Service(on: .leader) {
                await bootstrap.builtIn.maintain(publication) { measurements.network.record($0) }
            }.guarded(as: "built-in-objects"),
            Service(on: .everyMember) { await FreeMemory.keepReturning(time) },
        ]
        if isRangeAssumed { services.append(Service(on: .everyMember) { await bootstrap.confirm(range, time) }) }
        services += backend.services(settings, address: publication.address, time)
        let work = Task { [services] in
            await crashGuard.protect {
                await (services + components.services).run(
                    leads: backend.leads, agrees: members.agreement, store: backend.store)
            }
        }
        return ControlPlane(
            backend: backend, server: server, listener: listener, lease: lease, members: members, directory: directory,
            work: work,
            shutdownDelay: settings.shutdownDelay)
    }

    /// Returns the settings with a serving certificate, or the identity that issues one.
    private static func establishTrust(
        _ settings: Settings, directory: String, _ time: SystemTime
    ) throws -> (Settings, ClusterIdentity?) {
        switch settings.trust {
        case .givenOnly(let certificateDirectory):
            return (try settings.servingSelfSigned(in: certificateDirectory), nil)
        case .ownAuthority:
            // Before a CA is generated in vain, and before any is published.
            let given: CertificateFiles.Contents = try settings.certificates.read()
            if !Files.exists(directory + "/ca.crt") { try given.checkIssuer(among: []) }
            let identity = try ClusterIdentity(
                directory: directory, extraNames: settings.servingNames(settings.services ?? .standard),
                nowSeconds: time.now.seconds, logger: Logger(label: "certificates"), sync: settings.fileSync)
            try given.checkIssuer(among: Certificate.all(pem: identity.authorityPEM))
            return (settings, identity)
        }
    }

    /// Returns nil for a store without members, and for a server that other machines cannot reach.
    private static func memberLease(
        _ server: APIServer, _ store: Store, holder: String, at address: APIAddress?, _ time: SystemTime
    ) -> MemberLease? {
        guard let status = store.memberStatus, let address else { return nil }
        return MemberLease(
            client: InProcessClient(server: server, as: .system), time: time,
            logger: Logger(label: "built-in objects"), number: status.me, holder: holder, address: address)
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

    /// Stops all components, lets requests in flight finish, and closes the store.
    package func stop() async {
        server.beginShutdown()
        async let withdrawal: Void = members.stop()
        if shutdownDelay > .zero {
            // A cancelled task has no reason to wait.
            do { try await Task.sleep(for: shutdownDelay) } catch {}
        }
        await backend.transferLeadership()
        work.cancel()
        await endLease()
        await withdrawal
        server.stop()
        await listener.http.shutdown(grace: Self.stopGrace, timedGrace: listener.requestTimeout)
        await work.value
        await server.flushAuditLog()
        directory.close()
        await backend.close()
    }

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
            do { try await Task.sleep(for: LogBackend.transferLeadershipMax) } catch { return }
            end.finish()
        }
        for await _ in ends {}
    }
}
