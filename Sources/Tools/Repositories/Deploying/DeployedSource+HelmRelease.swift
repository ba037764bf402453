import Encodings
import Manifests
import PKI
import Wire

extension DeployedSource {
    mutating func readHelmRelease() {
        let template: ValueMap = spec.map("chart", "spec")
        guard let reference = (spec["chartRef"] ?? template["sourceRef"])?.asMap else { return source = nil }
        let known = "chart version sourceRef interval reconcileStrategy verify ignoreMissingValuesFiles"
        if let origin = gitSource(reference) {
            let field = "spec.chart.spec.chart"
            guard enter(template.text("chart"), of: origin, at: field), let chart = localChart(at: field) else {
                return
            }
            addValuesFiles(of: template)
            leaveOutKeys(of: template, at: "spec.chart.spec", otherThan: known + " valuesFiles")
            readRelease()
            source = .chart(chart, release)
        } else if let chart = remoteChart(template, from: reference) {
            leaveOutKeys(of: template, at: "spec.chart.spec", otherThan: known)
            readRelease()
            source = .remoteChart(chart, release)
        }
    }

    private mutating func remoteChart(_ template: ValueMap, from reference: ValueMap) -> RemoteChart? {
        let kind: String = reference.text("kind")
        guard ["HelmRepository", "OCIRepository"].contains(kind) else {
            leaveOut("a source of the kind \(kind) is not supported", at: "spec")
            return nil
        }
        guard let repository = object(reference)?.content?.map("spec") else {
            leaveOut("the files do not have exactly one unpatched \(kind) \(reference.text("name"))", at: "spec")
            return nil
        }
        let url: String = repository.text("url")
        let tag: String? = ["digest", "semver", "tag"].compactMap { repository[at: "ref", $0]?.scalarText }.first
        leaveOutKeys(of: repository.map("ref"), at: "\(kind).spec.ref", otherThan: "digest semver tag")
        var chart: RemoteChart =
            kind == "OCIRepository"
            ? RemoteChart(artifact: url, version: tag ?? "latest")
            : RemoteChart(repository: url, name: template.text("chart"), version: template["version"]?.scalarText ?? "")
        chart.usesPlainHTTP = repository["insecure"] == .bool(true)
        return chart
    }

    private mutating func readRelease() {
        leaveOutKeys(
            of: spec, at: "spec",
            otherThan:
                "chart chartRef releaseName targetNamespace values valuesFrom postRenderers commonMetadata install "
                + "upgrade rollback uninstall test interval timeout dependsOn suspend maxHistory driftDetection "
                + "storageNamespace serviceAccountName kubeConfig persistentClient healthCheckExprs waitStrategy")
        if spec[at: "upgrade", "preserveValues"] == .bool(true) {
            leaveOut("it keeps the values of its last release", at: "spec.upgrade.preserveValues")
        }
        let target: String = spec.text("targetNamespace")
        let name: String = (target.isEmpty ? "" : "\(target)-") + manifest.identity.name
        release.name = Self.known(spec.text("releaseName"), name).map(Self.shortened(releaseName:))
        release.namespace = Self.known(target, manifest.identity.namespace)
        release.skipsDefinitions = spec.text("install", "crds") == "Skip"
        release.skipsSchema = spec[at: "install", "disableSchemaValidation"] == .bool(true)
        for (index, reference) in spec.maps("valuesFrom").enumerated() {
            addValues(from: reference, at: "spec.valuesFrom[\(index)]")
        }
        if let values = spec["values"], values.asMap != nil { release.inlineValues.append(values.json) }
        deployment.metadata = spec.map("commonMetadata")
        for (index, renderer) in spec.maps("postRenderers").enumerated() {
            let overlay: ValueMap = renderer.map("kustomize")
            leaveOutKeys(of: overlay, at: "spec.postRenderers[\(index)].kustomize", otherThan: "patches images")
            deployment.postRenderers.append(overlay.keeping("patches images"))
        }
    }

    /// As Flux fits a name into Helm's limit.
    private static func shortened(releaseName name: String) -> String {
        guard name.utf8.count > 53 else { return name }
        return "\(name.prefix(40))-\(Hexadecimal.encode(SHA256.digest(Array(name.utf8))).prefix(12))"
    }

    private mutating func addValuesFiles(of chart: ValueMap) {
        let areOptional: Bool = chart["ignoreMissingValuesFiles"] == .bool(true)
        for (index, text) in chart.texts("valuesFiles").enumerated() {
            let path: Path? = Placeholder.isIn(text) ? nil : deployments.root.appending("./\(text)")
            let found: Path? = file(path, at: "spec.chart.spec.valuesFiles[\(index)]", isOptional: areOptional)
            if let found { release.values.append(found) }
        }
        release.replacesDefaults = !release.values.isEmpty && !release.mayLackValues
    }

    private mutating func addValues(from reference: ValueMap, at field: String) {
        leaveOutKeys(of: reference, at: field, otherThan: "kind name valuesKey targetPath optional literal")
        let key: String = reference["valuesKey"]?.asString ?? "values.yaml"
        guard let found = object(reference), let text = Self.text(at: key, of: found) else {
            return leaveOut(
                "only the cluster has the values of \(reference.text("kind")) \(reference.text("name"))", at: field)
        }
        if found.identity.kind == "Secret" { release.hasSecretValues = true }
        guard let target = reference["targetPath"]?.asString else { return addValues(text, at: field) }
        if spec[at: "values", target] != nil { leaveOut("its inline values set \(target) too", at: field) }
        if reference["literal"] == .bool(true) {
            release.parameters.append(.literal(target, text))
        } else if ["'", "\""].contains(where: { text.hasPrefix($0) && text.hasSuffix($0) }) {
            release.parameters.append(.string(target, String(text.dropFirst().dropLast())))
        } else {
            if text.replacing("\\,", with: "").contains(","), !text.hasPrefix("{") {
                leaveOut("Flux splits the value of \(target) at its commas", at: field)
            }
            release.parameters.append(.typed(target, text))
        }
    }

    private static func text(at key: String, of object: Manifest) -> String? {
        guard !object.isEncrypted, let content = object.content else { return nil }
        let data: String? = content[at: "data", key]?.asString
        guard object.identity.kind == "Secret" else { return data }
        return content[at: "stringData", key]?.asString
            ?? data.flatMap { Base64.decode($0.filter { !$0.isWhitespace }) }.map {
                String(decoding: $0, as: UTF8.self)
            }
    }
}
