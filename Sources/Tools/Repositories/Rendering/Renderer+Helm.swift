import Manifests
import OfflineValidation
import Posix
import Wire

extension Renderer {
    /// Limits the local dependencies of a chart, which may form a cycle.
    private static let chartsMax = 200

    func render(_ chart: Chart, _ release: Release, into unit: inout Unit, on stage: Stage)
        async throws
    {
        if let (file, cause) = chart.problem {
            guard !TemplateText.explainsSyntaxError(in: try file.read()) else {
                throw Withheld(reason: "\(file.name) is a template")
            }
            throw Broken(findings: [.syntax(file: names[file], cause)])
        }
        try requireReadable(release.files + [chart.valuesFile].filter(\.isEncrypted))
        var stage: Stage = stage
        let place: Path = stage.mirror(of: chart.directory)
        let missing: [String] = try await add(chart, at: place, withDefaults: !release.replacesDefaults, to: &stage)
        let isIncomplete: Bool = !missing.isEmpty
        if isIncomplete {
            unit.missingDefaults = chart.dependencies.filter { missing.contains($0.text("name")) }.map {
                $0["alias"]?.asString ?? $0.text("name")
            }
            unit.notes.append(
                .notRendered(
                    file: names[chart.file], "dependencies that are not downloaded: \(missing.joined(separator: ", "))",
                    remedy: "run `helm dependency build`, or pass --allow-network"))
        }
        let output: [UInt8]
        do {
            output = try await template(place, release, on: stage)
        } catch let message as ToolMessage {
            throw failure(message, of: chart, release, lacksDependencies: isIncomplete)
        }
        unit.entries = ManifestReader.read(output, file: names[chart.file]).map { entry in
            entry.map { manifest in
                var manifest: Manifest = manifest
                manifest.origin = origin(manifest.origin, in: chart)
                return manifest
            }.mapError { problem in
                var problem: ManifestProblem = problem
                problem.origin = origin(problem.origin, in: chart)
                return problem
            }
        }
    }

    func helm() throws -> String {
        guard let helm = find("helm") else { throw Unusable(reason: "helm is not on the PATH", remedy: "install Helm") }
        return helm
    }

    func requireReadable(_ files: [Path]) throws {
        if let outside = files.first(where: { !permissions.permitsReading($0) }) {
            throw Withheld(reason: "\(names[outside]) is outside the repository", remedy: Permissions.outsideRemedy)
        }
        if let locked = files.first(where: \.isEncrypted) {
            throw Withheld(reason: "\(names[locked]) is encrypted", remedy: "run `git-crypt unlock`")
        }
    }

    /// Decides whether something that was withheld can explain Helm's message.
    func failure(
        _ message: ToolMessage, of chart: Chart, _ release: Release, lacksDependencies: Bool
    )
        -> any Error
    {
        if let withheld = withheld(message) { return withheld }
        if lacksDependencies, message.cause != .broken, message.topValue.map(chart.mayGetFromDependency) ?? true {
            return Withheld(message, remedy: "it may need its dependencies")
        }
        let (file, line) = place(of: message, in: chart, release)
        let remedy = "if the chart needs values, name their files under charts in \(RepositorySettings.fileName)"
        if release.mayLackValues || release.hasVariables, !message.isAboutSource {
            let remedy: String = release.isFallback ? remedy : "some of its values are only known in the cluster"
            return Withheld(message, remedy: remedy)
        }
        var suggestion: String?
        switch message.cause {
        case .requiredValue where release.isBare:
            return Withheld(message, remedy: remedy, needsValues: true)
        case .requiredValue where file.mentions(".Capabilities.APIVersions", "lookup "):
            let remedy = "if the chart needs APIs, name them under charts in \(RepositorySettings.fileName)"
            return Withheld(message, remedy: remedy)
        case .unsetValue where release.isOverridden: return Withheld(message, remedy: remedy, needsValues: true)
        case .unsetValue where release.isBare: suggestion = remedy
        default: break
        }
        return Broken(findings: [.error(.buildFailed, file: names[file], line: line, message.summary, suggestion)])
    }

