import Manifests
import OfflineValidation
import Posix
import Wire

extension Renderer {
    private static let originAnnotation = "config.kubernetes.io/origin"

    func renderKustomization(_ unit: inout Unit, on stage: Stage) async throws {
        let all: [Kustomization] = unit.kustomizations
        let isIncomplete: Bool = unit.notes.contains(where: \.isSkipped)
        for kustomization in all {
            let file: String = names[kustomization.isGenerated ? unit.file : kustomization.file]
            unit.notes += kustomization.omissions.map {
                .notRendered(file: file, line: $0.line, $0.part, remedy: $0.remedy)
            }
            let outside: [Verdict] = kustomization.outsideResources.map {
                .error(
                    .missingPath, file: file, line: $0.line, "\($0.text) is outside the repository",
                    Permissions.outsideRemedy)
            }
            guard outside.isEmpty else { throw Broken(findings: outside) }
            guard let problem = kustomization.problem else { continue }
            guard !TemplateText.explainsSyntaxError(in: try kustomization.file.read()) else {
                throw Withheld(reason: "\(file) is a template")
            }
            throw Broken(findings: [.syntax(file: file, problem)])
        }
        try rejectMissingPaths(in: all) { $0.isResource }
        try rejectUTF16(all.flatMap(\.resources))
        let output: [UInt8]
        do { output = try await build(all, on: stage) } catch let message as ToolMessage {
            try rejectMissingPaths(in: all) { message.has($0.path.name) }
            if isIncomplete, all[0].isGenerated || all[0].isEdited && message.cause == .missingPart {
                throw Withheld(message, remedy: "it may need the parts that are left out")
            }
            throw failure(message, of: all)
        }
        // Under the name of the kustomization, an incomplete object would pass for one.
        let entries: [ManifestReader.Entry] = ManifestReader.read(output, file: "")
        let hasProblems: Bool = entries.contains { $0.manifest == nil }
        let documents: [Outline] = hasProblems ? try ConfigurationFile(output).documents.map(\.outline) : []
        unit.entries = entries.filter { $0.manifest.map(OtherTools.owns(_:)) != true }.map { entry in
            entry.map { located($0, in: all[0]) }.mapError { located($0, among: documents, in: all[0]) }
        }
    }

    /// kustomize names only the first such path, and no line.
    private func rejectMissingPaths(in all: [Kustomization], where isNeeded: (Kustomization.Reference) -> Bool) throws {
        let findings: [Verdict] = all.flatMap { kustomization in
            kustomization.references.filter { isNeeded($0) && !$0.path.exists }.map {
                Verdict.error(.missingPath, file: names[kustomization.file], line: $0.line, "\($0.text) does not exist")
            }
        }
        guard findings.isEmpty else { throw Broken(findings: findings) }
    }

    /// Decides whether something that was withheld can explain kustomize's message.
    func failure(_ message: ToolMessage, of all: [Kustomization]) -> any Error {
        if let withheld = withheld(message) { return withheld }
        if message.cause == .missingPart, all[0].isComponent {
            // Nothing applies a component alone, so it is no error that it is not checked.
            let finding = Finding(
                rule: .unlistedFile, severity: .warning, line: 1,
                message: "the component does not build alone, and no kustomization here includes it")
            var verdict = Verdict(file: names[all[0].file], finding)
            verdict.isUnused = true
            return Broken(findings: [verdict])
        }
        if message.cause == .missingPart, all.contains(where: { !$0.omissions.isEmpty }) {
            return Withheld(message, remedy: "it may need the parts that are left out")
        }
        var findings: [Verdict] = []
        for patch in all.flatMap(\.patches) {
            do throws(ConfigurationFile.Problem) { _ = try ConfigurationFile(at: patch) } catch {
                findings.append(.syntax(file: names[patch], error))
            }
        }
        guard findings.isEmpty else { return Broken(findings: findings) }
        let (file, line) = place(of: message, in: all)
        return Broken(findings: [.error(.buildFailed, file: names[file], line: line, message.summary)])
    }

    /// Returns the entry for the patch or the file that a message is about, or else the innermost kustomization.
    private func place(of message: ToolMessage, in all: [Kustomization]) -> (Path, Int) {
        let entries: [(file: Path, reference: Kustomization.Reference)] = all.flatMap { kustomization in
            kustomization.references.map { (kustomization.file, $0) }
        }
        for (file, reference) in entries where reference.isPatch && message.cause == .missingPart {
            let objects: [ObjectIdentity] = ((try? ConfigurationFile(at: reference.path))?.maps ?? []).map {
                ObjectIdentity($0)
            }
            if objects.contains(where: { message.has("\($0.kind).") && message.has("/\($0.name).") }) {
                return (file, reference.line)
            }
        }
        let words: [String] = message.words
        let inner: Kustomization? = words.lazy.filter { $0.contains("/") || message.has("path '\($0)'") }
            .compactMap { word in all.first { $0.directory == Path(resolving: word) } }.first
        let file: Path = (inner ?? all[0]).file
        let named: Kustomization.Reference? = words.lazy.compactMap { word in
            entries.first { $0.file == file && $0.reference.text == word }?.reference
        }.first
        return (file, named?.line ?? 1)
    }

