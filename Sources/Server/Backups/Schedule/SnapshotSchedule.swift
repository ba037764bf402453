/// The settings of scheduled snapshots.
package struct SnapshotSchedule: Sendable {
    package let interval: Duration
    /// An absolute path.
    package let directory: String
    /// The number of snapshots to keep; at least 1.
    package let retention: Int
    package let hook: SnapshotHook?

    package init(interval: Duration, directory: String, retention: Int, hook: SnapshotHook?) {
        self.interval = interval
        self.directory = directory
        self.retention = retention
        self.hook = hook
    }

    /// The delay after a number of consecutive failures: from 5 seconds up to about 5 minutes.
    func retryDelay(failures: Int) -> Duration { min(interval, .seconds(5 << min(failures - 1, 6))) }
}
