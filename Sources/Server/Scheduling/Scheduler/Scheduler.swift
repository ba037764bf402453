package import APIClient
package import Logging
import SchedulerEngine
package import StrategyHost
import Wire

/// The scheduler. Uses the API like any other client.
///
/// A strategy that does not return blocks the engine and its thread forever. Scheduling then continues in a new
/// ``SchedulingSession``, which lists all objects again.
public final class Scheduler: Sendable {
    private let client: any APIClient
    private let time: any TimeSource
    private let configuration: SchedulerConfiguration
    private let placesGroups: Bool
    private let plugins: PluginLoader
    private let members: MemberLibraries.Lister?
    private let companion: SchedulerCompanion?
    private let logger: Logger
    private let metrics: SchedulerMetrics

    /// - Parameters:
    ///   - client: Has the scheduler's identity.
    ///   - placesGroups: Whether the pods of a PodGroup are placed together. The API must have PodGroups.
    ///   - pluginDirectory: Directory of the strategies' libraries.
    ///   - worker: Runs strategies that did not come with Martlet; nil to run them in this process.
    ///   - members: For the policy's status; nil outside of a control plane.
    ///   - companion: Moves pods as the policy asks.
    package init(
        client: any APIClient, time: any TimeSource, configuration: SchedulerConfiguration = SchedulerConfiguration(),
        placesGroups: Bool = false, pluginDirectory: String, worker: WorkerProgram? = nil,
        members: MemberLibraries.Lister? = nil,
        companion: SchedulerCompanion? = nil, logger: Logger, metrics: SchedulerMetrics = SchedulerMetrics()
    ) {
        (self.client, self.time, self.logger, self.metrics) = (client, time, logger, metrics)
        (self.configuration, self.placesGroups) = (configuration, placesGroups)
        if !configuration.unusedSettings.isEmpty {
            logger.notice(
                "settings of the scheduler without an effect here",
                metadata: ["settings": "\(configuration.unusedSettings.joined(separator: ", "))"])
        }
        self.members = members
        self.companion = companion
        plugins = .martlet(directory: pluginDirectory, worker: worker)
        HostServices.shared.setLog { level, line, strategy in
            logger.log(level: level.logLevel, "\(line)", metadata: ["strategy": "\(strategy)"])
        }
    }

    /// Schedules until the task is cancelled.
    public func run() async {
        var hung: EngineDriver.HungStrategy?
        repeat {
            let session = SchedulingSession(
                client: client, time: time, configuration: configuration, placesGroups: placesGroups, plugins: plugins,
                hung: hung, members: members, companion: companion,
                logger: logger,
                metrics: metrics)
            hung = await session.run()
        } while hung != nil && !Task.isCancelled
    }
}

extension HostServices.Level {
    fileprivate var logLevel: Logger.Level {
        switch self {
        case .debug: .debug
        case .info: .info
        case .warning: .warning
        case .error: .error
        }
    }
}
