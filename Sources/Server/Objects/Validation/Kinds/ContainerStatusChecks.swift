internal import Kubernetes
internal import Wire

/// Checks of what a node and a scheduler say about the devices and users of a pod's containers.
///
/// - Source: ValidatePodStatusUpdate in pkg/apis/core/validation/validation.go.
enum ContainerStatusChecks {
    private static let messageBytesMax = 1024

    /// The claim that a scheduler made for a pod's extended resources.
    static func extendedClaim(
        _ status: CoreV1.PodExtendedResourceClaimStatus?, _ spec: CoreV1.PodSpec, _ errors: inout ErrorCollector
    ) {
        guard let status else { return }
        let containers = Dictionary(
            (spec.initContainers + spec.containers).map { ($0.name, $0.resources.requests) }, uniquingKeysWith: { $1 })
        errors.at("extendedResourceClaimStatus") { errors in
            if status.requestMappings.isEmpty {
                errors.required("requestMappings", "at least one request mapping is required")
            }
            var seen: Set<[String]> = []
            for (index, mapping) in status.requestMappings.enumerated() {
                let place = "requestMappings[\(index)]"
                if let requests = containers[mapping.containerName] {
                    if requests[mapping.resourceName] == nil {
                        errors.invalid(
                            "\(place).resourceName", mapping.resourceName,
                            "must match the extended resource name of an entry in spec.initContainers.resources.requests "
                                + "or spec.containers.resources.requests")
                    }
                } else {
                    errors.invalid(
                        "\(place).containerName", mapping.containerName,
                        "must match the name of an entry in spec.initContainers.name or spec.containers.name")
                }
                errors.invalid("requestName", mapping.requestName, Syntax.dnsLabel(mapping.requestName))
                let key = [mapping.containerName, mapping.resourceName, mapping.requestName]
                if seen.insert(key).inserted { continue }
                for (name, text) in zip(["containerName", "resourceName", "requestName"], key) {
                    errors.duplicate("\(place).\(name)", text)
                }
            }
            let name = status.resourceClaimName
            if name.isEmpty {
                errors.required("resourceClaimName")
            } else {
                errors.invalid("resourceClaimName", name, Syntax.dnsSubdomain(name))
            }
        }
    }

    /// The users of all containers, then the health of their devices.
    static func containers(_ status: CoreV1.PodStatus, _ spec: CoreV1.PodSpec, _ errors: inout ErrorCollector) {
        let lists = [
            ("containerStatuses", status.containerStatuses), ("initContainerStatuses", status.initContainerStatuses),
            ("ephemeralContainerStatuses", status.ephemeralContainerStatuses),
        ]
        lazy var isOnWindows = spec.os?.name == "windows"
        for (field, statuses) in lists {
            errors.each(field, of: statuses) { errors, container in
                guard let user = container.user?.linux else { return }
                errors.at("user.linux") { self.user(user, isOnWindows: isOnWindows, &$0) }
            }
        }
        for (field, statuses) in lists {
            lazy var names = (field == "containerStatuses" ? spec.containers : spec.initContainers).indexed(by: \.name)
                .mapValues { resourceNames($0.resources) }
            errors.each(field, of: statuses) { errors, status in
                if status.allocatedResourcesStatus.isEmpty { return }
                guard field != "ephemeralContainerStatuses" else {
                    return errors.forbidden("allocatedResourcesStatus", "must not be specified in container status")
                }
                let known = names[status.name]
                errors.each("allocatedResourcesStatus", of: status.allocatedResourcesStatus) { errors, resource in
                    if let known { self.name(resource.name, known, &errors) }
                    devices(resource.resources, &errors)
                }
            }
        }
    }

    private static func user(
        _ user: CoreV1.LinuxContainerUser, isOnWindows: Bool, _ errors: inout ErrorCollector
    ) {
        if isOnWindows { return errors.forbidden(nil, "cannot be set for a windows pod") }
        let ids = 0...Int(Int32.max)
        errors.within(ids, "uid", user.uid)
        errors.within(ids, "gid", user.gid)
        errors.each("supplementalGroups", of: user.supplementalGroups) { $0.within(ids, nil, $1) }
    }

    private static func name(
        _ name: String, _ known: Set<String>, _ errors: inout ErrorCollector
    ) {
        guard name.hasPrefix("claim:") else {
            if !known.contains(name) {
                errors.invalid("name", name, "must match one of the container's resource requests")
            }
            return
        }
        if !known.contains(name) {
            errors.invalid(
                "name", name,
                "must match one of the container's resource claims in a format 'claim:<claimName>/<request>' "
                    + "or 'claim:<claimName>' if request is empty")
        }
    }

    /// The requests and claims of a container, as its status names them.
    private static func resourceNames(_ resources: CoreV1.ResourceRequirements) -> Set<String> {
        Set(resources.requests.keys).union(
            resources.claims.map { "claim:\($0.name)" + ($0.request.isEmpty ? "" : "/\($0.request)") })
    }

    private static func devices(_ devices: [CoreV1.ResourceHealth], _ errors: inout ErrorCollector) {
        var seen: Set<String> = []
        errors.each("resources", of: devices) { errors, device in
            errors.oneOf(["Healthy", "Unhealthy", "Unknown"], "health", device.health)
            if device.message == "" { errors.required("message", "must be non-empty if specified") }
            if (device.message?.wireCount ?? 0) > messageBytesMax {
                errors.tooLong("message", bytesMax: messageBytesMax)
            }
            if !seen.insert(device.resourceID).inserted { errors.duplicate("resourceID", device.resourceID) }
        }
    }
}
