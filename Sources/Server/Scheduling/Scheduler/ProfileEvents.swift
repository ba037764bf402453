import APIClient
import Logging
import SchedulerEngine

/// Records events about pods under the scheduler name of their profile.
struct ProfileEvents: Sendable {
    private let recorders: [String: EventRecorder]

    init(client: any APIClient, profiles: some Collection<String>, time: any TimeSource, logger: Logger) {
        let names = Set(profiles).union([SchedulerProfile.defaultName])
        recorders = Dictionary(
            uniqueKeysWithValues: names.map {
                ($0, EventRecorder(client: client, component: $0, time: time, logger: logger))
            })
    }

    /// - Parameter schedulerName: Of a profile.
    func record(_ note: EventNote, from schedulerName: String = SchedulerProfile.defaultName) {
        recorders[schedulerName]?.record(note)
    }

    /// Writes recorded events until the task is cancelled.
    func run() async {
        await withDiscardingTaskGroup { group in
            for recorder in recorders.values { group.addTask { await recorder.run() } }
        }
    }
}
