import Kubernetes
import Manifests
import Validation
import Wire

/// A manifest as the target version reads it, in a form that the server's version can check.
struct VersionedManifest {
    /// Without the fields that the target drops or the server lacks. The outline still has them.
    private(set) var manifest: Manifest
    /// Empty if the manifest cannot be decoded, which the server reports.
    private(set) var content: ValueMap
    private(set) var findings: [Finding] = []
    /// False if the target or the server lacks the built-in kind.
    private(set) var isCheckable: Bool = true
    private let settings: Validator.Settings
    private var target: Target { settings.target }

    init(_ manifest: Manifest, _ settings: Validator.Settings) {
        self.manifest = manifest
        self.settings = settings
        content = manifest.content ?? ValueMap()
        if let history = KindHistory.of(manifest.identity) { isCheckable = isAvailable(history) && relabel(history) }
        guard isCheckable, let type = Schema.kind(self.manifest.identity.apiVersion, manifest.identity.kind) else {
            return
        }
        if let changed = adapted(content, type, at: "") { replaceContent(changed) }
        if type === AppsV1.StatefulSet.messageType { adaptUpdateStrategy() }
        if type.kind == "HorizontalPodAutoscaler", target.version.minor < 34 { adaptScaleTarget() }
    }

    /// Returns a warning for each field that the server itself drops with the target's gates.
    func findings(about disabled: DisabledFields, of type: MessageType) -> [Finding] {
        guard disabled.concern(type), type !== ApiextensionsV1.CustomResourceDefinition.messageType else { return [] }
        let object: Message
        // The write reports this error.
        do { object = try manifest.decoded() } catch { return [] }
        let known = Set(findings.map(\.field))
        return disabled.fields(in: object).filter { !known.contains($0.path) }.compactMap {
            dropped($0.path, $0.feature)
        }
    }

    private mutating func replaceContent(_ changed: ValueMap) {
        content = changed
        manifest.bytes = Value.map(changed).json
    }

    private mutating func add(
        _ rule: Rule, _ severity: Finding.Severity, at field: String, _ message: String, _ suggestion: String? = nil
    ) {
        findings.append(manifest.finding(rule, severity, at: field, message, suggestion: suggestion))
    }

    // MARK: Kinds

    private mutating func isAvailable(_ history: KindHistory) -> Bool {
        if history.isServed(by: target) { return true }
        let kind = manifest.identity.kind
        let missing = "no matches for kind \"\(kind)\" in version \"\(history.apiVersion)\""
        let preferred = KindHistory.preferredVersion(of: kind, in: target)
        let successor = preferred.flatMap { $0 == history.apiVersion ? nil : "use \"\($0)\"" }
        if history.until < target.version.minor {
            add(
                .removedAPI, .error, at: "apiVersion",
                "\(missing): last served by Kubernetes v1.\(history.until), removed in v1.\(history.until + 1)",
                kind == "PodSecurityPolicy" ? "use Pod Security admission" : successor)
        } else if history.since > target.version.minor {
            add(
                .unavailableAPI, .error, at: "apiVersion", "\(missing): it needs Kubernetes v1.\(history.since)",
                preferred.map { "v\(target.version) has \"\($0)\"" })
        } else if let gate = history.gate, !target.isOn(gate) {
            add(
                .unavailableAPI, .error, at: "apiVersion", "\(missing): its feature gate is off",
                target.advice(about: gate))
        } else {
            add(
                .unavailableAPI, .warning, at: "apiVersion",
                "\(history.apiVersion) \(kind) is served only if the cluster's --runtime-config enables it", successor)
            return true
        }
        return false
    }

    /// Returns whether the server has a schema for the kind.
    private mutating func relabel(_ history: KindHistory) -> Bool {
        if let version = history.like {
            manifest.identity.apiVersion = "\(manifest.identity.group)/\(version)"
            content["apiVersion"] = .string(manifest.identity.apiVersion)
            replaceContent(content)
        }
        if Schema.kind(manifest.identity.apiVersion, manifest.identity.kind)?.resource != nil { return true }
        add(
            .notChecked, .warning, at: "kind",
            "not checked: Martlet has no schema for this kind in \(history.apiVersion)")
        return false
    }

    // MARK: Fields

