public import Kubernetes
public import Wire

/// Checks of the resources of a pod as a whole.
enum PodResources {
    @Sendable static func check(_ spec: CoreV1.PodSpec, _ errors: inout ErrorCollector) {
        if case .map(let amounts)? = spec.tree[PodField.overhead] { overhead(amounts, &errors) }
        guard case .message(let resources)? = spec.tree[PodField.resources] else { return }
        errors.at("resources") { errors in
            if spec.os?.name == "windows" { return errors.forbidden(nil, "may not be set for a windows pod") }
            if resources["claims"] != nil {
                errors.forbidden("claims", "claims may not be set for Resources at pod-level")
            }
            ResourceChecks.requirements(resources, ofPod: true, &errors)
            compare(CoreV1.ResourceRequirements(unchecked: resources), spec, &errors)
        }
    }

    /// Checks the overhead that a pod adds to its containers.
    static func overhead(_ amounts: ValueMap, _ errors: inout ErrorCollector) {
        var limits = Message(CoreV1.ResourceRequirements.messageType)
        limits[ContainerField.limits] = .map(amounts)
        errors.at("overhead") { ResourceChecks.requirements(limits, ofPod: false, &$0) }
    }

    /// Checks that the pod's requests and limits are not lower than those of its containers.
    private static func compare(
        _ pod: CoreV1.ResourceRequirements, _ spec: CoreV1.PodSpec, _ errors: inout ErrorCollector
    ) {
        let pod = (requests: pod.requests, limits: pod.limits)
        let requests = spec.total { $0.resources.requests }
        for (name, sum) in requests.sorted(by: { $0.key.precedes($1.key) }) {
            guard let ofPod = pod.requests[name], sum.compare(ofPod) > 0 else { continue }
            errors.invalid(
                "requests[\(name)]", ofPod.text,
                "must be greater than or equal to aggregate container requests of \(sum.text)")
        }
        let limits = spec.total { $0.resources.limits }
        for (name, sum) in limits.sorted(by: { $0.key.precedes($1.key) }) where name.hasPrefix("hugepages-") {
            guard let ofPod = pod.limits[name], sum.compare(ofPod) > 0 else { continue }
            errors.invalid(
                "limits[\(name)]", ofPod.text,
                "must be greater than or equal to aggregate container limits of \(sum.text)")
        }
        for (index, container) in spec.containers.enumerated() {
            for (name, limit) in container.resources.limits.sorted(by: { $0.key.precedes($1.key) }) {
                guard let ofPod = pod.limits[name], limit.compare(ofPod) > 0 else { continue }
                errors.invalid(
                    "containers[\(index)][\(name)].limits", limit.text,
                    "must be less than or equal to pod limits of \(ofPod.text)")
            }
        }
    }
}

extension PodAdmission {
    /// Returns the requests of a pod without overhead: the highest simultaneous total of its containers. Values for cpu
    /// and memory at the pod level replace that total.
    public static func total(
        of spec: CoreV1.PodSpec, _ amounts: (CoreV1.ResourceRequirements) -> [String: Quantity]
    ) -> [String: Quantity] {
        var total = spec.total { amounts($0.resources) }
        guard case .message(let resources)? = spec.tree[PodField.resources] else { return total }
        let own = amounts(CoreV1.ResourceRequirements(unchecked: resources))
        for name in ["cpu", "memory"] { total[name] = own[name] ?? total[name] }
        return total
    }
}
