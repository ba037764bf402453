import Glibc
import Manifests
import OfflineValidation
import Wire

extension DeployedSource {
    var applicationSources: [DeployedSource] {
        let several: [ValueMap] = spec.maps("sources")
        return (several.isEmpty ? [spec.map("source")] : several).enumerated().map { index, given in
            var deployed: DeployedSource = self
            deployed.readApplication(given, at: several.isEmpty ? "spec.source" : "spec.sources[\(index)]")
            deployed.addInputs(namedIn: given)
            return deployed
        }
    }

    private mutating func readApplication(_ given: ValueMap, at field: String) {
        leaveOutKeys(
            of: spec, at: "spec",
            otherThan: "source sources destination project syncPolicy ignoreDifferences info revisionHistoryLimit")
        leaveOutKeys(
            of: given, at: field,
            otherThan: "repoURL targetRevision path chart ref name helm kustomize directory plugin")
        deployment.namespace = Self.known(spec.text("destination", "namespace"))
        deployment.recreates = Set(spec.texts("syncPolicy", "syncOptions")).isSuperset(of: [
            "Replace=true", "Force=true",
        ])
        let url: String = given.text("repoURL")
        let revision: String = given["targetRevision"]?.scalarText ?? ""
        if given["plugin"]?.asMap == nil, let name = given["chart"]?.asString, !name.isEmpty {
            readHelm(given.map("helm"), at: "\(field).helm", isRemote: true)
            // With this scheme, Argo CD takes the URL for that of the chart itself.
            let chart: RemoteChart =
                url.hasPrefix("oci://")
                ? RemoteChart(artifact: url, version: revision)
                : RemoteChart(repository: url.contains("://") ? url : "oci://\(url)", name: name, version: revision)
            source = .remoteChart(chart, release)
        } else if given.isEmpty || given["ref"] != nil && given.text("path").isEmpty {
            if findings.isEmpty { source = nil }
        } else if enter(given.text("path"), of: Deployments.source(given), at: "\(field).path") {
            readDirectory(withOverrides(given, at: field), at: field)
        }
    }

    /// Without a choice in the source, Argo CD prefers a kustomization to a chart.
    private mutating func readDirectory(_ given: ValueMap, at field: String) {
        let tool: String? = ["plugin", "helm", "kustomize", "directory"].first { given[$0]?.asMap != nil }
        let isDetected: Bool =
            tool.map { given.map($0).entries.allSatisfy { $0.value.isUnset || $0.value == .bool(false) } } ?? true
        let hasChart: Bool = directory.appending(Chart.fileName).isFile
        if tool == "plugin" {
            deployment.inputs.append(directory)
            leaveOut("it needs a plugin", at: "\(field).plugin")
        } else if isDetected || tool == "kustomize", let top = Kustomization(in: directory, permissions) {
            readKustomize(given.map("kustomize"), of: top, at: "\(field).kustomize")
        } else if isDetected ? hasChart : tool == "helm" {
            guard let chart = localChart(at: "\(field).path") else { return }
            readHelm(given.map("helm"), at: "\(field).helm", isRemote: false)
            source = .chart(chart, release)
        } else if !isDetected, tool == "kustomize" {
            leaveOut("its directory has no kustomization", at: "\(field).kustomize")
        } else {
            readFiles(given.map("directory"), at: "\(field).directory")
        }
    }

    /// Argo CD merges these files into the source. Its image updater writes them.
    private mutating func withOverrides(_ given: ValueMap, at field: String) -> ValueMap {
        var result: ValueMap = given
        for name in [".argocd-source.yaml", ".argocd-source-\(manifest.identity.name).yaml"] {
            let file: Path = directory.appending(name)
            guard permissions.permitsReading(file), file.isFile else { continue }
            deployment.inputs.append(file.resolved)
            do throws(ConfigurationFile.Problem) {
                let patch = MergePatch(try ConfigurationFile(at: file).maps.first ?? ValueMap())
                result = patch.apply(to: .map(result)).asMap ?? result
            } catch { reject(.syntax, "in \(name), \(error)", at: field) }
        }
        return result
    }

