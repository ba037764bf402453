internal import Glibc
import SchedulerEngine
import StrategyHost
import Synchronization

/// Prints how long decisions wait for an exchange of the strategy, and how long an explanation takes.
///
/// Processor time, so that other processes on the machine matter little, and the clock's time in brackets.
@MainActor func printPauses() throws {
    var cluster = Cluster(nodes: nodes, host: host)
    cluster.fill(bound, nodes: nodes, .deployment)
    let (pauses, lost) = try exchangePauses(&cluster, host, loader, count: 1000)
    print(
        "1000 exchanges of the strategy at 1000 pods a second: median \(pauses.median), 99 % \(pauses.most), "
            + "longest \(pauses.longest); \(lost) pods lost or placed twice")
    for (name, milliCPU) in [("fits", 100), ("does not fit", 64_000)] as [(String, SaturatingInt)] {
        let times = cluster.explanations(milliCPU: milliCPU, count: 100)
        print("explanation of a pod that \(name): median \(times.median), longest \(times.longest)")
    }
}

/// Times of the same work, as processor time of this thread and by the clock.
struct Times {
    private var used: [Duration] = []
    private var passed: [Duration] = []

    mutating func measure<Result>(_ body: () throws -> Result) rethrows -> Result {
        let (start, startUsed) = (ContinuousClock.now, processorTime())
        defer {
            used.append(processorTime() - startUsed)
            passed.append(ContinuousClock.now - start)
        }
        return try body()
    }

    var median: String { at(0.5) }
    var most: String { at(0.99) }
    var longest: String { at(1) }

    /// Adds the longest of other times.
    mutating func add(longestOf times: Times) {
        used.append(times.used.max() ?? .zero)
        passed.append(times.passed.max() ?? .zero)
    }

    private func at(_ part: Double) -> String {
        func microseconds(_ times: [Duration]) -> Int {
            Int(times.sorted()[Int(part * Double(times.count - 1))] / .microseconds(1))
        }
        return "\(microseconds(used)) us (\(microseconds(passed)) us)"
    }
}

/// Loads a strategy on another thread while pods come, uses it, and lets it place 10 pods, each time another one.
///
/// - Returns: The longest time that a pod had to wait at each exchange, and the number of pods that were not placed
///   exactly once.
func exchangePauses(
    _ cluster: inout Cluster, _ host: PluginHost, _ loader: PluginLoader, count: Int
) throws -> (pauses: Times, lost: Int) {
    var pauses = Times()
    var placed: [PodName: Int] = [:]
    var pods = 0
    func placeNext(_ times: inout Times, after exchange: () -> Void = {}) {
        cluster.add(.replica("web", pods))
        pods += 1
        let pod = times.measure {
            exchange()
            return cluster.place()
        }
        if let pod { placed[pod, default: 0] += 1 }
        usleep(1000)
    }
    // The first pods of a cluster take longer, whatever the strategy.
    var first = Times()
    for _ in 0..<10 { placeNext(&first) }
    for number in 0..<count {
        var times = Times()
        let loaded = BackgroundLoading(loader, number % 2 == 0 ? "bin-packing" : "spread")
        var strategy = try loaded.result
        while strategy == nil {
            placeNext(&times)
            strategy = try loaded.result
        }
        placeNext(&times) { host.activate(strategy) }
        for _ in 0..<9 { placeNext(&times) }
        pauses.add(longestOf: times)
    }
    return (pauses, pods - placed.values.count { $0 == 1 })
}

/// Loads a strategy on another thread.
final class BackgroundLoading: Sendable {
    private let loaded = Mutex<Result<LoadedStrategy, PluginRefusal>?>(nil)

    init(_ loader: PluginLoader, _ id: String) {
        Task.detached { [self] in
            let result = Result { () throws(PluginRefusal) in try loader.load(id) }
            loaded.withLock { $0 = result }
        }
    }

    /// The strategy; nil until it is loaded.
    var result: LoadedStrategy? { get throws { try loaded.withLock { $0 }?.get() } }
}

extension Cluster {
    /// Places the next pod and returns its name; nil if none waits.
    mutating func place() -> PodName? {
        guard case .bind(let placement) = next() else { return nil }
        return placement.pod
    }

    /// Returns the times of explanations of one pod.
    mutating func explanations(milliCPU: SaturatingInt, count: Int) -> Times {
        let pod = PodDescription.replica("explained-\(milliCPU)", 0, milliCPU: milliCPU)
        add(pod)
        var times = Times()
        for _ in 0..<count { _ = times.measure { explain(pod.name) } }
        return times
    }
}