    /// kustomize silently drops all documents of such a file but the first.
    private func rejectUTF16(_ resources: [Path]) throws {
        for resource in resources {
            let bytes = try Files.read(resource.description)
            guard bytes.starts(with: [0xff, 0xfe]) || bytes.starts(with: [0xfe, 0xff]),
                try ConfigurationFile(at: resource).documents.count > 1
            else { continue }
            throw Withheld(
                reason: "kustomize reads only the first document of \(names[resource]), which is in UTF-16",
                remedy: "save the file as UTF-8")
        }
    }

    /// Returns the command that builds a kustomization.
    func kustomize() throws -> [String] {
        guard let words = find("kustomize").map({ [$0, "build"] }) ?? find("kubectl").map({ [$0, "kustomize"] }) else {
            throw Unusable(reason: "neither kustomize nor kubectl is on the PATH", remedy: "install one of them")
        }
        return words
    }

    private func build(_ all: [Kustomization], on stage: Stage) async throws -> [UInt8] {
        var words: [String] = try kustomize()
        var stage: Stage = stage
        for kustomization in all {
            var content: ValueMap = kustomization.content
            let options: Set<String> = Set(content.texts("buildMetadata") + ["originAnnotations"])
            if !kustomization.isEmpty { content["buildMetadata"] = .list(options.sorted().map(Value.string)) }
            stage.add(content, at: stage.mirror(of: kustomization.file))
            for input in kustomization.inputs { stage.link(stage.mirror(of: input), to: input) }
            let directory: Path = kustomization.directory
            // Plugins may read any file. kustomize downloads into `charts`.
            try stage.linkEntries(of: directory, into: stage.mirror(of: directory), except: ["charts"])
        }
        // A link cannot stand for a chart if the stage has another file inside of that chart.
        let inputs: [Path] = all.flatMap { $0.inputs + [$0.file] }
        let directories: [Path] = inputs.filter { $0.isDirectory && permissions.permitsReading($0) }
        for parent in Set(inputs.flatMap { Array($0.parent.lineage) })
        where directories.contains(where: { $0.contains(parent) }) {
            try stage.linkEntries(of: parent, into: stage.mirror(of: parent))
        }
        try stage.write()
        // The links lead out of the stage. The sandbox limits what is read.
        words += [stage.mirror(of: all[0].directory).description, "--load-restrictor=LoadRestrictionsNone"]
        words.append("--enable-helm")
        if permissions.plugins { words.append("--enable-alpha-plugins") }
        if permissions.plugins, words[1] == "build" { words.append("--enable-exec") }
        return try await run(words, on: stage)
    }

    /// Replaces kustomize's annotation with the name of the file that it refers to.
    private func located(_ rendered: Manifest, in top: Kustomization) -> Manifest {
        var manifest: Manifest = rendered
        manifest.origin.file = names[source(of: rendered.outline, in: top) ?? top.file]
        guard var object = rendered.content else { return manifest }
        object.remove([Self.originAnnotation], from: "metadata", "annotations")
        manifest.bytes = Value.map(object).json
        return manifest
    }

    /// Returns the problem as its source file has it, or else at the top of that file.
    private func located(_ rendered: ManifestProblem, among documents: [Outline], in top: Kustomization)
        -> ManifestProblem
    {
        let document: Outline? = documents.last { $0.line <= rendered.origin.line ?? 1 }
        var problem: ManifestProblem = rendered
        problem.origin = Manifest.Origin(file: names[top.file], line: 1)
        guard let source = source(of: document, in: top), let bytes = try? source.read() else { return problem }
        for case .failure(let original) in ManifestReader.read(bytes, file: names[source]) where source != top.file {
            return original
        }
        problem.origin.file = names[source]
        return problem
    }

    private func source(of document: Outline?, in top: Kustomization) -> Path? {
        guard let text = document?["metadata"]?["annotations"]?[Self.originAnnotation]?.text,
            let origin = (try? ConfigurationFile(whole: Array(text.utf8)))?.maps.first
        else { return nil }
        let source: Path = top.directory.appending(origin["path"]?.asString ?? origin.text("configuredIn"))
        return origin["repo"] == nil && source.isFile && permissions.permitsReading(source) ? source : nil
    }
}
