import Manifests
import Wire

extension DeployedSource {
    mutating func readHelm(_ helm: ValueMap, at field: String, isRemote: Bool) {
        leaveOutKeys(
            of: helm, at: field,
            otherThan:
                "releaseName namespace apiVersions kubeVersion skipCrds skipSchemaValidation skipTests valueFiles "
                + "ignoreMissingValueFiles values valuesObject parameters fileParameters passCredentials version")
        release.name = Self.known(helm.text("releaseName"), manifest.identity.name)
        release.namespace = Self.known(helm.text("namespace"), spec.text("destination", "namespace"))
        release.apiVersions = helm.texts("apiVersions")
        release.kubernetesVersion = Self.known(helm.text("kubeVersion"))
        release.skipsDefinitions = helm["skipCrds"] == .bool(true)
        release.skipsSchema = helm["skipSchemaValidation"] == .bool(true)
        release.skipsTests = helm["skipTests"] == .bool(true)
        addValues(of: helm, at: field, chart: isRemote ? nil : directory)
        addParameters(of: helm, at: field, chart: isRemote ? nil : directory)
    }

    /// Other variables of the build environment, such as the revision, are unknown.
    func withEnvironment(_ text: String) -> String {
        Self.withBraces(text).replacing("${ARGOCD_APP_NAME}", with: manifest.identity.name)
            .replacing("${ARGOCD_APP_NAMESPACE}", with: spec.text("destination", "namespace"))
    }

    private mutating func addValues(of helm: ValueMap, at field: String, chart: Path?) {
        let areOptional: Bool = helm["ignoreMissingValueFiles"] == .bool(true)
        let texts: [String] = helm.texts("valueFiles").map(withEnvironment)
        let named: [Path?] = texts.map { path($0, in: chart) }
        // A remote chart begins with its own defaults anyway.
        for (index, text) in texts.enumerated() where chart != nil || index > 0 || text != "values.yaml" {
            // A file that is also named keeps that position.
            for path in paths(matching: text, in: chart) where path == named[index] || !named.contains(path) {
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

    private mutating func addParameters(of helm: ValueMap, at field: String, chart: Path?) {
        for parameter in helm.maps("parameters") where !parameter.text("name").isEmpty {
            let text: String = withEnvironment(parameter["value"]?.scalarText ?? "")
            if text.contains("${ARGOCD_") {
                leaveOut("a parameter needs the build environment", at: "\(field).parameters")
            }
            let name: String = parameter.text("name")
            release.parameters.append(
                parameter["forceString"] == .bool(true) ? .string(name, text) : .typed(name, text))
        }
        for (index, parameter) in helm.maps("fileParameters").enumerated() {
            let name: String = parameter.text("name")
            // Such a name would make Helm read a further file.
            let path: Path? = name.contains { "=,".contains($0) } ? nil : path(parameter.text("path"), in: chart)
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
    private func paths(matching text: String, in chart: Path?) -> [Path?] {
        guard let wildcard = text.firstIndex(where: { "*?[".contains($0) }), !text.contains("{{") else {
            return [path(text, in: chart)]
        }
        let start: String.Index = text[..<wildcard].lastIndex(of: "/").map(text.index(after:)) ?? text.startIndex
        guard let directory = path(text[..<start] + ".", in: chart), deployments.root.contains(directory.resolved)
        else {
            return [nil]
        }
        let files: [Path] = PathPattern(String(text[start...]), in: directory.resolved).matches(in: directory.resolved)
        let pattern: Path = directory.appending(String(text[start...]))
        return files.isEmpty ? [pattern] : files.filter(\.isFile).sorted()
    }

    /// A path is relative to the chart, to the repository if it begins with `/`, or to the source that `$NAME` names.
    private func path(_ text: String, in chart: Path?) -> Path? {
        if text.hasPrefix("$") { return deployments.path(withReference: text, in: spec) }
        guard let chart, !text.contains("://"), !Placeholder.isIn(text) else { return nil }
        return text.hasPrefix("/") ? deployments.root.appending(".\(text)") : chart.appending(text)
    }
}
