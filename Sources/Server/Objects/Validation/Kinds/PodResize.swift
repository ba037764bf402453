internal import Kubernetes
internal import Wire

/// The subresource that changes how much CPU and memory a running pod has.
enum PodResize {
    /// Takes only amounts and resize policies from the request.
    static func prepare(_ new: inout CoreV1.Pod, _ old: CoreV1.Pod, _ features: Features) {
        let asked = new.spec
        new.spec = old.spec
        if features.has(.inPlacePodLevelResourcesVerticalScaling) { new.spec.resources = asked.resources }
        change(&new.spec.containers, asked.containers)
        change(&new.spec.initContainers, asked.initContainers)
    }

    private static func change(_ containers: inout [CoreV1.Container], _ asked: [CoreV1.Container]) {
        guard containers.count == asked.count else { return containers = asked }
        for (index, container) in asked.enumerated() {
            containers[index].name = container.name
            containers[index].resources = container.resources
            containers[index].resizePolicy = container.resizePolicy
        }
    }

    static func check(_ new: CoreV1.Pod, _ old: CoreV1.Pod, _ errors: inout ErrorCollector) {
        if old.isMirror {
            return errors.forbidden("", "static pods cannot be resized")
        }
        if old.spec.os?.name == "windows" { return errors.forbidden("", "windows pods cannot be resized") }
        if QualityOfService.of(new.spec) != QualityOfService.of(old.spec) {
            errors.invalid(
                "spec", old.status.qosClass,
                "Pod QOS Class may not change as a result of resizing")
        }
        let running = old.status.containerStatuses.first { $0.state.running != nil }
        if let running, running.resources == nil {
            errors.forbidden("spec", "Pod running on node without support for resize")
        }
        if !old.status.nodeAllocatableResourceClaimStatuses.isEmpty {
            errors.forbidden("spec", "pods with node allocatable resource claims cannot be resized")
        }
        errors.at("spec") { errors in
            wholePod(new.spec.resources, old.spec.resources, &errors)
            let isSame =
                isOrderSame("containers", new.spec.containers, old.spec.containers, &errors)
                && isOrderSame("initContainers", new.spec.initContainers, old.spec.initContainers, &errors)
            guard isSame else { return }
            containers("initContainers", new.spec.initContainers, old.spec.initContainers, &errors)
            containers("containers", new.spec.containers, old.spec.containers, &errors)
        }
    }

    private static func wholePod(
        _ new: CoreV1.ResourceRequirements?, _ old: CoreV1.ResourceRequirements?, _ errors: inout ErrorCollector
    ) {
        guard let old else {
            if new?.tree.isEmpty == true { errors.forbidden(nil, "only cpu and memory resources are mutable") }
            return
        }
        guard let new else { return errors.forbidden("resources", "pod-level resources cannot be removed") }
        for (name, new, old) in [("request", new.requests, old.requests), ("limit", new.limits, old.limits)]
        where old.keys.contains(where: { new[$0] == nil }) {
            errors.forbidden("resources.\(name)s", "pod-level resource \(name)s cannot be removed")
        }
        if others(new) != others(old) {
            errors.forbidden(nil, "only cpu and memory resources are mutable at pod-level")
        }
    }

    private static func isOrderSame(
        _ name: String, _ new: [CoreV1.Container], _ old: [CoreV1.Container], _ errors: inout ErrorCollector
    ) -> Bool {
        guard new.count == old.count else {
            errors.forbidden(name, "\(name) may not be added or removed on resize")
            return false
        }
        for index in new.indices where new[index].name != old[index].name {
            errors.forbidden("\(name)[\(index)].name", "\(name) may not be renamed or reordered on resize")
        }
        return new.map(\.name) == old.map(\.name)
    }

    private static func containers(
        _ name: String, _ new: [CoreV1.Container], _ old: [CoreV1.Container], _ errors: inout ErrorCollector
    ) {
        for (index, (new, old)) in zip(new, old).enumerated() {
            let path = "\(name)[\(index)]"
            let (now, before) = (new.resources, old.resources)
            if !Set(now.requests.keys).isSuperset(of: before.requests.keys) {
                errors.forbidden("\(path).resources.requests", "resource requests cannot be removed")
            }
            if !Set(now.limits.keys).isSuperset(of: before.limits.keys) {
                errors.forbidden("\(path).resources.limits", "resource limits cannot be removed")
            }
            let isInit = name == "initContainers"
            // Kubernetes loses a container's claims in this comparison, so it resizes no pod that has any.
            if others(now) != others(before) || !before.claims.isEmpty || new.resizePolicy != old.resizePolicy {
                errors.forbidden(
                    isInit ? path : nil,
                    isInit
                        ? "only cpu and memory resources for init or sidecar containers are mutable"
                        : "only cpu and memory resources are mutable")
            }
            let restarts = new.resizePolicy.contains { $0.restartPolicy == "RestartContainer" }
            if isInit, old.restartPolicy != "Always", new != old, restarts {
                errors.forbidden(
                    path,
                    "non-sidecar init containers with a resize policy of RestartContainer "
                        + "cannot be resized")
            }
        }
    }

    /// Amounts beside CPU and memory, which alone may change.
    private static func others(_ resources: CoreV1.ResourceRequirements) -> CoreV1.ResourceRequirements {
        var resources = resources
        for name in ["cpu", "memory"] {
            resources.requests[name] = nil
            resources.limits[name] = nil
        }
        return resources
    }
}
