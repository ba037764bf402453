import APIErrors
internal import Kubernetes
internal import Wire

/// The few things of a pod that may change, and the words for those that may not.
enum PodUpdate {
    static func check(
        _ new: CoreV1.Pod, _ old: CoreV1.Pod, _ subresource: String?, _ errors: inout ErrorCollector
    ) {
        if new.metadata.tree["annotations"] != old.metadata.tree["annotations"] {
            errors.at("metadata.annotations") {
                PodAnnotations.checkUpdate(new.metadata, old.metadata, &$0)
            }
        }
        switch subresource {
        case nil: main(new.spec, old.spec, &errors)
        case "ephemeralcontainers": ephemeralContainers(new, old, &errors)
        case "resize": PodResize.check(new, old, &errors)
        default: break
        }
    }

    private static func main(
        _ new: CoreV1.PodSpec, _ old: CoreV1.PodSpec, _ errors: inout ErrorCollector
    ) {
        if new == old { return }
        let mayContinue = errors.at("spec") { errors in
            guard images(new, old, &errors), deadline(new, old, &errors) else { return false }
            tolerations(new.tolerations, old.tolerations, &errors)
            gates(new.schedulingGates, old.schedulingGates, &errors)
            return true
        }
        guard mayContinue else { return }
        var allowed = new
        if !old.schedulingGates.isEmpty {
            errors.at("spec") { PodPlacementUpdate.allow(&allowed, old, &$0) }
        }
        if !isSameBeside(&allowed, old) {
            errors.forbidden(
                "spec",
                "pod updates may not change fields other than "
                    + "`spec.containers[*].image`,`spec.initContainers[*].image`,"
                    + "`spec.activeDeadlineSeconds`,`spec.tolerations` (only additions to existing "
                    + "tolerations),`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if "
                    + "it was previously negative)\n" + InternalValue(allowed).difference(from: old))
        }
    }

    /// False if no more is to be looked at.
    private static func images(
        _ new: CoreV1.PodSpec, _ old: CoreV1.PodSpec, _ errors: inout ErrorCollector
    ) -> Bool {
        for (name, new, old) in [
            ("containers", new.containers, old.containers),
            ("initContainers", new.initContainers, old.initContainers),
        ]
        where new.count != old.count {
            errors.forbidden(name, "pod updates may not add or remove containers")
            return false
        }
        return true
    }

    private static func deadline(
        _ new: CoreV1.PodSpec, _ old: CoreV1.PodSpec, _ errors: inout ErrorCollector
    ) -> Bool {
        switch (new.activeDeadlineSeconds, old.activeDeadlineSeconds) {
        case (let seconds?, let before?) where seconds > before:
            errors.invalid(
                "activeDeadlineSeconds", seconds,
                "must be less than or equal to previous value")
            return false
        case (nil, .some):
            errors.invalid(
                "activeDeadlineSeconds", Verbatim(rendered: "null"),
                "must not update from a positive integer to nil value")
        default: break
        }
        return true
    }

    private static func tolerations(
        _ new: [CoreV1.Toleration], _ old: [CoreV1.Toleration], _ errors: inout ErrorCollector
    ) {
        func withoutSeconds(_ toleration: CoreV1.Toleration) -> CoreV1.Toleration {
            var toleration = toleration
            toleration.tolerationSeconds = nil
            return toleration
        }
        let now = Set(new.map(withoutSeconds))
        if old.contains(where: { !now.contains(withoutSeconds($0)) }) {
            errors.forbidden(
                "tolerations",
                "existing toleration can not be modified except its tolerationSeconds")
        }
    }

    private static func gates(
        _ new: [CoreV1.PodSchedulingGate], _ old: [CoreV1.PodSchedulingGate],
        _ errors: inout ErrorCollector
    ) {
        let before = Set(old.map(\.name))
        errors.each("schedulingGates", of: new) { errors, gate in
            if !before.contains(gate.name) {
                errors.forbidden(
                    "name",
                    "only deletion is allowed, but found new scheduling gate "
                        + "'\(gate.name)'")
            }
        }
    }

    /// Whether the specs are equal in all that may not change.
    private static func isSameBeside(_ new: inout CoreV1.PodSpec, _ old: CoreV1.PodSpec) -> Bool {
        new.containers.updateEach(with: old.containers) { $0.image = $1.image }
        new.initContainers.updateEach(with: old.initContainers) { $0.image = $1.image }
        new.activeDeadlineSeconds = old.activeDeadlineSeconds
        new.tolerations = old.tolerations
        new.schedulingGates = old.schedulingGates
        if let seconds = old.terminationGracePeriodSeconds, seconds < 0,
            new.terminationGracePeriodSeconds == 1
        {
            new.terminationGracePeriodSeconds = seconds
        }
        return new == old
    }

    // MARK: Ephemeral containers

    private static func ephemeralContainers(
        _ pod: CoreV1.Pod, _ oldPod: CoreV1.Pod, _ errors: inout ErrorCollector
    ) {
        if oldPod.isMirror {
            return errors.forbidden("", "static pods do not support ephemeral containers")
        }
        let (new, old) = (pod.spec, oldPod.spec)
        let now = Dictionary(
            new.ephemeralContainers.map { ($0.ephemeralContainerCommon.name, $0) },
            uniquingKeysWith: { first, _ in first })
        for container in old.ephemeralContainers {
            let name = container.ephemeralContainerCommon.name
            if now[name] == nil {
                errors.forbidden(
                    "spec.ephemeralContainers",
                    "existing ephemeral containers \(name.goQuoted) may not be removed\n")
            } else if let changed = now[name], changed != container {
                errors.forbidden(
                    "spec.ephemeralContainers",
                    "existing ephemeral containers \(name.goQuoted) may not be changed\n"
                        + InternalValue(changed).difference(from: container))
            }
        }
    }
}
