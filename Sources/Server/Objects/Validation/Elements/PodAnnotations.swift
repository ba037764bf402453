import APIErrors
internal import Kubernetes
internal import Wire

/// Checks of annotations that affect a pod. Most were replaced by fields.
enum PodAnnotations {
    /// Where clients before v1.8 had init containers, which would contradict the fields.
    private static let ofInitContainers = ["beta", "alpha"].flatMap { stage in
        ["containers", "container-statuses"].map { "pod.\(stage).kubernetes.io/init-\($0)" }
    }

    /// Holds for a pod or a template with an annotation of Kubernetes. Others have no rules.
    static let mayApply: FieldCondition = .entry("metadata.annotations") { key, _ in Syntax.isOfKubernetes(key) }

    /// Edits a pod or a template.
    static let removeInitContainers: FieldEdit<Void> = .when(
        mayApply,
        [
            .each(
                "metadata",
                [
                    .view { (metadata: inout MetaV1.ObjectMeta, _) in
                        metadata.annotations = metadata.annotations.filter { !ofInitContainers.contains($0.key) }
                    }
                ])
        ])

    private static let mirror = CoreV1.Pod.mirrorAnnotation
    private static let deletionCost = "controller.kubernetes.io/pod-deletion-cost"
    private static let seccompOfPod = "seccomp.security.alpha.kubernetes.io/pod"
    private static let seccompPrefix = "container.seccomp.security.alpha.kubernetes.io/"
    private static let appArmorPrefix = "container.apparmor.security.beta.kubernetes.io/"

    private static let known = [mirror, deletionCost, seccompOfPod]
    private static let prefixes = [seccompPrefix, appArmorPrefix]

    /// Returns the annotations to check, in order. Few pods have any.
    private static func relevant(in metadata: MetaV1.ObjectMeta) -> [(key: String, text: String)] {
        guard case .map(let annotations)? = metadata.tree["annotations"] else { return [] }
        return annotations.entries.compactMap { entry in
            guard known.contains(entry.key) || prefixes.contains(where: entry.key.hasPrefix),
                case .string(let text) = entry.value
            else { return nil }
            return (entry.key, text)
        }
    }

    /// Checks the annotations. The collector must be at the annotations.
    static func check(
        _ metadata: MetaV1.ObjectMeta, _ spec: CoreV1.PodSpec, _ errors: inout ErrorCollector
    ) {
        let annotations = relevant(in: metadata)
        if annotations.isEmpty { return }
        let names = Set(
            (spec.initContainers + spec.containers).map(\.name)
                + spec.ephemeralContainers.map(\.ephemeralContainerCommon.name))
        for (key, text) in annotations {
            switch key {
            case mirror:
                if spec.nodeName.isEmpty {
                    errors.invalid("[\(key)]", text, "must set spec.nodeName if mirror pod annotation is set")
                }
            case deletionCost:
                let isPlain = text == "0" || text.first.map { "-123456789".contains($0) } == true
                if !isPlain || Int32(text) == nil {
                    errors.invalid("[\(key)]", text, "must be a 32bit integer")
                }
            case _ where key == seccompOfPod || key.hasPrefix(seccompPrefix): seccomp(key, text, &errors)
            default: appArmor(key, text, names, &errors)
            }
        }
    }

    private static func seccomp(_ key: String, _ profile: String, _ errors: inout ErrorCollector) {
        if ["runtime/default", "docker/default", "unconfined"].contains(profile) { return }
        guard profile.hasPrefix("localhost/") else {
            return errors.invalid(key, profile, "must be a valid seccomp profile")
        }
        errors.descending(key, String(profile.dropFirst("localhost/".count)))
    }

    private static func appArmor(
        _ key: String, _ profile: String, _ names: Set<String>, _ errors: inout ErrorCollector
    ) {
        let name = String(key.dropFirst(appArmorPrefix.count))
        if !names.contains(name) { errors.invalid("[\(key)]", name, "container not found") }
        if !["", "runtime/default", "unconfined"].contains(profile), !profile.hasPrefix("localhost/") {
            errors.invalid("[\(key)]", profile, "invalid AppArmor profile name: \(profile.goQuoted)")
        }
    }

    // MARK: Replaced annotations

    /// Returns the profile that an AppArmor annotation names; nil for an unknown one.
    static func appArmorProfile(_ annotation: String) -> CoreV1.AppArmorProfile? {
        switch annotation {
        case "unconfined": CoreV1.AppArmorProfile { $0.type = "Unconfined" }
        case "runtime/default": CoreV1.AppArmorProfile { $0.type = "RuntimeDefault" }
        case _ where annotation.hasPrefix("localhost/") && annotation != "localhost/":
            CoreV1.AppArmorProfile {
                $0.type = "Localhost"
                $0.localhostProfile = String(annotation.dropFirst("localhost/".count))
            }
        default: nil
        }
    }

