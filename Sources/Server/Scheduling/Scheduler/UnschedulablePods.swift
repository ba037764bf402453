import SchedulerEngine

/// Pods that found no node at their last attempt, or have scheduling gates, by the plugins that are the reason.
struct UnschedulablePods {
    struct Reason: Hashable, Sendable {
        var plugin: String
        var profile: String
    }

    private static let gates: Set = ["SchedulingGates"]

    private var pods: [PodName: (plugins: Set<String>, profile: String)] = [:]
    /// A pod counts for each of its plugins.
    private(set) var counts: [Reason: Int] = [:]

    mutating func add(_ rejection: Rejection) {
        set(rejection.plugins, rejection.schedulerName, of: rejection.pod)
    }

    /// Called when the pod has found a node.
    mutating func remove(_ pod: PodName) { set([], "", of: pod) }

    /// - Parameter description: nil if the pod was deleted.
    mutating func update(_ pod: PodName, _ description: PodDescription?) {
        guard let description, description.nodeName == nil, !description.isFinished, !description.isBeingDeleted else {
            return remove(pod)
        }
        if description.isGated {
            set(Self.gates, description.schedulerName, of: pod)
        } else if pods[pod]?.plugins == Self.gates {
            remove(pod)
        }
    }

    private mutating func set(_ plugins: Set<String>, _ profile: String, of pod: PodName) {
        let old = plugins.isEmpty ? pods.removeValue(forKey: pod) : pods.updateValue((plugins, profile), forKey: pod)
        guard old?.plugins != plugins || old?.profile != profile else { return }
        if let old { count(old.plugins, old.profile, -1) }
        count(plugins, profile, 1)
    }

    private mutating func count(_ plugins: Set<String>, _ profile: String, _ difference: Int) {
        for plugin in plugins { counts[Reason(plugin: plugin, profile: profile), default: 0] += difference }
    }
}
