import APIErrors
import Kubernetes
import Wire

/// What a kubelet checks when it creates and probes a container.
///
/// - Source: pkg/kubelet/kubelet_pods.go, images/image_manager.go, kuberuntime/security_context_others.go and
///   prober/prober.go of Kubernetes v1.36.
struct ContainerChecks {
    let container: CoreV1.Container
    let index: PodIndex

    private var pod: CoreV1.Pod { index.pod }

    /// Why a container's configuration cannot be generated.
    private struct ConfigError: Error {
        let message: String
    }

    /// Stands for a value that is not empty, or may not be.
    private static let anyValue = "value"
    /// Linux's PATH_MAX.
    private static let pathBytesMax: Int = 4096

    /// Returns the first reason why the container cannot be created; nil if it can.
    func creationProblem(_ sources: inout PodSources) -> PodProblem? {
        let images = index.volumeImages
        let mounted: [String] = images.isEmpty ? [] : container.volumeMounts.compactMap { images[$0.name] }
        for image in [container.image] + mounted where Budget.spend(steps: image.utf8.count) {
            guard let reason = ImageReference.problem(image) else { continue }
            let message =
                "Failed to apply default image tag \(image.quoted): couldn't parse image name \(image.quoted): \(reason)"
            return PodProblem(
                effect: .holdsContainer(reason: "InvalidImageName", message: message), reason: "InspectFailed",
                message: message, container: container.name)
        }
        do throws(ConfigError) {
            try checkSubPaths(environment(&sources))
            try checkUser()
            return nil
        } catch {
            return PodProblem(
                effect: .holdsContainer(reason: "CreateContainerConfigError", message: error.message), reason: "Failed",
                message: "Error: \(error.message)", container: container.name)
        }
    }

    // MARK: Environment

    /// Returns the environment variables; nil if their names are not all known.
    private func environment(_ sources: inout PodSources) throws(ConfigError) -> [String: String]? {
        var variables: [String: String] = [:]
        var isComplete = true
        let sourcesMatter = !container.envFrom.isEmpty && container.volumeMounts.contains { !$0.subPathExpr.isEmpty }
        for source in container.envFrom {
            let reference: PodSources.Reference
            if let map = source.configMapRef {
                reference = PodSources.Reference(kind: .configMap, name: map.localObjectReference.name)
            } else if let secret = source.secretRef {
                reference = PodSources.Reference(kind: .secret, name: secret.localObjectReference.name)
            } else {
                continue
            }
            let isOptional = (source.configMapRef?.optional ?? source.secretRef?.optional) == true
            switch sources.content(of: reference) {
            case .unknown: isComplete = false
            case .missing: if !isOptional { throw ConfigError(message: reference.notFound) }
            case .found(let data, _):
                let prefix = source.prefix
                guard sourcesMatter, Budget.spend(bytes: data.count * (prefix.utf8.count + 256)) else { continue }
                for (key, value) in data { variables[prefix + key] = value }
            }
        }
        for variable in container.env {
            if let value = try value(of: variable, &sources) { variables[variable.name] = value }
        }
        return isComplete ? variables : nil
    }

    /// Returns nil for an optional value that does not exist.
    private func value(of variable: CoreV1.EnvVar, _ sources: inout PodSources) throws(ConfigError) -> String? {
        guard let source = variable.valueFrom else { return variable.value }
        if let map = source.configMapKeyRef {
            let reference = PodSources.Reference(kind: .configMap, name: map.localObjectReference.name)
            return try value(of: map.key, in: reference, isOptional: map.optional == true, &sources)
        }
        if let secret = source.secretKeyRef {
            let reference = PodSources.Reference(kind: .secret, name: secret.localObjectReference.name)
            return try value(of: secret.key, in: reference, isOptional: secret.optional == true, &sources)
        }
        if let name = source.resourceFieldRef?.containerName, !name.isEmpty,
            let error = index.errorOfReference(to: name)
        {
            throw ConfigError(message: error)
        }
        guard let path = source.fieldRef?.fieldPath, path.hasSuffix("']") else { return Self.anyValue }
        let key = String(path.drop { $0 != "'" }.dropFirst().dropLast(2))
        return (path.hasPrefix("metadata.labels") ? index.labels[key] : index.annotations[key]) ?? ""
    }