    /// Copies the AppArmor annotations of a new pod to the fields that replaced them, which are all that nodes read.
    static func copyToFields(_ pod: inout CoreV1.Pod, _ context: ValidationContext) {
        let annotations = relevant(in: pod.metadata).filter { $0.key.hasPrefix(appArmorPrefix) }.indexed(by: \.key)
        if annotations.isEmpty || pod.spec.os?.name == "windows" { return }
        let ofPod = pod.spec.securityContext?.appArmorProfile
        func copy(to containers: inout [CoreV1.Container]) {
            for index in containers.indices where containers[index].securityContext?.appArmorProfile == nil {
                let key = appArmorPrefix + containers[index].name
                guard let text = annotations[key]?.text, Budget.spend(bytes: 4 * text.utf8.count),
                    let profile = appArmorProfile(text), profile != ofPod
                else { continue }
                var errors = ErrorCollector(context)
                ObjectRules.check(profile.tree, &errors)
                guard errors.all.isEmpty else { continue }
                var security = containers[index].securityContext ?? CoreV1.SecurityContext()
                security.appArmorProfile = profile
                containers[index].securityContext = security
            }
        }
        copy(to: &pod.spec.initContainers)
        copy(to: &pod.spec.containers)
    }

    /// Checks that an annotation and the field that replaced it are equal. The collector must be at the parent of
    /// `spec`.
    static func compareWithFields(
        _ metadata: MetaV1.ObjectMeta, _ spec: CoreV1.PodSpec, _ errors: inout ErrorCollector
    ) {
        let annotations = relevant(in: metadata)
        if annotations.isEmpty { return }
        let byKey = annotations.indexed(by: \.key)
        func text(_ key: String) -> String? { byKey[key]?.text }
        let ofPod = spec.securityContext?.appArmorProfile
        let isWindows = spec.os?.name == "windows"
        errors.at("spec") { errors in
            if let profile = spec.securityContext?.seccompProfile {
                compare("seccomp", text(seccompOfPod), profile.type, profile.localhostProfile, &errors)
            }
            errors.eachContainer(of: spec, where: ContainerField.name) { errors, container in
                let context = container.securityContext
                if let profile = context?.seccompProfile {
                    let annotation = text(seccompPrefix + container.name)
                    compare("seccomp", annotation, profile.type, profile.localhostProfile, &errors)
                }
                if let profile = context?.appArmorProfile ?? ofPod, !isWindows {
                    let annotation = text(appArmorPrefix + container.name)
                    compare("apparmor", annotation, profile.type, profile.localhostProfile, &errors)
                }
            }
        }
    }

    private static func compare(
        _ kind: String, _ annotation: String?, _ type: String, _ path: String?, _ errors: inout ErrorCollector
    ) {
        guard let annotation else { return }
        let field = kind == "seccomp" ? "securityContext.seccompProfile" : "securityContext.appArmorProfile"
        let isSameType: Bool
        switch type {
        case "Unconfined": isSameType = annotation == "unconfined"
        case "RuntimeDefault":
            isSameType = annotation == "runtime/default" || kind == "seccomp" && annotation == "docker/default"
        case "Localhost": isSameType = annotation.hasPrefix("localhost/")
        default: return
        }
        if !isSameType {
            errors.forbidden("\(field).type", "\(kind) type in annotation and field must match")
        } else if type == "Localhost", path.map({ "localhost/\($0)" }) != annotation {
            errors.forbidden("\(field).localhostProfile", "\(kind) profile in annotation and field must match")
        }
    }

    // MARK: Updates

    /// Checks that annotations for the node are unchanged. The collector must be at the annotations.
    static func checkUpdate(
        _ new: MetaV1.ObjectMeta, _ old: MetaV1.ObjectMeta, _ errors: inout ErrorCollector
    ) {
        let (now, before) = (relevant(in: new), relevant(in: old))
        let byKey = now.indexed(by: \.key)
        let knownKeys = Set(before.map(\.key))
        for (key, text) in before where byKey[key]?.text != text {
            if key.hasPrefix(appArmorPrefix) {
                errors.forbidden("[\(key)]", "may not remove or update AppArmor annotations")
            }
            if key == mirror { errors.forbidden("[\(key)]", "may not remove or update mirror pod annotation") }
        }
        for (key, _) in now where !knownKeys.contains(key) {
            if key.hasPrefix(appArmorPrefix) { errors.forbidden("[\(key)]", "may not add AppArmor annotations") }
            if key == mirror { errors.forbidden("[\(key)]", "may not add mirror pod annotation") }
        }
    }
}
