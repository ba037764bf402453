import Encodings
import Manifests
import Wire

extension DeployedRelease {
    static func flux(_ manifest: Manifest, among neighbors: [Manifest], _ deployments: Deployments) -> DeployedRelease?
    {
        guard let chart = deployments.chart(at: "spec.chart.spec.chart", of: manifest),
            let spec = manifest.content?.map("spec")
        else { return nil }
        var deployed = DeployedRelease(of: chart, by: manifest, deployments)
        let target: String = spec.text("targetNamespace")
        let name: String = (target.isEmpty ? "" : "\(target)-") + manifest.identity.name
        // Flux shortens a long name with a hash.
        deployed.release.name = known(spec.text("releaseName"), String(name.prefix(40 + 13).dropLast { $0 == "-" }))
        deployed.release.namespace = known(target, manifest.identity.namespace)
        deployed.release.skipsDefinitions = spec.text("install", "crds") == "Skip"
        deployed.release.skipsSchema = spec[at: "install", "disableSchemaValidation"] == .bool(true)
        deployed.addValuesFiles(of: spec.map("chart", "spec"))
        for (index, reference) in spec.maps("valuesFrom").enumerated() {
            deployed.addValues(from: reference, at: "spec.valuesFrom[\(index)]", among: neighbors)
        }
        if let values = spec["values"], values.asMap != nil { deployed.release.inlineValues.append(values.json) }
        // A post-renderer may set what the chart leaves out.
        if !spec.maps("postRenderers").isEmpty { deployed.release.mayLackValues = true }
        return deployed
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

    private mutating func addValues(from reference: ValueMap, at field: String, among neighbors: [Manifest]) {
        let source: Manifest? = neighbors.first {
            $0.identity.qualifiedKind == reference.text("kind") && $0.identity.name == reference.text("name")
                && [manifest.identity.namespace, ""].contains($0.identity.namespace)
        }
        let key: String = reference["valuesKey"]?.asString ?? "values.yaml"
        guard let source, let text = Self.text(at: key, of: source) else { return release.mayLackValues = true }
        if source.identity.kind == "Secret" { release.hasSecretValues = true }
        guard let target = reference["targetPath"]?.asString else { return addValues(text, at: field) }
        release.parameters.append(.typed(target, text))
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
