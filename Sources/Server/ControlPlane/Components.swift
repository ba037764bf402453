import API
import APIClient
import Authentication
import BuiltInObjects
import Controllers
import InProcess
import Kubernetes
import Logging
import PKI
import Registry
import Scheduler
import SimulatedNodes
import StrategyHost
import Wire

/// The components that are clients of the API server in its process: controllers, scheduler and simulated nodes.
struct Components: Sendable {
    let server: APIServer
    let backend: any StorageBackend
    let settings: Settings
    let identity: ClusterIdentity
    let measurements: Measurements
    let advisor: PlacementAdvisor
    let time: SystemTime

    var services: [Service] {
        // Simulated nodes can share the informers of controllers that run as long as the process.
        let controllers = settings.runsControllers && !backend.isShared ? makeControllers() : nil
        var services = [
            Service(on: .everyMember) { await advisor.run(clients(.component("kube-scheduler"))) },
            Service(on: .leader) {
                await DefinitionController(
                    client: clients(.server), time: time, logger: Logger(label: "custom-resources")
                ).run()
            },
            Service(on: .leader) {
                await APIServiceController(client: clients(.server), time: time, logger: Logger(label: "aggregation")) {
                    await server.availability(of: $0)
                }.run()
            },
        ]
        // Without controllers, objects stay as they are.
        if settings.runsControllers {
            services += [
                Service(on: .everyMember) {
                    await server.followKubeletMetrics { Logger(label: "metrics").info("\($0)") }
                },
                Service(on: .leader) {
                    await FlowSchemaController(
                        client: clients(.server), time: time, logger: Logger(label: "priority and fairness")
                    ).run()
                },
                exclusive(as: "kube-controller-manager") { await (controllers ?? makeControllers()).run() },
            ]
        }
        if settings.runsScheduler { services.append(exclusive(as: "kube-scheduler") { await makeScheduler().run() }) }
        if settings.simulatedNodes > 0 {
            services.append(
                Service(on: .everyMember) {
                    await SimulatedNodes(
                        count: settings.simulatedNodes, shape: settings.nodeTemplate, clients: clients,
                        informers: controllers?.informers, time: time, logger: Logger(label: "nodes")
                    ).run()
                })
        }
        return services
    }

    private var clients: ClientFactory { { [server] in InProcessClient(server: server, as: UserInfo($0)) } }

    /// - Parameter program: The Kubernetes component that does the same work.
    private func exclusive(as program: String, _ work: @escaping @Sendable () async -> Void) -> Service {
        backend.exclusive(
            LeasedTask(
                client: clients(.component(program)), time: time, lease: program, holder: settings.name, work: work))
    }

    private func makeControllers() -> ControllerSet {
        var controllerSettings = settings.controllers
        controllerSettings.rootCertificates = String(decoding: identity.authorityPEM, as: UTF8.self)
        (controllerSettings.workQueues, controllerSettings.volumeConflicts) = (
            measurements.workQueues, measurements.volumeConflicts
        )
        controllerSettings.timeZone = TimeZones.find
        controllerSettings.certificateAuthority = identity.authority
        controllerSettings.signToken = { [key = settings.tokenKey(identity)] claims in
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
            recordPath: settings.dataDirectory + "/strategies-in-use", logger: Logger(label: "scheduler"),
            metrics: measurements.scheduler)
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
