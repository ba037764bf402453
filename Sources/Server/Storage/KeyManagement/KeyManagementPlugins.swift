public import Monitoring
public import PKI
import Synchronization
import Transport

/// The plugins of EncryptionConfigurations, one for each of their settings.
public final class KeyManagementPlugins: Sendable {
    /// What the plugins share.
    final class Environment: Sendable {
        let loops = HTTPClientLoops(threadCount: 1)
        let metrics: KeyManagementMetrics
        let uptime: @Sendable () -> Duration
        let report: @Sendable (String) -> Void
        let waitsForKeys = Mutex(true)
        private let threads = WorkerThreads(count: 1)

        init(
            _ metrics: KeyManagementMetrics, uptime: @escaping @Sendable () -> Duration,
            report: @escaping @Sendable (String) -> Void
        ) { (self.metrics, self.uptime, self.report) = (metrics, uptime, report) }

        func wait<Value: Sendable>(for work: @escaping @Sendable () async -> Value) -> Value {
            threads.wait(for: work)
        }
    }

    private static let interval = Duration.seconds(1)

    private let environment: Environment
    private let plugins = Mutex<[KeyServiceSettings: KeyManagementPlugin]>([:])

    /// - Parameters:
    ///   - server: Identifies the server in metrics.
    ///   - uptime: The time since any moment, without jumps.
    ///   - nowSeconds: The time of day, in seconds since 1970.
    ///   - report: Receives what an operator should know, in one sentence.
    public init(
        server: String, uptime: @escaping @Sendable () -> Duration, nowSeconds: @escaping @Sendable () -> Int64,
        report: @escaping @Sendable (String) -> Void
    ) {
        environment = Environment(
            KeyManagementMetrics(server: server, nowSeconds: nowSeconds), uptime: uptime, report: report)
    }

    /// Returns the plugin with the settings, the same one each time.
    public func plugin(_ settings: KeyServiceSettings) -> KeyManagementPlugin {
        plugins.withLock { plugins in
            if let plugin = plugins[settings] { return plugin }
            let plugin = KeyManagementPlugin(settings, environment)
            plugins[settings] = plugin
            return plugin
        }
    }

    /// From now on, a read fails if its data key is not known yet, and the plugin is asked in the background.
    public func stopWaitingForKeys() { environment.waitsForKeys.withLock { $0 = false } }

    /// Asks plugins for their state. Returns why the first one that is not healthy is not.
    public func check(_ settings: [KeyServiceSettings]) async -> String? {
        await withTaskGroup(of: Void.self) { group in
            for one in settings { group.addTask { await self.plugin(one).check() } }
        }
        return settings.lazy.compactMap { self.plugin($0).problem }.first
    }

    /// Keeps the plugins' keys current until the task is cancelled.
    public func run() async {
        while true {
            do { try await Task.sleep(for: Self.interval) } catch { return }
            await withTaskGroup(of: Void.self) { group in
                for plugin in plugins.withLock({ Array($0.values) }) where plugin.isCheckDue {
                    group.addTask { await plugin.check() }
                }
            }
        }
    }

    public var families: [MetricFamily] { environment.metrics.families }
}
