import API
import APIClient
import Authentication
import BuiltInObjects
import Controllers
import Crashes
import InProcess
import Kubernetes
import Logging
import Moves
import PKI
import Posix
import Registry
import Scheduler
import SimulatedNodes
import StrategyHost
import Validation
import Wire

/// The components that are clients of the API server in its process: controllers, scheduler and simulated nodes.
struct Components: Sendable {
    let server: APIServer
    let backend: any StorageBackend
    let settings: Settings
    let identity: ClusterIdentity?
    let tokenKeys: TokenKeys
    let measurements: Measurements
    let advisor: PlacementAdvisor
    let members: MemberDirectory
    let crashGuard: CrashGuard
    let time: SystemTime

    var services: [Service] {
        // Simulated nodes can share the informers of controllers that run as long as the process.
        let controllers = settings.runsControllers && !backend.isShared ? makeControllers(nil) : nil
        var services = [
            Service(on: .everyMember) {
                // Has an engine like the scheduler's, which the same objects crash.
                await Activity(component: "scheduler").run { await advisor.run(clients(.component("kube-scheduler"))) }
            },
            Service(on: .leader) {
                await DefinitionController(
                    client: clients(.server), time: time, logger: Logger(label: "custom-resources")
                ).run()
            }.guarded(as: "crd-controller"),
            Service(on: .leader) {
                await APIServiceController(client: clients(.server), time: time, logger: Logger(label: "aggregation")) {
                    await server.availability(of: $0)
                }.run()
            }.guarded(as: "apiservice-controller"),
        ]
        if settings.runsControllers, settings.readsKubeletMetrics {
            services.append(
                Service(on: .everyMember) {
                    await server.followKubeletMetrics(simulatesNodes: settings.simulatedNodes > 0) {
                        Logger(label: "metrics").info("\($0)")
                    }
                })
        }
        // Without controllers, objects stay as they are.
        if settings.runsControllers || settings.alwaysChecksFlowSchemas {
            services.append(
                Service(on: .leader) {
                    await FlowSchemaController(
                        client: clients(.server), time: time, logger: Logger(label: "priority and fairness")
                    ).run()
                }.guarded(as: "flowschema-controller"))
        }
        let timers: LogTimerStore? = backend.timerStore
        let clock: ListeningClock = ListeningClock(time)
        if let timers { services.append(Service(on: .everyMember) { await timers.feed(clock, time) }) }
        if settings.runsControllers {
            let succession: TimerHandover? = timers.map { TimerHandover(clock: clock, store: $0) }
            services.append(
                exclusive(as: "kube-controller-manager") { await (controllers ?? makeControllers(succession)).run() }
                    .guarded(as: "controller-manager"))
        }
        if settings.runsScheduler {
            services.append(
                exclusive(as: "kube-scheduler") { await makeScheduler().run() }.guarded(as: "scheduler"))
        }
        return services + simulatedNodes(informers: controllers?.informers).map { $0.guarded(as: "simulated-nodes") }
    }

    /// Of the members that ask for simulated nodes, the one that holds a Lease runs the nodes of all.
    private func simulatedNodes(informers: InformerSet?) -> [Service] {
        let logger = Logger(label: "nodes")
        let run: @Sendable (Int, NodeOwnership) async -> Void = { count, ownership in
            var shape = settings.nodeTemplate
            shape.adoptsCreatedNodes = true
            // Nodes may not read namespaces, and authorizing a node's read of a Secret decodes all its pods.
            await SimulatedNodes(
                count: count, shape: shape, clients: clients, administrator: clients(.server), ownership: ownership,
                watching: informers.map { .through($0) } ?? .together, time: time, logger: logger
            ).run()
        }
        let ownCount = settings.simulatedNodes
        let ownership: NodeOwnership = settings.nodeOwnership
        guard backend.isShared else {
            return settings.expectsRealNodes ? [] : [Service(on: .everyMember) { await run(ownCount, ownership) }]
        }
        let client = clients(.server)
        let count = ClusterNodeCount(member: settings.name, count: ownCount, client: client, time: time, logger: logger)
        let recording = Service(on: .everyMember) { await count.record() }
        guard ownCount > 0 else { return [recording] }
        // The store's leader may be a member that does not ask for nodes.
        let leased = LeasedTask(
            client: client, time: time, lease: LeaseSettings(name: ClusterNodeCount.name), holder: settings.name
        ) {
            await count.follow { await run($0, NodeOwnership()) }
        }
        // Admission must not depend on which of these members gets a request.
        let following = Service(on: .everyMember) {
            await ownership.follow(count, client: client, time: time, logger: logger)
        }
        return [recording, following, Service(on: .everyMember) { await leased.run() }]
    }

    private var clients: ClientFactory { { [server] in InProcessClient(server: server, as: UserInfo($0)) } }

    /// - Parameter program: The Kubernetes component that does the same work.
    private func exclusive(as program: String, _ work: @escaping @Sendable () async -> Void) -> Service {
        backend.exclusive(
            LeasedTask(
                client: clients(.component(program)), time: time, lease: LeaseSettings(name: program),
                holder: settings.name, work: work))
    }

    private func makeControllers(_ succession: TimerHandover?) -> ControllerSet {
        var controllerSettings = settings.controllers
        controllerSettings.succession = succession
        controllerSettings.rootCertificates = String(decoding: identity?.authorityPEM ?? [], as: UTF8.self)
        (controllerSettings.workQueues, controllerSettings.metrics) = (
            measurements.workQueues, measurements.controllers
        )
        controllerSettings.timeZone = TimeZones.find
        controllerSettings.localTimeZone = TimeZones.local
        controllerSettings.applyDefaults = { ObjectRules.applyDefaults(to: &$0) }
        controllerSettings.certificateAuthority = identity?.authority
        controllerSettings.signToken = { [key = tokenKeys.signing] claims in
            try JSONWebToken.sign(claims: claims.json, key: key)
        }
        controllerSettings.optionalAPIs = settings.optionalAPIs
        return ControllerSet(
            clients: clients, time: time, logger: Logger(label: "controllers"), settings: controllerSettings)
    }

    private func makeScheduler() -> Scheduler {
        Scheduler(
            client: clients(.component("kube-scheduler")), time: time, configuration: settings.scheduler,
            placesGroups: settings.placesGangs, pluginDirectory: settings.pluginDirectory, worker: .martlet(),
            members: { [members] in members.libraries() },
            companion: policyRebalancing(as: clients(.component("martlet-rebalancer"))),
            logger: Logger(label: "scheduler"), metrics: measurements.scheduler)
    }
}

extension Identity {
    /// The identity of the API server itself, as ``UserInfo/system``.
    fileprivate static let server = Identity(
        user: UserInfo.system.name, groups: UserInfo.system.groups)
}

extension UserInfo {
    /// The identity of a component of the process.
    fileprivate init(_ identity: Identity) {
        self.init(name: identity.user, groups: identity.groups)
    }
}
