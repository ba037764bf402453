import Manifests
import Wire

extension DeployedRelease {
    static func argo(_ manifest: Manifest, _ deployments: Deployments) -> [DeployedRelease] {
        guard let spec = manifest.content?.map("spec") else { return [] }
        let several: [ValueMap] = spec.maps("sources")
        let sources: [ValueMap] = several.isEmpty ? [spec.map("source")] : several
        return sources.enumerated().compactMap { index, source in
            let field: String = several.isEmpty ? "spec.source" : "spec.sources[\(index)]"
            guard let chart = deployments.chart(at: "\(field).path", of: manifest), usesHelm(source, at: chart)
            else { return nil }
            var deployed = DeployedRelease(of: chart, by: manifest, deployments)
            let helm: ValueMap = source.map("helm")
            let namespace: String = spec.text("destination", "namespace")
            deployed.release.name = known(helm.text("releaseName"), manifest.identity.name)
            deployed.release.namespace = known(helm.text("namespace"), namespace)
            deployed.release.apiVersions = helm.texts("apiVersions")
            deployed.release.skipsDefinitions = helm["skipCrds"] == .bool(true)
            deployed.release.skipsSchema = helm["skipSchemaValidation"] == .bool(true)
            deployed.addValues(of: helm, at: "\(field).helm")
            deployed.addParameters(of: helm, at: "\(field).helm", namespace: namespace)
            return deployed
        }
    }

    /// Without a choice in the source, Argo CD prefers a kustomization.
    private static func usesHelm(_ source: ValueMap, at chart: Path) -> Bool {
        guard source["helm"]?.asMap == nil else { return true }
        return ["plugin", "kustomize", "directory"].allSatisfy { source[$0]?.asMap == nil }
            && !Kustomization.fileNames.contains { chart.appending($0).isFile }
    }

    private mutating func addValues(of helm: ValueMap, at field: String) {
        let areOptional: Bool = helm["ignoreMissingValueFiles"] == .bool(true)
        for (index, text) in helm.texts("valueFiles").enumerated() {
            for path in paths(matching: text) {
                let found: Path? = file(path, at: "\(field).valueFiles[\(index)]", isOptional: areOptional)
                if let found { release.values.append(found) }
            }
        }
        if let object = helm["valuesObject"], object.asMap != nil {
            release.inlineValues.append(object.json)
        } else if let text = helm["values"]?.asString {
            addValues(text, at: "\(field).values")
        }
    }

    private mutating func addParameters(of helm: ValueMap, at field: String, namespace: String) {
        let environment: [(String, String)] = [
            ("ARGOCD_APP_NAMESPACE", namespace), ("ARGOCD_APP_NAME", manifest.identity.name),
        ]
        for parameter in helm.maps("parameters") where !parameter.text("name").isEmpty {
            let value: String = environment.reduce(parameter["value"]?.scalarText ?? "") { text, variable in
                text.replacing("${\(variable.0)}", with: variable.1).replacing("$\(variable.0)", with: variable.1)
            }
            // Other variables of the build environment, such as the revision, are unknown.
            let text: String = Self.withBraces(value)
            let name: String = parameter.text("name")
            release.parameters.append(
                parameter["forceString"] == .bool(true) ? .string(name, text) : .typed(name, text))
        }
        for (index, parameter) in helm.maps("fileParameters").enumerated() {
            let name: String = parameter.text("name")
            // Such a name would make Helm read a further file.
            let path: Path? = name.contains { "=,".contains($0) } ? nil : path(parameter.text("path"))
            let found: Path? = file(path, at: "\(field).fileParameters[\(index)].path", isOptional: false)
            if let found { release.parameters.append(.file(name, found)) }
        }
    }

    /// Writes `$ARGOCD_APP_REVISION` as `${ARGOCD_APP_REVISION}`.
    private static func withBraces(_ text: String) -> String {
        let parts: [Substring] = text.split(separator: "$ARGOCD_", omittingEmptySubsequences: false)
        return parts.dropFirst().reduce(String(parts.first ?? "")) { result, part in
            let name: Substring = part.prefix { $0.isLetter || $0.isNumber || $0 == "_" }
            return "\(result)${ARGOCD_\(name)}\(part[name.endIndex...])"
        }
    }

    /// Argo CD takes the files that match a pattern in the order of their names. Without one, this returns the pattern.
    private func paths(matching text: String) -> [Path?] {
        guard let wildcard = text.firstIndex(where: { "*?[".contains($0) }), !text.contains("{{") else {
            return [path(text)]
        }
        let start: String.Index = text[..<wildcard].lastIndex(of: "/").map(text.index(after:)) ?? text.startIndex
        guard let directory = path(text[..<start] + "."), deployments.root.contains(directory.resolved) else {
            return [nil]
        }
        let files: [Path] = PathPattern(String(text[start...]), in: directory.resolved).matches(in: directory.resolved)
        let pattern: Path = directory.appending(String(text[start...]))
        return files.isEmpty ? [pattern] : files.filter(\.isFile).sorted { $0.description < $1.description }
    }

    /// A path is relative to the chart, to the repository if it begins with `/`, or to the source that `$NAME` names.
    private func path(_ text: String) -> Path? {
        if text.hasPrefix("$") { return deployments.path(withReference: text, in: manifest) }
        guard !text.contains("://"), !Placeholder.isIn(text) else { return nil }
        return text.hasPrefix("/") ? deployments.root.appending(".\(text)") : release.chart.appending(text)
    }
}
