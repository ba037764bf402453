/// A pod enters a part of the queue. The names are those of Kubernetes' metrics.
public struct QueueArrival: Hashable, Sendable {
    public enum Part: String, Sendable { case active, backoff, unschedulable, gated }

    public enum Event: String, Sendable {
        case podAdd = "UnschedulablePodAdd"
        case attemptFailure = "ScheduleAttemptFailure"
        case backoffComplete = "BackoffComplete"
        case timeout = "UnschedulableTimeout"
        case forceActivate = "ForceActivate"
        case nodeUpdate = "NodeUpdate"
        case assignedPodAdd = "AssignedPodAdd"
        case assignedPodDelete = "AssignedPodDelete"
    }

    public var part: Part
    public var event: Event
}

/// The pods without a node. Has no clock: times are durations since any fixed moment.
///
/// A pod is active (ready to be scheduled), backing off (retried after a delay, or when no pod is active), failed
/// (retried after a delay), unschedulable (retried when something changes, or after ``unschedulableMax``), or gated. The queue holds each pod of the engine at most
/// once, so the number of pods in the cluster limits its size.
struct SchedulingQueue {
    /// First backoff after a failed attempt. It doubles with each further one.
    static let backoffFirst = Duration.seconds(1)
    static let backoffMax = Duration.seconds(10)
    /// Longest time before an unschedulable pod is retried without a change.
    static let unschedulableMax = Duration.seconds(300)

    /// Order: earliest time, then lowest number.
    private struct Deadline: Comparable {
        var at: Duration
        var number: UInt64

        static func < (one: Deadline, other: Deadline) -> Bool {
            one.at != other.at ? one.at < other.at : one.number < other.number
        }
    }

    private var active = ActivePods()
    private var backingOff = EntryHeap<Deadline>()
    private var failed = EntryHeap<Deadline>()
    private var unschedulable = EntryHeap<Deadline>()
    private(set) var gatedCount = 0
    /// How many pods have entered each part of the queue, and why.
    private(set) var arrivals: [QueueArrival: Int] = [:]
    /// Classes with unschedulable pods, in no order.
    private(set) var waitingClasses: [PodClass] = []
    var backlog: Backlog = Backlog()

    var takesTurns: Bool { active.takesTurns }
    var activeCount: Int { active.count }
    var backingOffCount: Int { backingOff.count + failed.count }
    var unschedulableCount: Int { unschedulable.count }

    /// The next time at which a pod becomes active without a change.
    var nextDeadline: Duration? {
        [failed.first?.key.at, unschedulable.first?.key.at].compactMap { $0 }.min()
    }

    private mutating func record(_ part: QueueArrival.Part, _ event: QueueArrival.Event) {
        arrivals[QueueArrival(part: part, event: event), default: 0] += 1
    }

    /// Adds a pod that is in no heap. It becomes active after its backoff, or waits outside if it is gated.
    mutating func enqueue(
        _ entry: PodEntry, now: Duration, because event: QueueArrival.Event = .podAdd, isGated: Bool = false
    ) {
        if isGated {
            entry.state = .gated
            gatedCount += 1
            return record(.gated, event)
        }
        entry.waitingSince = entry.waitingSince ?? now
        let pauseEnd = entry.lastAttemptAt + Self.pause(afterAttempts: entry.attempts)
        let deadline = Deadline(at: pauseEnd, number: entry.number)
        if entry.attempts > 0, pauseEnd > now {
            entry.state = entry.hasFailed ? .failed : .backingOff
            if entry.hasFailed { failed.insert(entry, deadline) } else { backingOff.insert(entry, deadline) }
            record(.backoff, event)
        } else {
            activate(entry, event)
        }
    }

    /// Adds an unschedulable pod.
    mutating func addUnschedulable(_ entry: PodEntry, now: Duration) {
        entry.state = .unschedulable
        entry.queuedAt = now
        let deadline = Deadline(at: now + Self.unschedulableMax, number: entry.number)
        unschedulable.insert(entry, deadline)
        joinClass(entry)
        record(.unschedulable, .attemptFailure)
    }

    private mutating func joinClass(_ entry: PodEntry) {
        backlog.add(entry)
        let podClass = entry.podClass
        entry.waitingIndex = podClass.waiting.count
        podClass.waiting.append(entry)
        guard podClass.waitingPosition < 0 else { return }
        podClass.waitingPosition = waitingClasses.count
        waitingClasses.append(podClass)
    }

