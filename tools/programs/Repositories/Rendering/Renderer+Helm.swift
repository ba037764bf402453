import Manifests
import OfflineValidation
import Posix
import Wire

extension Renderer {
    /// Limits the local dependencies of a chart, which may form a cycle.
    private static let chartsMax = 200

    func render(_ chart: Chart, _ release: RepositorySettings.Release, into unit: inout Unit, on stage: Stage)
        async throws
    {
        if let (file, cause) = chart.problem {
            guard !TemplateText.explainsSyntaxError(in: try file.read()) else {
                throw Failure(reason: "\(file.name) is a template")
            }
            unit.notes.append(.syntax(file: names[file], cause))
            throw Failure(reason: "\(file.name) is invalid")
        }
        if let outside = release.values.first(where: { !permissions.permitsReading($0, from: chart.directory) }) {
            throw Failure(
                reason: "\(names[outside]) is outside the repository", remedy: RenderPermissions.outsideRemedy)
        }
        guard let helm = find("helm") else { throw Failure(reason: "helm is not on the PATH", remedy: "install Helm") }
        var stage: Stage = stage
        let place: Path = stage.mirror(of: chart.directory)
        let missing: [String] = try add(chart, at: place, to: &stage)
        try stage.write()
        if !missing.isEmpty, permissions.network {
            _ = try await run([helm, "dependency", "update", place.description], on: stage)
        } else if !missing.isEmpty {
            unit.notes.append(
                .notRendered(
                    file: names[chart.file], "dependencies that are not downloaded: \(missing.joined(separator: ", "))",
                    remedy: "run `helm dependency build`, or pass --allow-network"))
        }
        let output: [UInt8]
        do {
            output = try await template([helm, "template", place.description] + flags(for: release), on: stage)
        } catch var failure as Failure {
            failure.remedy =
                missing.isEmpty || permissions.network
                ? "if the chart needs values, name their files under charts in \(RepositorySettings.fileName)"
                : "it may need its dependencies: pass --allow-network"
            throw failure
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

    /// Helm reads `--values` as CSV, so a path with a comma needs quotes.
    private func flags(for release: RepositorySettings.Release) -> [String] {
        let versions: [String] = validation.target.apiVersions + validation.target.versionedKinds + release.apiVersions
        return [
            "--name-template=\(release.name ?? "release")", "--namespace=\(release.namespace ?? validation.namespace)",
            "--kube-version=\(validation.target.version).0", "--api-versions=\(versions.joined(separator: ","))",
            "--include-crds",
        ] + release.values.map { "--values=\"\($0.description.replacing("\"", with: "\"\""))\"" }
    }

    private func template(_ words: [String], on stage: Stage) async throws -> [UInt8] {
        do { return try await run(words, on: stage) } catch let failure as Failure {
            guard !permissions.network, failure.reason.contains("proxyconnect") else { throw failure }
            // The values schema of a subchart refers to a URL.
            return try await run(words + ["--skip-schema-validation"], on: stage)
        }
    }

    private func origin(_ rendered: Manifest.Origin, in chart: Chart) -> Manifest.Origin {
        guard let source = rendered.template.flatMap({ chart.source(of: $0[...]) }) else { return rendered }
        var origin: Manifest.Origin = rendered
        origin.file = names[source]
        origin.template = nil
        return origin
    }

    /// Adds a chart with its local dependencies. Returns the names of those that have to be downloaded.
    private func add(_ top: Chart, at place: Path, to stage: inout Stage) throws -> [String] {
        var missing: Set<String> = []
        var pending: [(Chart, Path)] = [(top, place)]
        for _ in 0..<Self.chartsMax {
            guard let (chart, place) = pending.popLast() else { return missing.sorted() }
            var kept: [Value] = []
            for var dependency in chart.dependencies {
                let name: String = dependency.text("name")
                guard !name.contains("/"), !name.hasPrefix(".") else {
                    throw Failure(reason: "\(name) is no chart name")
                }
                let isVendored: Bool = try chart.vendored(name) != nil
                if let source = chart.localSource(of: dependency) {
                    dependency["repository"] = isVendored ? .string("file://\(source)") : nil
                    if !isVendored { pending.append((Chart(source), place.appending("charts/\(name)"))) }
                } else if !isVendored {
                    missing.insert(name)
                    guard permissions.network else { continue }
                }
                kept.append(.map(dependency))
            }
            var content: ValueMap = chart.content
            content["dependencies"] = .list(kept)
            stage.add(content, at: place.appending(Chart.fileName))
            var omitted: [String] = ["charts", Chart.requirementsName, "requirements.lock", "Chart.lock", ".git"]
            if !permissions.network, try chart.schemaRefersToURL() { omitted.append(Chart.schemaName) }
            try stage.linkEntries(of: chart.directory, into: place, except: omitted)
            try stage.linkEntries(of: chart.directory.appending("charts"), into: place.appending("charts"))
        }
        throw Failure(reason: "the chart depends on itself, or on more than \(Self.chartsMax) local charts")
    }
}