    private mutating func readKustomize(_ options: ValueMap, of top: Kustomization, at field: String) {
        let copied = "namePrefix nameSuffix namespace patches components commonAnnotations"
        leaveOutKeys(
            of: options, at: field,
            otherThan: copied + " images replicas commonLabels labelWithoutSelector labelIncludeTemplates "
                + "forceCommonLabels forceCommonAnnotations ignoreMissingComponents")
        var overlay: ValueMap = options.keeping(copied)
        overlay["images"] = .list(options.texts("images").map { Self.image(withEnvironment($0), in: top) })
        let replicas: [Value] = options.maps("replicas").map { given in
            var entry: ValueMap = given
            if let count = Int64(given.text("count")) { entry["count"] = .int(count) }
            return .map(entry)
        }
        overlay["replicas"] = .list(replicas)
        var labels = ValueMap()
        for entry in options.map("commonLabels").entries {
            labels[entry.key] = .string(withEnvironment(entry.value.scalarText ?? ""))
        }
        if options["labelWithoutSelector"] == .bool(true) {
            let inTemplates: Value = options["labelIncludeTemplates"] ?? .bool(false)
            overlay["labels"] = .list([.object(["pairs": .map(labels), "includeTemplates": inTemplates])])
        } else {
            overlay["commonLabels"] = .map(labels)
        }
        build(top, with: overlay, ignoresMissingComponents: options["ignoreMissingComponents"] == .bool(true))
    }

    /// Reads `[OLD=]NAME[:TAG][@DIGEST]`. A `*` keeps that part of the kustomization's entry.
    private static func image(_ text: String, in top: Kustomization) -> Value {
        let sides: [Substring] = text.split(separator: "=", maxSplits: 1)
        var name: Substring = sides.last ?? ""
        var image = ValueMap()
        if let sign = name.firstIndex(of: "@") {
            image["digest"] = .string(String(name[sign...].dropFirst()))
            name = name[..<sign]
        }
        if let colon = name.lastIndex(of: ":"), !name[colon...].contains("/") {
            image["newTag"] = .string(String(name[colon...].dropFirst()))
            name = name[..<colon]
        }
        image["name"] = .string(String(sides.count == 2 ? sides[0] : name))
        if sides.count == 2 { image["newName"] = .string(String(name)) }
        let written: ValueMap = top.image(named: image.text("name"))
        for key in ["newName", "newTag", "digest"] where image.text(key) == "*" { image[key] = written[key] }
        return .map(image)
    }

    private mutating func readFiles(_ options: ValueMap, at field: String) {
        leaveOutKeys(of: options, at: field, otherThan: "recurse include exclude jsonnet")
        func below(_ path: Path) -> [Path] {
            visibleEntries(of: path).flatMap { $0.isFile ? [$0] : options["recurse"] == .bool(true) ? below($0) : [] }
        }
        let all: [Path] = below(directory).filter { file in
            let name: String = file.relative(to: directory)
            return (options.text("include").isEmpty || Self.matches(name, options.text("include")))
                && !Self.matches(name, options.text("exclude"))
        }
        if all.contains(where: { $0.name.hasSuffix(".jsonnet") }) {
            leaveOut("it has Jsonnet files", at: field)
            deployment.inputs += directory.allFiles
        }
        if ["include", "exclude"].contains(where: { options.text($0).count { $0 == "{" } > 1 }) {
            return leaveOut("a pattern has several pairs of braces", at: field)
        }
        files = all.filter { ($0.isYAML || $0.name.hasSuffix(".json")) && !$0.mentions("+argocd:skip-file-rendering") }
        source = .files
    }

    /// `*` also matches slashes, and `{a,b}` has alternatives.
    private static func matches(_ name: String, _ pattern: String) -> Bool {
        var patterns: [String] = [pattern]
        if let open = pattern.firstIndex(of: "{"), let close = pattern[open...].firstIndex(of: "}") {
            patterns = pattern[open..<close].dropFirst().split(separator: ",").map {
                "\(pattern[..<open])\($0)\(pattern[close...].dropFirst())"
            }
        }
        return patterns.contains { unsafe fnmatch($0, name, 0) == 0 }
    }
}
