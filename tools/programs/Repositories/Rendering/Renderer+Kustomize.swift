import Manifests
import OfflineValidation
import Posix
import Wire

extension Renderer {
    private static let originAnnotation = "config.kubernetes.io/origin"

    func renderKustomization(_ unit: inout Unit, on stage: Stage) async throws {
        let all: [Kustomization] = unit.kustomizations
        for kustomization in all {
            let file: String = names[kustomization.file]
            unit.notes += kustomization.omissions.map {
                .notRendered(file: file, line: $0.line, $0.part, remedy: $0.remedy)
            }
            guard let problem = kustomization.problem else { continue }
            guard !TemplateText.explainsSyntaxError(in: try kustomization.file.read()) else {
                throw Failure(reason: "\(file) is a template")
            }
            unit.notes.append(.syntax(file: file, problem))
            throw Failure(reason: "\(file) is invalid")
        }
        try rejectUTF16(all.flatMap(\.resources))
        let output: [UInt8]
        do { output = try await build(all, on: stage) } catch var failure as Failure {
            for patch in all.flatMap(\.patches) {
                do throws(ToolFile.Problem) { _ = try ToolFile(at: patch) } catch {
                    unit.notes.append(.syntax(file: names[patch], error))
                }
            }
            if failure.reason.contains("unknown flag") || failure.reason.contains("buildMetadata") {
                failure.remedy = "install kustomize 5, or kubectl 1.27 or newer"
            } else if failure.remedy == nil, all[0].isComponent {
                failure.remedy = "include the component in a kustomization"
            }
            throw failure
        }
        unit.entries = ManifestReader.read(output, file: names[all[0].file])
            .filter { $0.manifest.map(OtherTools.owns) != true }.map { $0.map { located($0, in: all[0].directory) } }
    }

    /// kustomize silently drops all documents of such a file but the first.
    private func rejectUTF16(_ resources: [Path]) throws {
        for resource in resources {
            let bytes = try Files.read(resource.description)
            guard bytes.starts(with: [0xff, 0xfe]) || bytes.starts(with: [0xfe, 0xff]),
                try ToolFile(at: resource).documents.count > 1
            else { continue }
            throw Failure(
                reason: "kustomize reads only the first document of \(names[resource]), which is in UTF-16",
                remedy: "save the file as UTF-8")
        }
    }

    private func build(_ all: [Kustomization], on stage: Stage) async throws -> [UInt8] {
        guard var words = find("kustomize").map({ [$0, "build"] }) ?? find("kubectl").map({ [$0, "kustomize"] }) else {
            throw Failure(reason: "neither kustomize nor kubectl is on the PATH", remedy: "install one of them")
        }
        var stage: Stage = stage
        for kustomization in all {
            var content: ValueMap = kustomization.content
            let options: Set<String> = Set(content.texts("buildMetadata") + ["originAnnotations"])
            content["buildMetadata"] = .list(options.sorted().map(Value.string))
            stage.add(content, at: stage.mirror(of: kustomization.file))
            for input in kustomization.inputs { stage.link(stage.mirror(of: input), to: input) }
            let directory: Path = kustomization.directory
            // Plugins may read any file. kustomize downloads into `charts`.
            try stage.linkEntries(of: directory, into: stage.mirror(of: directory), except: ["charts"])
        }
        try stage.write()
        // The links lead out of the stage.
        words += [stage.mirror(of: all[0].directory).description, "--load-restrictor=LoadRestrictionsNone"]
        if permissions.network || all.contains(where: \.usesHelm) { words.append("--enable-helm") }
        if permissions.plugins { words.append("--enable-alpha-plugins") }
        if permissions.plugins, words[1] == "build" { words.append("--enable-exec") }
        return try await run(words, on: stage)
    }

    /// Replaces kustomize's annotation with the name of the file that it refers to.
    private func located(_ rendered: Manifest, in directory: Path) -> Manifest {
        guard let text = rendered.outline?["metadata"]?["annotations"]?[Self.originAnnotation]?.text,
            var object = rendered.content, let origin = (try? ToolFile(Array(text.utf8)))?.maps.first
        else { return rendered }
        var manifest: Manifest = rendered
        object.remove([Self.originAnnotation], from: "metadata", "annotations")
        manifest.bytes = Value.map(object).json
        let source: Path = directory.appending(origin["path"]?.asString ?? origin.text("configuredIn"))
        if origin["repo"] == nil, source.isFile { manifest.origin.file = names[source] }
        return manifest
    }
}