    private func value(
        of key: String, in reference: PodSources.Reference, isOptional: Bool, _ sources: inout PodSources
    ) throws(ConfigError) -> String? {
        switch sources.content(of: reference) {
        case .unknown: return Self.anyValue
        case .missing:
            guard isOptional else { throw ConfigError(message: reference.notFound) }
            return nil
        case .found(let data, _):
            guard data[key] == nil, !isOptional else { return data[key] }
            let object = "\(reference.kind.rawValue) \(pod.metadata.namespace)/\(reference.name)"
            throw ConfigError(message: "couldn't find key \(key) in \(object)")
        }
    }

    // MARK: Mounts and user

    private func checkSubPaths(_ variables: [String: String]?) throws(ConfigError) {
        guard let variables else { return }
        for expression in container.volumeMounts.map(\.subPathExpr) where !expression.isEmpty {
            var missing: Set<String> = []
            let path = Self.expand(expression) { name in
                let value = variables[name] ?? ""
                if value.isEmpty { missing.insert(name) }
                return value
            }
            guard Budget.spend(steps: path.utf8.count) else { return }
            guard missing.isEmpty else {
                throw ConfigError(message: "missing value for \(missing.sorted().joined(separator: ", "))")
            }
            guard path.utf8.count <= Self.pathBytesMax else {
                throw ConfigError(
                    message:
                        "a subPathExpr expands to more than the limit of \(Self.pathBytesMax) bytes: shorten it or its variables"
                )
            }
            if path.hasPrefix("/") {
                throw ConfigError(message: "error SubPath `\(path)` must not be an absolute path")
            }
            if path.split(separator: "/").contains("..") {
                throw ConfigError(message: "unable to provision SubPath `\(path)`: must not contain '..'")
            }
        }
    }

    /// Replaces each `$(NAME)` with its value, and `$$` with `$`.
    private static func expand(_ text: String, value: (String) -> String) -> String {
        var expanded = ""
        var rest = text[...]
        let lastClose = text.lastIndex(of: ")") ?? text.startIndex
        while expanded.utf8.count <= pathBytesMax, let character = rest.popFirst() {
            if character == "$", rest.first == "(", rest.startIndex < lastClose {
                let name = rest.dropFirst().prefix { $0 != ")" }
                expanded += value(String(name))
                rest = rest[name.endIndex...].dropFirst()
                continue
            }
            if character == "$", rest.first == "$" { rest = rest.dropFirst() }
            expanded.append(character)
        }
        return expanded
    }

    /// The user of the image is not known, so only an explicit user 0 is found.
    private func checkUser() throws(ConfigError) {
        let own = container.securityContext
        guard (own?.runAsNonRoot ?? index.runAsNonRoot) == true, (own?.runAsUser ?? index.runAsUser) == 0 else {
            return
        }
        throw ConfigError(
            message: "container's runAsUser breaks non-root policy (pod: \(pod.kubeletName.quoted), "
                + "container: \(container.name))")
    }

    // MARK: Probes

    /// Finds probes that name a port which the container does not have.
    var probeProblems: [PodProblem] {
        // The other probes wait for the startup probe. A liveness probe with an error does not restart the container.
        if let problem = problem(of: container.startupProbe, "Startup", .failsStartupProbe) { return [problem] }
        return [
            problem(of: container.readinessProbe, "Readiness", .failsReadinessProbe),
            problem(of: container.livenessProbe, "Liveness", .eventOnly),
        ].compactMap { $0 }
    }

    private func problem(of probe: CoreV1.Probe?, _ kind: String, _ effect: PodProblem.Effect) -> PodProblem? {
        guard let handler = probe?.handler, case .string(let name)? = handler.httpGet?.port ?? handler.tcpSocket?.port,
            Int(name) == nil, !container.ports.contains(where: { $0.name == name })
        else { return nil }
        return PodProblem(
            effect: effect, reason: "Unhealthy",
            message: "\(kind) probe errored and resulted in unknown state: "
                + "strconv.Atoi: parsing \(name.quoted): invalid syntax", container: container.name)
    }
}
