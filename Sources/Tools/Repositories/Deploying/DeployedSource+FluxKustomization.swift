import Manifests
import Wire

extension DeployedSource {
    /// The YAML files that Flux leaves out of an artifact.
    private static let ignoredByDefault: [IgnorePattern] = """
        .github/ .circleci/ .travis.yml .gitlab-ci.yml appveyor.yml .drone.yml cloudbuild.yaml codeship-*.yml \
        .goreleaser.yml .sops.yaml .flux.yaml
        """.split(separator: " ").flatMap { IgnorePattern.all(in: Array($0.utf8)) }

    mutating func readFluxKustomization() {
        guard let reference = spec["sourceRef"]?.asMap else { return source = nil }
        let policy: String = spec["deletionPolicy"]?.asString ?? "MirrorPrune"
        deployment.mayPrune = spec["prune"] != .bool(false)
        deployment.orphans = policy == "Orphan" || policy == "MirrorPrune" && !deployment.mayPrune
        let origin: Deployments.Source? = gitSource(reference)
        guard enter(spec.text("path"), of: origin, at: "spec.path"), let origin else { return }
        let copied = "namePrefix nameSuffix patches images components"
        leaveOutKeys(
            of: spec, at: "spec",
            otherThan: copied + " sourceRef path targetNamespace commonMetadata postBuild force prune deletionPolicy "
                + "ignoreMissingComponents interval retryInterval timeout wait dependsOn healthChecks healthCheckExprs "
                + "suspend serviceAccountName kubeConfig decryption validation")
        deployment.recreates = spec["force"] == .bool(true)
        deployment.metadata = spec.map("commonMetadata")
        if let postBuild = spec["postBuild"]?.asMap { readVariables(postBuild) }
        var overlay: ValueMap = spec.keeping(copied)
        overlay["namespace"] = spec["targetNamespace"]
        let top: Kustomization? = Kustomization(in: directory, permissions)
        if let top {
            overlay["images"] = .list(spec.maps("images").map { Self.merged(image: $0, into: top) })
        } else {
            var ignored: [Exclusion] = directory.parent.lineage.compactMap(sourceIgnore)
            ignored.append(Exclusion(root: deployments.root, paths: Self.ignoredByDefault))
            for repository in deployments.specs(of: origin) {
                let patterns: [IgnorePattern] = IgnorePattern.all(in: Array(repository.text("ignore").utf8))
                if !patterns.isEmpty { ignored.append(Exclusion(root: deployments.root, paths: patterns)) }
                let parts: [Path] = repository.texts("sparseCheckout").map { deployments.root.appending("./\($0)") }
                guard parts.isEmpty || parts.contains(where: { $0.contains(directory) }) else {
                    return leaveOut("its source has only a part of its path", at: "spec.path")
                }
            }
            let resources: [Path] = self.resources(in: directory, ignoring: ignored)
            if overlay.isEmpty, resources.allSatisfy(\.isFile) {
                files = resources
                deployment.definition += resources.map { [directory] in .string($0.relative(to: directory)) }
                return source = .files
            }
            overlay["resources"] = .list(resources.map { .string("./" + $0.relative(to: directory)) })
        }
        build(
            top ?? Kustomization(generatedIn: directory, permissions), with: overlay,
            ignoresMissingComponents: spec["ignoreMissingComponents"] == .bool(true))
    }

    /// Flux keeps the fields that an entry does not set. The tag and the digest count as one.
    private static func merged(image: ValueMap, into top: Kustomization) -> Value {
        var result: ValueMap = top.image(named: image.text("name"))
        for keys in [["name"], ["newName"], ["newTag", "digest"]]
        where keys.contains(where: { image[$0]?.isUnset == false }) {
            for key in keys { result[key] = image[key] }
        }
        return .map(result)
    }

    /// Flux takes all manifests below a directory, and a subdirectory with a kustomization as a whole.
    private mutating func resources(in directory: Path, ignoring outer: [Exclusion]) -> [Path] {
        let ignored: [Exclusion] = outer + [sourceIgnore(in: directory)].compactMap(\.self)
        return visibleEntries(of: directory).flatMap { path -> [Path] in
            let top: Path? = (Kustomization.fileNames + [Chart.fileName]).map(path.appending).first(where: \.isFile)
            guard path.isFile || top != nil else { return resources(in: path, ignoring: ignored) }
            let file: Path = top ?? path
            guard top != nil || path.isYAML, !ignored.contains(where: { $0.matches(file, object: nil, rule: nil) })
            else { return [] }
            if file.name != Chart.fileName, top != nil || path.mentions("apiVersion", "\nmetadata:") { return [path] }
            if (try? ConfigurationFile(at: file))?.documents.isEmpty != true {
                leaveOut(
                    "Flux may fail on \(file.relative(to: deployments.root)), which is no manifest", at: "spec.path")
            }
            return []
        }
    }

    private func sourceIgnore(in directory: Path) -> Exclusion? {
        Exclusion(patternsIn: directory.appending(".sourceignore"), permissions)
    }

    private mutating func readVariables(_ postBuild: ValueMap) {
        leaveOutKeys(of: postBuild, at: "spec.postBuild", otherThan: "substitute substituteFrom")
        var variables = FluxVariables()
        for reference in postBuild.maps("substituteFrom") {
            guard let found = object(reference), let content = found.content else {
                variables.areComplete = false
                // The object may override each earlier value.
                variables.values = [:]
                continue
            }
            let isWithheld: Bool = found.isEncrypted || found.identity.kind == "Secret"
            for entry in content.map("data").entries + content.map("stringData").entries {
                variables.values[entry.key] = isWithheld ? nil : entry.value.scalarText
                if isWithheld { variables.withheld.insert(entry.key) }
            }
        }
        for entry in postBuild.map("substitute").entries { variables.values[entry.key] = entry.value.scalarText }
        variables.values.merge(context.options.settings.variables) { deployed, _ in deployed }
        deployment.variables = variables
    }
}
