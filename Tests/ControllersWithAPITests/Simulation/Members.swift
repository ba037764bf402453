import FakeAPI
import Synchronization
import Wire

@testable import APIClient
@testable import Controllers

/// The three members of a cluster, of which one runs the controllers.
final class Members: TimerStore {
    private let api: RealAPI
    private let clocks: [ListeningClock]
    private let records = Mutex<[String: TimerRecord]>([:])

    init(_ api: RealAPI) {
        self.api = api
        clocks = (0..<3).map { _ in ListeningClock(api.time) }
    }

    func tick(hasQuorum: Bool) {
        for clock in clocks { clock.record(api.revision, hasQuorum: hasQuorum) }
    }

    func lead(term: Int, _ settings: inout ControllerSettings) {
        settings.succession = TimerHandover(clock: clocks[term % clocks.count], store: self)
    }

    func read() -> [TimerRecord] { records.withLock { Array($0.values) } }

    func write(_ changes: [String: [UInt8]]) {
        let revision = api.revision
        records.withLock { records in
            for (name, bytes) in changes {
                let record = TimerRecord(name: name, bytes: bytes, revision: ResourceVersion(revision.revision + 1))
                records[name] = bytes.isEmpty ? nil : record
            }
        }
    }
}

extension WorkQueueMetrics {
    /// Whether a key is ready, or has a worker.
    var isBusy: Bool { statistics.contains { $0.queue.depth > 0 || $0.queue.running > 0 } }
}