    private func place(of message: ToolMessage, in chart: Chart, _ release: Release) -> (Path, Int) {
        for (name, line) in message.templates {
            guard let file = charts.file(of: name[...], in: chart), let lines = try? file.read().textLines else {
                continue
            }
            // Helm counts the lines of the output for invalid YAML, and names the line after the last for a missing end.
            return (file, max(1, min(line, lines.count - (lines.last == "" ? 1 : 0))))
        }
        let values: [Path] = (release.values.reversed() + [chart.valuesFile]).filter(\.isFile)
        let named: Path? = values.first { file in message.words.contains { Path(resolving: $0) == file } }
        if let named { return (named, message.yamlLine ?? 1) }
        if message.isAboutSchema, chart.schemaFile.isFile { return (chart.schemaFile, 1) }
        if message.has("load values.yaml") { return (chart.valuesFile, message.yamlLine ?? 1) }
        return (message.has("specifications of the schema") ? values.first ?? chart.file : chart.file, 1)
    }

    private func flags(for release: Release) -> [String] {
        let versions: [String] = validation.target.apiVersions + validation.target.versionedKinds + release.apiVersions
        let version: String = release.kubernetesVersion ?? "\(validation.target.version).0"
        return [
            "--name-template=\(release.name ?? "release")", "--namespace=\(release.namespace ?? validation.namespace)",
            "--kube-version=\(version)", "--api-versions=\(versions.joined(separator: ","))",
        ] + (release.skipsDefinitions ? [] : ["--include-crds"])
            + (release.skipsSchema ? ["--skip-schema-validation"] : []) + (release.skipsTests ? ["--skip-tests"] : [])
    }