    /// Returns nil if nothing changes.
    ///
    /// - Parameter prefix: The path of the map with a trailing dot.
    private mutating func adapted(_ map: ValueMap, _ type: MessageType, at prefix: @autoclosure () -> String)
        -> ValueMap?
    {
        guard let histories = FieldHistory.byType[type] else { return nil }
        var changed: ValueMap?
        func set(_ key: String, _ value: Value?) {
            if changed == nil { changed = map }
            changed?[key] = value
        }
        for entry in map.entries {
            if let history = histories.first(where: { $0.name == entry.key }),
                !keeps(history, entry.value, at: prefix() + entry.key)
            {
                set(entry.key, nil)
            } else if let inner = type.path(to: entry.key)?.field,
                let value = adapted(entry.value, inner, at: prefix() + entry.key)
            {
                set(entry.key, value)
            }
        }
        if type === CoreV1.PodSpec.messageType, !target.isOn(Self.restartGate) {
            checkRestartPolicies(map, at: prefix())
        }
        return changed
    }

    private mutating func adapted(_ value: Value, _ field: Field, at path: @autoclosure () -> String) -> Value? {
        guard let type = field.type else { return nil }
        var isChanged = false
        switch value {
        case .list(var list):
            for case (let index, .map(let map)) in list.enumerated() {
                guard let changed = adapted(map, type, at: "\(path())[\(index)].") else { continue }
                list[index] = .map(changed)
                isChanged = true
            }
            return isChanged ? .list(list) : nil
        case .map(var members) where field.isMap:
            for entry in members.entries {
                guard case .map(let map) = entry.value, let changed = adapted(map, type, at: "\(path()).\(entry.key).")
                else { continue }
                members[entry.key] = .map(changed)
                isChanged = true
            }
            return isChanged ? .map(members) : nil
        case .map(let map): return adapted(map, type, at: path() + ".").map(Value.map)
        default: return nil
        }
    }

    /// Returns whether the server gets a field, and otherwise reports why not.
    private mutating func keeps(_ history: FieldHistory, _ value: Value, at path: String) -> Bool {
        let minor = target.version.minor
        if !(history.since...history.until).contains(minor) {
            let hint =
                minor < history.since
                ? "it needs Kubernetes v1.\(history.since)"
                : "Kubernetes v1.\(history.until) is the last version that has it"
            if let severity = settings.fieldValidation.severity {
                add(.unknownField, severity, at: path, DecodingIssue.unknownField(path).text, hint)
            }
        } else if let gate = history.gate, !target.isOn(gate) {
            if value != .null, value != .list([]), let finding = dropped(path, gate) { findings.append(finding) }
            // The target decodes a field before it drops it.
            return history.hasDecodingProblem(value)
        } else if history.type.path(to: history.name) != nil {
            return true
        } else if !path.hasPrefix("status.") {
            add(.notChecked, .warning, at: path, "\(path): not checked: Martlet has no schema for this field")
        }
        return false
    }

    /// Returns nil for a field of the status, which is not applied anyway.
    private func dropped(_ path: String, _ gate: String) -> Finding? {
        if path.hasPrefix("status.") { return nil }
        var finding = manifest.finding(
            .disabledFeature, .warning, at: path,
            "\(path): the field is dropped, because the feature gate \(gate) is off",
            suggestion: target.advice(about: gate))
        finding.cause = gate
        return finding
    }

    // MARK: Values

    private static let restartGate: String = "ContainerRestartRules"

    /// Without the gate, only sidecars have a restart policy. Versions that lack the gate reject what later ones drop.
    private mutating func checkRestartPolicies(_ spec: ValueMap, at prefix: String) {
        let hasGate = GateHistory.all[Self.restartGate]?.stage(in: target.version.minor) != nil
        for list in ["initContainers", "containers"] {
            for (index, container) in spec.maps(list).enumerated() {
                guard case .string(let policy)? = container["restartPolicy"], list == "containers" || policy != "Always"
                else { continue }
                let path = "\(prefix)\(list)[\(index)].restartPolicy"
                if !hasGate {
                    add(
                        .forbiddenValue, .error, at: path,
                        "\(path): Forbidden: only an init container may set it, to \"Always\"",
                        target.advice(about: Self.restartGate))
                } else if let finding = dropped(path, Self.restartGate) {
                    findings.append(finding)
                }
            }
        }
    }

    /// Before v1.34, the target of an autoscaler needs no API group.
    private mutating func adaptScaleTarget() {
        guard case .map(let reference)? = content[at: "spec", "scaleTargetRef"],
            case .string(let version) = reference["apiVersion"] ?? .string(""), !version.contains("/")
        else { return }
        content[at: "spec", "scaleTargetRef", "apiVersion"] = .string("apps/v1")
        replaceContent(content)
    }

    /// The server lacks the strategy Recreate, which has no parameters, like OnDelete.
    private mutating func adaptUpdateStrategy() {
        guard content.text("spec", "updateStrategy", "type") == "Recreate", target.isOn("StatefulSetRecreateStrategy")
        else { return }
        content[at: "spec", "updateStrategy", "type"] = .string("OnDelete")
        replaceContent(content)
    }
}
