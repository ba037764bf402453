import Kubernetes
import SchedulerEngine
import Synchronization
import Wire

/// Whether the descriptions of pods and nodes have what only some strategies read: limits and annotations. They take
/// time and memory, so the scheduler begins without them. Once on, the switch stays on.
final class DetailSwitch: Sendable {
    private let state: Atomic<Bool>
    private let requests = AsyncStream<Void>.makeStream()

    init(isOn: Bool) { state = Atomic(isOn) }

    var isOn: Bool { state.load(ordering: .acquiring) }

    func turnOn() { state.store(true, ordering: .releasing) }

    func request() { requests.continuation.finish() }

    /// Returns after ``request()``, or when the task is cancelled.
    func waitForRequest() async { for await _ in requests.stream {} }
}

extension PodDetails {
    convenience init(_ pod: CoreV1.Pod) {
        self.init(limits: ResourceAmounts(PodAmounts(pod).limits), annotations: Labels(byKey: pod.metadata.annotations))
    }
}
