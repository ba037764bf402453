// Prints what the engine alone can do on one core:
// `scheduler-bench [PLUGIN-DIRECTORY [STRATEGY[=JSON]...]]`; `built-in` is a strategy, too, and `pauses` in place of
// strategies prints only what holds up decisions. `varied` prints only the time for a pod of a varied size.

internal import Glibc
import SchedulerEngine
import StrategyHost

let directory = CommandLine.arguments.dropFirst().first ?? ".build/release"
let chosen =
    CommandLine.arguments.count > 2
    ? Array(CommandLine.arguments[2...]) : ["built-in", "spread", "bin-packing", "affinity"]
let start = ContinuousClock.now
let host = PluginHost(clock: { ContinuousClock.now - start }, wallSeconds: { Int64(time(nil)) })
let loader = PluginLoader(directory: directory)

let (nodes, bound) = (5000, 50_000)
if chosen == ["pauses"] {
    try printPauses()
    exit(0)
}
if chosen == ["varied"] {
    try printVariedJobs()
    exit(0)
}
print("decisions/s, \(nodes) nodes, \(bound) pods bound")
for strategy in chosen {
    for workload in Workload.allCases {
        host.activate(try load(strategy))
        var cluster = Cluster(nodes: nodes, host: host)
        cluster.fill(bound, nodes: nodes, workload)
        let rate = cluster.rate(workload, count: 10_000, most: .seconds(3))
        print("\(padded(strategy, -12)) \(padded(workload.name, -31)) \(padded("\(rate)", 8))")
    }
}
print("last failed call: \(host.failure?.reason ?? "none")")

try printPauses()

for strategy in chosen where strategy != PluginHost.builtInID {
    host.activate(try load(strategy))
    for seed in 1...6 as ClosedRange<UInt64> {
        var cluster = Cluster(nodes: 400, host: host)
        let (used, bound, churned) = cluster.packing(seed: seed)
        let ratios = "\(ratio(used, bound)) placed, \(ratio(churned.used, churned.bound)) churned"
        print("\(strategy) packing, seed \(seed): \(ratios) (nodes used / volumetric bound)")
    }
}

/// The nodes run Jobs already, so that they differ.
@MainActor func printVariedJobs() throws {
    for strategy in ["spread", "bin-packing", "affinity"] {
        host.activate(try load(strategy))
        var cluster = Cluster(nodes: 10_000, host: host)
        for number in 0..<50_000 {
            var pod: PodDescription = Workload.variedJobs.pod(100_000 + number)
            pod.nodeName = "node-\(number % 10_000)"
            cluster.add(pod)
        }
        let rate: Int = cluster.rate(.variedJobs, count: 5_000, most: .seconds(10))
        print("\(padded(strategy, -12)) \(padded("\(1_000_000 / rate)", 6)) µs for a pod, with 10,000 nodes")
    }
}

@MainActor func load(_ strategy: String) throws -> LoadedStrategy? {
    let parts = strategy.split(separator: "=", maxSplits: 1).map(String.init)
    return parts[0] == PluginHost.builtInID
        ? nil : try loader.load(parts[0], config: parts.count > 1 ? Array(parts[1].utf8) : nil)
}

func ratio(_ used: Int, _ bound: Double) -> String {
    let percent = Int(Double(used) * 1000 / bound)
    return "\(percent / 1000).\(String(percent % 1000 + 1000).dropFirst())"
}

/// Right-aligned in `width` columns, or left-aligned if it is negative.
func padded(_ text: String, _ width: Int) -> String {
    let spaces = String(repeating: " ", count: max(0, abs(width) - text.count))
    return width < 0 ? text + spaces : spaces + text
}