    /// Schedules pods in the order of their arrival from now on, as a scheduler without a backlog does.
    mutating func endTurns() {
        var waiting: [PodEntry] = []
        while let entry = active.popFirst() { waiting.append(entry) }
        active.takesTurns = false
        for entry in waiting { active.insert(entry) }
    }

    /// Removes and returns the next pod to schedule.
    mutating func popNext() -> PodEntry? { active.popFirst() ?? backingOff.popFirst() }

    /// The pod that ``popNext()`` returns, if it is active.
    var firstActive: PodEntry? { active.first?.entry }

    /// Active pods that are out of the queue while a strategy orders them.
    struct Window {
        fileprivate(set) var entries: [PodEntry] = []
        fileprivate var keys: [ActivePods.Key] = []
    }

    /// Takes the next active pods that have the same priority and have not been ordered yet.
    mutating func takeWindow(countMax: Int, while isIncluded: (PodEntry) -> Bool) -> Window {
        var window = Window()
        while window.keys.count < countMax, let (key, entry) = active.first, !entry.isOrdered, isIncluded(entry),
            key.priority == window.keys.first?.priority ?? key.priority
        {
            active.popFirst()
            entry.isOrdered = true
            window.keys.append(key)
            window.entries.append(entry)
        }
        return window
    }

    /// Returns pods to the queue. They exchange their places, so no later pod overtakes them.
    ///
    /// - Parameter order: Each index of the window once; nil to keep the order.
    mutating func putBack(_ window: Window, in order: [Int]?) {
        for (key, index) in zip(window.keys, order ?? Array(window.entries.indices)) {
            active.putBack(window.entries[index], at: key)
        }
    }

    /// Removes a pod, if it is in the queue.
    mutating func remove(_ entry: PodEntry) {
        switch entry.state {
        case .active: active.remove(entry)
        case .backingOff: backingOff.remove(entry)
        case .failed: failed.remove(entry)
        case .unschedulable: removeUnschedulable(entry)
        case .gated: gatedCount -= 1
        case .ignored, .placed, .elsewhere: return
        }
        entry.state = .ignored
    }

    /// Activates the pods whose backoff has ended, and those that were unschedulable for too long.
    mutating func advance(now: Duration) {
        while let (key, entry) = backingOff.first, key.at <= now {
            backingOff.remove(entry)
            activate(entry, .backoffComplete)
        }
        while let (key, entry) = failed.first, key.at <= now {
            failed.remove(entry)
            activate(entry, .backoffComplete)
        }
        while let (key, entry) = unschedulable.first, key.at <= now {
            removeUnschedulable(entry)
            enqueue(entry, now: now, because: .timeout)
        }
    }

    /// Retries an unschedulable pod.
    mutating func retry(_ entry: PodEntry, now: Duration, because event: QueueArrival.Event = .forceActivate) {
        guard case .unschedulable = entry.state else { return }
        removeUnschedulable(entry)
        enqueue(entry, now: now, because: event)
    }

    /// Moves a waiting pod to another class.
    mutating func reassign(_ entry: PodEntry, _ change: () -> Void) {
        guard case .unschedulable = entry.state else { return change() }
        leaveClass(entry)
        change()
        joinClass(entry)
    }

    /// Retries all unschedulable pods of a class.
    mutating func retry(_ podClass: PodClass, now: Duration, because event: QueueArrival.Event) {
        while let entry = podClass.waiting.last {
            removeUnschedulable(entry)
            enqueue(entry, now: now, because: event)
        }
    }

    private mutating func activate(_ entry: PodEntry, _ event: QueueArrival.Event) {
        record(.active, event)
        entry.state = .active
        entry.isOrdered = false
        active.insert(entry)
    }

    private mutating func removeUnschedulable(_ entry: PodEntry) {
        unschedulable.remove(entry)
        leaveClass(entry)
    }

    private mutating func leaveClass(_ entry: PodEntry) {
        let podClass = entry.podClass
        let last = podClass.waiting.removeLast()
        if last !== entry {
            podClass.waiting[entry.waitingIndex] = last
            last.waitingIndex = entry.waitingIndex
        }
        entry.waitingIndex = -1
        guard podClass.waiting.isEmpty else { return }
        let lastClass = waitingClasses.removeLast()
        if lastClass !== podClass {
            waitingClasses[podClass.waitingPosition] = lastClass
            lastClass.waitingPosition = podClass.waitingPosition
        }
        podClass.waitingPosition = -1
    }

    private static func pause(afterAttempts attempts: Int) -> Duration {
        guard attempts > 0 else { return .zero }
        // Four doublings already reach the longest backoff.
        let pause = backoffFirst * (1 << min(attempts - 1, 4))
        return min(pause, backoffMax)
    }
}
