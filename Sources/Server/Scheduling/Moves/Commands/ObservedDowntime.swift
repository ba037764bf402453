import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// The workloads, Services and budgets that a run has seen without a ready pod.
///
/// It watches those of the moved pods, and of the pods that their replacements could preempt.
struct ObservedDowntime {
    private(set) var titles: Set<String> = []
    private var watched: Set<String> = []
    private var namespaces: Set<String> = []

    init() {}

    init(moving pods: [PodDescription], in cluster: any MovedCluster) async throws(APIError) {
        let workloads: Set<String> = Set(pods.map(\.workloadTitle))
        let priority: Int32 = pods.filter(\.mayPreempt).map(\.priority).max() ?? .min
        let found: (availability: [String: Bool], namespaces: Set<String>) = try await cluster.ask { engine in
            var namespaces: Set<String> = []
            let availability: [String: Bool] = engine.availability { pod in
                guard pod.priority < priority || workloads.contains(pod.workloadTitle) else { return false }
                namespaces.insert(pod.name.namespace)
                return true
            }
            return (availability, namespaces)
        }
        watched = Set(found.availability.filter(\.value).keys)
        namespaces = found.namespaces
    }

    /// A replacement may be ready before the next observation, so the evictions of each step count too.
    mutating func observe(_ events: [MoveEvent], in cluster: any MovedCluster) async {
        var evicted: Set<PodName> = []
        for case .evicted(let move, let dependents) in events {
            evicted.insert(move.pod.name)
            titles.formUnion(dependents.filter { evicted.isSuperset(of: $0.others) }.map(\.title))
        }
        do throws(APIError) {
            let availability: [String: Bool] = try await cluster.ask { [namespaces] engine in
                engine.availability { namespaces.contains($0.name.namespace) }
            }
            titles.formUnion(watched.filter { availability[$0] == false })
        } catch { cluster.warn("downtime could not be observed: \(error.message)") }
    }
}
