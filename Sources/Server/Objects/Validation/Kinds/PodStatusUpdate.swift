internal import Kubernetes
internal import Wire

/// What nodes and schedulers may write into a pod's status.
enum PodStatusUpdate {
    /// Puts back what older agents do not know, and leave out.
    static func prepare(_ new: inout CoreV1.Pod, _ old: CoreV1.Pod) {
        new.metadata.restore(["ownerReferences"], from: old.metadata)
        if new.status.qosClass.isEmpty { new.status.qosClass = old.status.qosClass }
        if new.status.observedGeneration == 0 { new.status.observedGeneration = old.status.observedGeneration }
        let known = old.status.conditions.filter { $0.observedGeneration != 0 }
        guard !known.isEmpty, new.status.conditions.contains(where: { $0.observedGeneration == 0 }) else { return }
        let byType = known.indexed(by: \.type)
        new.status.conditions.updateEach {
            if $0.observedGeneration == 0, let before = byType[$0.type] {
                $0.observedGeneration = before.observedGeneration
            }
        }
    }

    private static let systemConditions = ["PodScheduled", "Ready", "Initialized"]

    static func check(_ new: CoreV1.Pod, _ old: CoreV1.Pod, _ errors: inout ErrorCollector) {
        if !new.metadata.tree.hasSame("annotations", as: old.metadata.tree) {
            errors.at("metadata.annotations") { PodAnnotations.checkUpdate(new.metadata, old.metadata, &$0) }
        }
        errors.at("status") { errors in
            let (now, before) = (new.status, old.status)
            errors.each("conditions", of: now.conditions) { errors, condition in
                notNegative("observedGeneration", condition.observedGeneration, &errors)
                if systemConditions.contains(condition.type) { return }
                errors.invalid("Type", condition.type, Syntax.qualifiedName(condition.type))
            }
            nominatedNode(now.nominatedNodeName, before.nominatedNodeName, old.spec.nodeName, &errors)
            notNegative("observedGeneration", now.observedGeneration, &errors)
            if now.qosClass != before.qosClass {
                errors.invalid("qosClass", now.qosClass, "field is immutable")
            }
            restarts(now, before, old.spec, &errors)
            claims(now.resourceClaimStatuses, new.spec, &errors)
            ContainerStatusChecks.extendedClaim(now.extendedResourceClaimStatus, new.spec, &errors)
            addresses("podIPs", now.podIPs.map(\.ip), JSONValue(now.podIPs.value), before.podIPs.map(\.ip), &errors)
            hostAddresses(now, before, &errors)
            ContainerStatusChecks.containers(now, new.spec, &errors)
        }
    }

    private static func notNegative(_ field: String, _ number: Int, _ errors: inout ErrorCollector) {
        if number < 0 { errors.invalid(field, number, "must be a non-negative integer") }
    }

    private static func nominatedNode(
        _ new: String, _ old: String, _ nodeName: String, _ errors: inout ErrorCollector
    ) {
        if new == old || new.isEmpty { return }
        errors.invalid("nominatedNodeName", new, Syntax.dnsSubdomain(new))
        if !nodeName.isEmpty {
            errors.forbidden("nominatedNodeName", "may not be set on pods that are already bound to a node")
        }
    }

    private static func claims(
        _ statuses: [CoreV1.PodResourceClaimStatus], _ spec: CoreV1.PodSpec, _ errors: inout ErrorCollector
    ) {
        if statuses.isEmpty { return }
        let known = Set(spec.resourceClaims.map(\.name))
        var names: Set<String> = []
        errors.each("resourceClaimStatuses", of: statuses) { errors, status in
            if !known.contains(status.name) {
                errors.invalid("name", status.name, "must match the name of an entry in `spec.resourceClaims`")
            }
            if !names.insert(status.name).inserted { errors.duplicate("name", status.name) }
            if let name = status.resourceClaimName {
                errors.invalid("resourceClaimName", name, Syntax.dnsSubdomain(name))
            }
        }
    }

    // MARK: Addresses

    private static func hostAddresses(
        _ new: CoreV1.PodStatus, _ old: CoreV1.PodStatus, _ errors: inout ErrorCollector
    ) {
        guard let first = new.hostIPs.first?.ip else { return }
        if new.hostIP != first { errors.invalid("hostIPs[0].ip", first, "must be equal to `hostIP`") }
        addresses("hostIPs", new.hostIPs.map(\.ip), JSONValue(new.hostIPs.value), old.hostIPs.map(\.ip), &errors)
    }

    /// At most one of each family. What was there before is not looked at again.
    private static func addresses(
        _ field: String, _ new: [String], _ shown: @autoclosure () -> JSONValue, _ old: [String],
        _ errors: inout ErrorCollector
    ) {
        if new == old { return }
        let old = Set(old)
        errors.each(field, of: new) { errors, address in
            if !old.contains(address) { errors.address(nil, address) }
        }
        if new.count > 1, new.count > Set(new.map { $0.contains(":") }).count {
            errors.invalid(field, shown(), "may specify no more than one IP for each IP family")
        }
    }

    // MARK: Containers that have ended

    /// A container that has ended stays so, unless its rules start it anew.
    private static func restarts(
        _ new: CoreV1.PodStatus, _ old: CoreV1.PodStatus, _ spec: CoreV1.PodSpec,
        _ errors: inout ErrorCollector
    ) {
        let before = old.containerStatuses + old.initContainerStatuses + old.ephemeralContainerStatuses
        guard before.contains(where: { $0.state.terminated != nil }) else { return }
        let detail = "may not be transitioned to non-terminated state"
        let all = spec.containers + spec.initContainers
        let restartsAll = all.contains { container in
            container.restartPolicyRules.contains { $0.action == "RestartAllContainers" }
        }
        let none: [CoreV1.Container] = []
        for (field, new, old, containers) in [
            ("containerStatuses", new.containerStatuses, old.containerStatuses, spec.containers),
            ("initContainerStatuses", new.initContainerStatuses, old.initContainerStatuses, spec.initContainers),
            ("ephemeralContainerStatuses", new.ephemeralContainerStatuses, old.ephemeralContainerStatuses, none),
        ] {
            if restartsAll, field != "ephemeralContainerStatuses" { continue }
            let new = new.indexed(by: \.name)
            let containers = containers.indexed(by: \.name)
            let policy = spec.restartPolicy
            for (index, before) in old.enumerated() where Budget.spend(steps: 10) {
                guard let end = before.state.terminated,
                    let now = new[before.name], now.state.terminated == nil
                else { continue }
                let container = containers[before.name]
                if container.map({ startsAnew($0, policy, after: end.exitCode) }) == true { continue }
                errors.forbidden("\(field)[\(index)].state", detail)
            }
        }
    }

    private static func startsAnew(_ container: CoreV1.Container, _ policy: String, after code: Int) -> Bool {
        if container.restartPolicy != nil {
            let isCovered = container.restartPolicyRules.contains { rule in
                guard let codes = rule.exitCodes else { return false }
                return codes.values.contains(code) == (codes.operator == "In")
            }
            if isCovered { return true }
        }
        switch container.restartPolicy ?? policy {
        case "Never": return false
        case "OnFailure": return code != 0
        default: return true
        }
    }
}
