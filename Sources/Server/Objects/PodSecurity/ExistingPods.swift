internal import APIErrors
package import Kubernetes
internal import Wire

/// Finds the existing pods of a namespace that violate a new standard. Such pods keep running.
package struct ExistingPods: Sendable {
    /// Pods that are checked at most.
    ///
    /// - Source: pod-security-admission/admission, as is the order.
    package static let checkedMax = 3000

    private var first: [CoreV1.Pod] = []
    /// Further pods of a controller, which are mostly like its first one.
    private var others: [CoreV1.Pod] = []
    private var controllers: Set<String> = []
    private var count = 0

    package init() {}

    /// Whether further pods need only be counted.
    package var isFull: Bool { first.count >= Self.checkedMax }

    package mutating func add(_ pod: CoreV1.Pod) {
        count += 1
        let controller = pod.metadata.controllerReference
        if let controller, !controllers.insert(controller.uid).inserted {
            if others.count < Self.checkedMax { others.append(pod) }
        } else if !isFull {
            first.append(pod)
        }
    }

    /// Counts a pod that is not checked.
    package mutating func skip() { count += 1 }

    /// Returns Kubernetes' warnings: each violation with the first of its pods.
    package func warnings(about standard: SecurityStandard, in namespace: String) -> [String] {
        let checked = (first + others).prefix(Self.checkedMax)
        var names: [String: [String]] = [:]
        for pod in checked {
            let violations = standard.violations(by: CheckedPod(pod.metadata, pod.spec))
            if !violations.isEmpty { names[violations.reasons, default: []].append(pod.metadata.name) }
        }
        var warnings: [String] = []
        if checked.count < count {
            warnings.append(
                "new PodSecurity enforce level only checked against the first \(checked.count) of \(count) "
                    + "existing pods")
        }
        if names.isEmpty { return warnings }
        warnings.append(
            "existing pods in namespace \(namespace.quoted) violate the new PodSecurity enforce level "
                + "\(standard.description.quoted)")
        let lines = names.map { reasons, pods in
            let others = pods.count == 1 ? "" : " (and \(pods.count - 1) other pod\(pods.count == 2 ? "" : "s"))"
            return "\(pods.min { $0.precedes($1) } ?? "")\(others): \(reasons)"
        }
        return warnings + lines.sorted { $0.precedes($1) }
    }
}
