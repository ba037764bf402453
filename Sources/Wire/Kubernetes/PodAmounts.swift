public import Wire

/// What a pod may use of its node: the requests and limits of its containers, those of the pod as a whole, and its
/// overhead.
///
/// While a pod is resized in place, the larger ones of the wanted and the given amounts count. If its node can't do the
/// resize, only those count that it has given.
public struct PodAmounts: Sendable {
    private let pod: CoreV1.Pod
    /// Of the containers whose node reports their resources.
    private let statuses: [String: CoreV1.ContainerStatus]
    private let isInfeasible: Bool

    public init(_ pod: CoreV1.Pod) {
        self.pod = pod
        let sidecars = Set(pod.spec.initContainers.filter(\.isSidecar).map(\.name))
        let all =
            pod.status.containerStatuses + pod.status.initContainerStatuses.filter { sidecars.contains($0.name) }
        statuses = Dictionary(all.filter { $0.resources != nil }.map { ($0.name, $0) }) { $1 }
        isInfeasible = pod.status.conditions.find("PodResizePending")?.reason == "Infeasible"
    }

    /// The amounts that a spec asks for, whatever its pod has now.
    public init(wantedBy spec: CoreV1.PodSpec) {
        (pod, statuses, isInfeasible) = (CoreV1.Pod { $0.spec = spec }, [:], false)
    }

    /// The requests of the whole pod, with its overhead.
    public var requests: [String: Quantity] {
        var total = pod.spec.total { requests(of: $0) }
        total.merge(podRequests) { $1 }
        return total.merging(pod.spec.overhead, uniquingKeysWith: +)
    }

    /// The limits of the whole pod, with its overhead where there is a limit.
    public var limits: [String: Quantity] {
        var total = pod.spec.total { limits(of: $0) }
        total.merge(podLimits) { $1 }
        for (name, amount) in pod.spec.overhead where total[name]?.isZero == false { total[name]? += amount }
        return total
    }

    public func requests(of container: CoreV1.Container) -> [String: Quantity] {
        let status = statuses[container.name]
        return effective(container.resources.requests, status?.resources?.requests, status?.allocatedResources)
    }

    public func limits(of container: CoreV1.Container) -> [String: Quantity] {
        effective(container.resources.limits, statuses[container.name]?.resources?.limits, [:])
    }

    /// Requests at the level of the pod, which replace those of its containers.
    public var podRequests: [String: Quantity] {
        let status = pod.status
        return ofPod(pod.spec.resources?.requests, status.resources?.requests, status.allocatedResources)
    }

    private var podLimits: [String: Quantity] {
        ofPod(pod.spec.resources?.limits, pod.status.resources?.limits, [:])
    }

    private func ofPod(
        _ wanted: [String: Quantity]?, _ actual: [String: Quantity]?, _ allocated: [String: Quantity]
    ) -> [String: Quantity] {
        let wanted = (wanted ?? [:]).filter { Self.isOfPods($0.key) }
        return effective(wanted, actual, allocated).filter { wanted[$0.key] != nil }
    }

    /// Whether the resource can be set at the level of the pod.
    public static func isOfPods(_ name: String) -> Bool {
        ["cpu", "memory"].contains(name) || name.hasPrefix("hugepages-")
    }

    /// - Parameter actual: nil if the node does not report it.
    private func effective(
        _ wanted: [String: Quantity], _ actual: [String: Quantity]?, _ allocated: [String: Quantity]?
    ) -> [String: Quantity] {
        guard let actual else { return wanted }
        var given = actual.merging(allocated ?? [:], uniquingKeysWith: larger)
        // Nothing validates a status, and a negative amount would free what other pods use.
        for (name, amount) in given where amount.text.hasPrefix("-") { given[name] = .zero }
        return isInfeasible ? given : given.merging(wanted, uniquingKeysWith: larger)
    }
}

extension CoreV1.PodSpec {
    /// Returns the highest simultaneous total of containers: all of them, or one init container with the sidecars before
    /// it.
    public func total(each amounts: (CoreV1.Container) -> [String: Quantity]) -> [String: Quantity] {
        var total: [String: Quantity] = [:]
        for container in containers { total.merge(amounts(container), uniquingKeysWith: +) }
        var sidecars: [String: Quantity] = [:]
        var most: [String: Quantity] = [:]
        for container in initContainers {
            let own = amounts(container)
            if container.isSidecar {
                total.merge(own, uniquingKeysWith: +)
                sidecars.merge(own, uniquingKeysWith: +)
            } else {
                // `total` covers the resources that only sidecars have.
                let moment = own.map { name, amount in (name, sidecars[name].map { amount + $0 } ?? amount) }
                most.merge(moment, uniquingKeysWith: larger)
            }
        }
        return total.merging(most, uniquingKeysWith: larger)
    }
}

extension CoreV1.Container {
    /// Whether an init container keeps running beside the pod's containers.
    public var isSidecar: Bool { restartPolicy == "Always" }
}

private func larger(_ a: Quantity, _ b: Quantity) -> Quantity { a.compare(b) < 0 ? b : a }
