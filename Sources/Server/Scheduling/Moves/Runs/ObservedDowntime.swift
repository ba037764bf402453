import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// The workloads, Services and budgets that a run has seen without a ready pod, or without their majority.
///
/// It watches those of the moved pods, and of the pods that their replacements could preempt.
struct ObservedDowntime {
    private var titles: Set<String> = []
    private var hasGap: Bool = false
    private var watched: Set<String> = []
    /// The titles of pods without a controller, which nothing replaces.
    private var bare: Set<String> = []
    private var namespaces: Set<String> = []
    /// The workloads that had a majority at first, by title.
    private var quorums: [String: (owner: String, replicas: Int)] = [:]

    init() {}

    init(moving pods: [PodDescription], in cluster: any MovedCluster) async throws(APIError) {
        let workloads: Set<String> = Set(pods.map(\.workloadTitle))
        let priority: Int32 = pods.filter(\.mayPreempt).map(\.priority).max() ?? .min
        let found: (pods: [PodDescription], ready: [String: Int]) = try await cluster.ask { engine in
            engine.availability { $0.priority < priority || workloads.contains($0.workloadTitle) }
        }
        watched = Set(found.ready.filter { $0.value > 0 }.keys)
        bare = Set(found.pods.filter { $0.owner == nil }.map(\.workloadTitle))
        namespaces = Set(found.pods.map(\.name.namespace))
        for (title, members) in Dictionary(grouping: found.pods.filter(\.needsMajority), by: \.workloadTitle) {
            let owner: String = members[0].owner ?? ""
            let replicas: Int = cluster.owners[owner]?.replicas ?? members.count
            if found.ready[title, default: 0] > replicas / 2 { quorums[title] = (owner, replicas) }
        }
    }

    /// The titles of those dependents of a pod that have too few ready pods without it and without `gone`.
    func lost(_ dependents: [Dependent], without gone: Set<PodName>, in cluster: any MovedCluster) -> [String] {
        dependents.filter { Set($0.others).subtracting(gone).count < readyMin(of: $0.title, cluster) }.map(\.title)
    }

    /// A replacement may be ready before the next observation, so the evictions of each step count too.
    mutating func observe(_ events: [MoveEvent], in cluster: any CommandedCluster) async {
        if !cluster.isFollowingPods { hasGap = true }
        var evicted: Set<PodName> = []
        for case .evicted(let move, let dependents) in events {
            evicted.insert(move.pod.name)
            titles.formUnion(lost(dependents, without: evicted, in: cluster))
        }
        do throws(APIError) {
            let ready: [String: Int] = try await cluster.ask { [namespaces] engine in
                engine.availability { namespaces.contains($0.name.namespace) }.ready
            }
            titles.formUnion(
                watched.filter { ready[$0, default: bare.contains($0) ? 0 : .max] < readyMin(of: $0, cluster) })
        } catch { hasGap = true }
    }

    func add(to report: inout MoveReport) {
        report.downtime = titles.sorted()
        report.mayHaveMissedDowntime = hasGap
        if hasGap { report.unchecked.append("downtime while the watch of pods was interrupted") }
    }

    /// A scale-down lowers the majority.
    private func readyMin(of title: String, _ cluster: any MovedCluster) -> Int {
        quorums[title].map { Gate.majority(of: min($0.replicas, cluster.owners[$0.owner]?.replicas ?? .max)) } ?? 1
    }
}