    private func valueFlags(for release: Release, on stage: inout Stage) -> [String] {
        var files: [Path] = release.values
        for (index, bytes) in release.inlineValues.enumerated() {
            let file: Path = stage.root.appending("inline-values-\(index).yaml")
            stage.add(Array(substituted(String(decoding: bytes, as: UTF8.self)).utf8), at: file)
            files.append(file)
        }
        // Helm splits `--values` and `--set` at commas. Like Argo CD, this leaves a list such as `{a,b}` as it is.
        func escaped(_ text: String) -> String {
            text.hasPrefix("{") && text.hasSuffix("}")
                ? text : text.replacing("\\,", with: ",").replacing(",", with: "\\,")
        }
        return files.map { "--values=\"\($0.description.replacing("\"", with: "\"\""))\"" }
            + release.parameters.map { parameter in
                switch parameter {
                case .typed(let name, let text): "--set=\(name)=\(escaped(substituted(text)))"
                case .string(let name, let text): "--set-string=\(name)=\(escaped(substituted(text)))"
                case .literal(let name, let text): "--set-literal=\(name)=\(text)"
                case .file(let name, let file): "--set-file=\(name)=\(escaped(file.description))"
                }
            }
    }

    private func substituted(_ text: String) -> String {
        variables.sorted { $0.key < $1.key }.reduce(text) { $0.replacing("${\($1.key)}", with: $1.value) }
    }

    /// Writes the stage, and returns the output for the chart at `place`.
    func template(_ place: Path, _ release: Release, on stage: Stage) async throws -> [UInt8] {
        var stage: Stage = stage
        let words: [String] =
            [try helm(), "template", place.description] + flags(for: release) + valueFlags(for: release, on: &stage)
        try stage.write()
        do { return try await run(words, on: stage) } catch let message as ToolMessage {
            guard !permissions.network, message.cause == .download else { throw message }
            // The values schema of a subchart refers to a URL.
            return try await run(words + ["--skip-schema-validation"], on: stage)
        }
    }

    private func origin(_ rendered: Manifest.Origin, in chart: Chart) -> Manifest.Origin {
        guard let source = rendered.template.flatMap({ charts.file(of: $0[...], in: chart) }) else { return rendered }
        var origin: Manifest.Origin = rendered
        origin.file = names[source]
        origin.template = nil
        return origin
    }

    /// Adds a chart with its dependencies. Returns the names of those that are not downloaded.
    private func add(_ top: Chart, at topPlace: Path, withDefaults: Bool, to stage: inout Stage) async throws
        -> [String]
    {
        var missing: Set<String> = []
        var pending: [(Chart, Path)] = [(top, topPlace)]
        for _ in 0..<Self.chartsMax {
            guard let (chart, place) = pending.popLast() else { return missing.sorted() }
            var kept: [Value] = []
            for var dependency in chart.dependencies {
                let name: String = dependency.text("name")
                guard !name.contains("/"), !name.hasPrefix(".") else {
                    let message = "\(name) is not a chart name"
                    throw Broken(findings: [.error(.buildFailed, file: names[chart.file], line: 1, message)])
                }
                let isVendored: Bool = charts.isVendored(dependency, in: chart)
                if let source = charts.source(of: dependency, in: chart) {
                    if !isVendored { try await checkVersion(of: source, as: dependency, in: chart, on: stage) }
                    dependency["repository"] = isVendored ? .string("file://\(source.directory)") : nil
                    if !isVendored { pending.append((source, place.appending("charts/\(name)"))) }
                } else if !isVendored, try await !addArchive(of: dependency, in: chart, at: place, to: &stage) {
                    missing.insert(name)
                    continue
                }
                kept.append(.map(dependency))
            }
            var content: ValueMap = chart.content
            content["dependencies"] = .list(kept)
            stage.add(content, at: place.appending(Chart.fileName))
            var omitted: [String] = ["charts", Chart.requirementsName, ".git"] + Chart.lockNames
            if place == topPlace, !withDefaults { omitted.append(chart.valuesFile.name) }
            if !permissions.network, permissions.permitsReading(chart.schemaFile),
                try chart.schemaRefersToURL()
            {
                omitted.append(chart.schemaFile.name)
            }
            try stage.linkEntries(of: chart.directory, into: place, except: omitted)
            let archives: [(name: String, isCurrent: Bool)] = chart.dependencies.flatMap {
                charts.archives(of: $0, in: chart)
            }
            let stale = Set(archives.map(\.name)).subtracting(archives.filter(\.isCurrent).map(\.name))
            try stage.linkEntries(
                of: chart.directory.appending("charts"), into: place.appending("charts"), except: Array(stale))
        }
        let message = "the chart depends on itself, or on more than \(Self.chartsMax) local charts"
        throw Broken(findings: [.error(.buildFailed, file: names[top.file], line: 1, message)])
    }

    /// Rejects a `file://` dependency as `helm dependency build` does. Helm itself compares the versions.
    private func checkVersion(of source: Chart, as dependency: ValueMap, in chart: Chart, on stage: Stage) async throws
    {
        let version: String = source.content["version"]?.scalarText ?? ""
        let entries: [ValueMap] = [dependency] + (chart.locked ?? []).filter { chart.path(of: $0) == source.directory }
        let ranges: [String] = entries.compactMap { $0["version"]?.scalarText }.filter { $0 != version }
        guard !ranges.isEmpty else { return }
        let place: Path = stage.root.appending("version-check")
        let values: Value = .object(["version": .string(version), "ranges": .list(ranges.map(Value.string))])
        let check =
            #"{{ range .Values.ranges }}{{ if not (semverCompare . $.Values.version) }}{{ fail "" }}{{ end }}{{ end }}"#
        var probe = Stage(root: stage.root)
        probe.add(Array("{apiVersion: v2, name: check, version: 1.0.0}".utf8), at: place.appending(Chart.fileName))
        probe.add(values.json, at: place.appending("values.yaml"))
        probe.add(Array(check.utf8), at: place.appending("templates/check.yaml"))
        try probe.write()
        do { _ = try await run([try helm(), "template", place.description], on: probe) } catch is ToolMessage {
            let line: Int = chart.line(of: dependency.text("name"))
            let message =
                "\(names[source.file]) has the version \(version), and not \(ranges.joined(separator: " and "))"
            let remedy = "correct the dependency's version, and run `helm dependency update`"
            throw Broken(findings: [.error(.buildFailed, file: names[chart.file], line: line, message, remedy)])
        }
    }

    /// Adds a dependency that is not in the repository. Returns false if it is not downloaded.
    private func addArchive(of dependency: ValueMap, in chart: Chart, at place: Path, to stage: inout Stage)
        async throws -> Bool
    {
        let name: String = dependency.text("name")
        let file: String = names[chart.file]
        if let path = chart.path(of: dependency) {
            guard permissions.permitsReading(path), !path.isInEmptySubmodule else { return false }
            let message = "the dependency \(name) is not in \(names[path])"
            throw Broken(findings: [.error(.missingPath, file: file, line: chart.line(of: name), message)])
        }
        guard !dependency.text("repository").isEmpty else { return false }
        guard let version = chart.version(of: dependency) else {
            // Only a download needs the lock, and `helm dependency build` rejects it too.
            guard permissions.network else { return false }
            let message = "the lock file has no matching version of \(name)"
            let remedy = "run `helm dependency update`"
            throw Broken(findings: [.error(.buildFailed, file: file, line: chart.line(of: name), message, remedy)])
        }
        let remote = RemoteChart(repository: dependency.text("repository"), name: name, version: version)
        guard let bytes = try await archive(of: remote, namedIn: file, on: stage) else { return false }
        stage.add(bytes, at: place.appending("charts/\(name)-\(version.filter { $0 != "/" }).tgz"))
        return true
    }
}
