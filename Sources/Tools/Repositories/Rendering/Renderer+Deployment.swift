import Manifests
import OfflineValidation
import Wire

extension Renderer {
    /// Reads the manifests of a deployed directory.
    func readFiles(into unit: inout Unit) throws {
        var reader = ObjectFiles()
        var entries: [ManifestReader.Entry] = []
        for file in unit.files {
            if Path(resolving: file.path).isEncrypted {
                unit.notes.append(
                    .notRendered(file: file.name, "the file is encrypted", remedy: "run `git-crypt unlock`"))
            } else {
                var own: [ManifestReader.Entry] = []
                try reader.read(file) { own.append($0) }
                // Argo CD can choose a plugin that the Application does not name.
                if let note = Verdict.template(file, own) { unit.notes.append(note) } else { entries += own }
            }
        }
        unit.entries = entries.filter { !OtherTools.owns(entry: $0) }
    }

    /// Does what the controller does with the output of Helm or kustomize.
    func complete(_ unit: inout Unit, as deployment: Deployment, on stage: Stage) async throws {
        for overlay in deployment.postRenderers where !unit.manifests.isEmpty {
            do { try await patch(&unit, with: overlay, on: stage) } catch let message as ToolMessage {
                if let withheld = withheld(message) { throw withheld }
                guard unit.notes.isEmpty else {
                    throw Withheld(message, remedy: "it may need the parts that are left out")
                }
                if unit.manifests.contains(where: { $0.content?[at: "metadata", "annotations", "helm.sh/hook"] != nil })
                {
                    throw Withheld(message, remedy: "only some versions of Flux give hooks to a post-renderer")
                }
                if unit.chart?.mayReadCluster != false {
                    throw Withheld(message, remedy: "it may need objects that the chart renders only in the cluster")
                }
                throw Broken(findings: [.error(.buildFailed, file: names[deployment.file], line: 1, message.summary)])
            }
        }
        guard deployment.variables?.fit(unit.manifests) != false else {
            throw Withheld(reason: "the variables of \(deployment.title) are too large to substitute")
        }
        var unknown: Set<String> = []
        for case (let index, .success(let manifest)) in unit.entries.enumerated() {
            var missing = FluxVariables.Missing()
            unit.entries[index] = .success(deployment.completed(manifest, missing: &missing))
            unknown.formUnion(missing.unknown)
            guard !missing.unset.isEmpty else { continue }
            let variables: String = missing.unset.sorted().map { "${\($0)}" }.joined(separator: ", ")
            let finding: Finding = manifest.finding(
                .unsetVariable, .error,
                "\(deployment.title) does not set \(variables) of \(manifest.identity.title), "
                    + "so Flux 2.9 fails, and earlier versions use empty text",
                suggestion: "set the variable or give it a default; in a script, begin it with $$")
            let verdict = Verdict(origin: manifest.origin, identity: nil, findings: [finding])
            unit.notes.append(SourceMap(unit, names).located(verdict, of: manifest))
        }
        unit.unknownVariables = unknown
        guard !unknown.isEmpty else { return }
        var note = Verdict.notRendered(
            file: names[deployment.file],
            "\(deployment.title) has variables without a known value: \(unknown.sorted().joined(separator: ", "))",
            remedy: "set them under variables in \(RepositorySettings.fileName)")
        note.unit = unit.title(names)
        unit.notes.append(note)
    }

    private func patch(_ unit: inout Unit, with overlay: ValueMap, on stage: Stage) async throws {
        let manifests: [Manifest] = unit.manifests
        var stage: Stage = stage
        let directory: Path = stage.root.appending("post-renderer")
        var content: ValueMap = overlay
        content["resources"] = .list(manifests.indices.map { .string("\($0).json") })
        stage.add(content, at: directory.appending(Kustomization.fileNames[0]))
        for (index, manifest) in manifests.enumerated() {
            stage.add(manifest.bytes, at: directory.appending("\(index).json"))
        }
        try stage.write()
        let output: [UInt8] = try await run(try kustomize() + [directory.description], on: stage)
        let patched: [ManifestReader.Entry] = ManifestReader.read(output, file: names[unit.file]).map { entry in
            entry.map { rendered in
                var manifest: Manifest = rendered
                if let source = manifests.first(where: { $0.identity == rendered.identity }) {
                    manifest.origin = source.origin
                }
                return manifest
            }
        }
        unit.entries = unit.entries.filter { $0.manifest == nil } + patched
    }
}
