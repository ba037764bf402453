public import APIClient
public import Logging
import Wire

/// Runs controllers. Each has its own identity, and all share one set of informers.
public final class ControllerSet: Sendable {
    /// The identity that lists and watches for all controllers.
    public static let watcher = Identity.component("kube-controller-manager")

    private let clients: ClientFactory
    /// The informers of the controllers, which other parts of the process can use too. They are updated while
    /// ``run(_:)`` runs.
    public let informers: InformerSet
    private let watcher: any APIClient
    private let kinds: ServedKinds
    private let timers: Timers
    private let quotaBackoffs: QuotaBackoffs
    private let cascades: Cascades = Cascades()
    private let time: any TimeSource
    private let logger: Logger
    private let failures: FailureLog
    private let settings: ControllerSettings

    /// - Parameters:
    ///   - clients: Returns a client for an identity. Called for ``watcher`` and for each controller.
    public init(
        clients: @escaping ClientFactory, time: any TimeSource = SystemTime(), logger: Logger,
        settings: ControllerSettings = ControllerSettings()
    ) {
        self.clients = clients
        self.time = time
        self.logger = logger
        failures = FailureLog(time: time)
        self.settings = settings
        watcher = clients(ControllerSet.watcher)
        informers = InformerSet(client: watcher, time: time, logger: logger)
        kinds = ServedKinds(client: watcher, time: time, logger: logger)
        timers = Timers(settings.succession, time: time, logger: logger, failures: failures)
        quotaBackoffs = QuotaBackoffs(informers.scoped(), time: time)
        settings.workQueues.show("quota-backoffs") { [weak quotaBackoffs] in quotaBackoffs?.statistics }
    }

    /// Runs the controllers with these names until the task is cancelled.
    ///
    /// - Parameter names: Nil for those of the settings.
    public func run(_ names: [String]? = nil) async {
        await withDiscardingTaskGroup { group in
            group.addTask { [informers] in await informers.run() }
            group.addTask { [kinds] in await kinds.run() }
            group.addTask { [timers] in await timers.run() }
            group.addTask { [quotaBackoffs] in await quotaBackoffs.run() }
            for type in Self.all where (names ?? settings.controllers).contains(type.name) {
                group.addTask { await CrashGuard.run(component: type.name) { await self.run(type) } }
            }
        }
    }

    private func run(_ type: any Controller.Type) async {
        var logger = self.logger
        logger[metadataKey: "controller"] = "\(type.name)"
        let client = clients(type.identity)
        let events = EventRecorder(
            client: client, component: type.name, time: time, logger: logger, failures: failures)
        let loopEvents: EventRecorder = EventRecorder(
            client: watcher, component: type.name, time: time, logger: logger, failures: failures)
        let context = ControllerContext(
            client: client, name: type.name, informers: informers.scoped(), kinds: kinds, events: events,
            loopEvents: loopEvents, failures: failures, time: time,
            logger: logger, settings: settings, timers: timers, quotaBackoffs: quotaBackoffs, cascades: cascades)
        await withDiscardingTaskGroup { group in
            group.addTask { await events.run() }
            group.addTask { await loopEvents.run() }
            await type.init(context).run()
            group.cancelAll()
        }
    }
}
