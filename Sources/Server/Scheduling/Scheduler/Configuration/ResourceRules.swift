import Kubernetes
import SchedulerEngine
import Wire

/// What a configuration changes in the descriptions of pods.
struct ResourceRules: Sendable {
    var extenders: [Extender] = []
    /// By scheduler name: extended resources, and the domains of such, that NodeResourcesFit ignores.
    var ignored: [String: Set<String>] = [:]

    func described(_ pod: CoreV1.Pod, known: RecentReplicas, hasDetails: Bool = true) -> PodWithClaims {
        var described = PodWithClaims(pod, known: known)
        if hasDetails { described.pod.details = PodDetails(pod) }
        guard !extenders.isEmpty || !ignored.isEmpty else { return described }
        described.pod.needsExtenders = extenders.contains {
            ($0.filterVerb ?? $0.prioritizeVerb) != nil && $0.manages(pod)
        }
        let own: Set<String> = ignored[described.pod.schedulerName] ?? []
        for name in described.pod.requests.exact.extended.map(\.name) where name.contains("/") {
            let isIgnored: Bool =
                own.contains(name) || own.contains(String(name.prefix { $0 != "/" }))
                || extenders.contains { $0.ignoredResources.contains(name) }
            if isIgnored { described.pod.requests.exact[name] = 0 }
        }
        return described
    }
}
