import Manifests
import Wire

/// A kustomization file, with the files that it refers to and without the parts that are not allowed.
struct Kustomization: Sendable {
    /// A part that needs a permission.
    struct Omission: Sendable {
        let line: Int
        let part: String
        let remedy: String
    }

    let file: Path
    /// Has no omitted parts, and refers to directories by their resolved paths.
    private(set) var content = ValueMap()
    private(set) var omissions: [Omission] = []
    private(set) var problem: ToolFile.Problem?
    /// The directories of bases and components.
    private(set) var children: [Path] = []
    /// All other files and directories that kustomize reads.
    private(set) var inputs: [Path] = []
    private(set) var resources: [Path] = []
    private(set) var patches: [Path] = []
    private let permissions: RenderPermissions

    static let fileNames = ["kustomization.yaml", "kustomization.yml", "Kustomization"]
    private static let resourceFields: Set = ["resources", "bases", "components"]
    private static let pluginFields: Set = ["generators", "transformers", "validators"]
    /// The keys whose values are paths, in a kustomization and in the configuration of a built-in plugin.
    private static let pathKeys: Set = [
        "path", "paths", "files", "env", "envs", "valuesFile", "additionalValuesFiles", "targetFilePath", "crds",
        "configurations", "patchesStrategicMerge",
    ]
    /// The keys of maps that have such keys.
    private static let containerKeys: Set = [
        "patches", "patchesJson6902", "replacements", "configMapGenerator", "secretGenerator", "openapi", "helmCharts",
    ]

    /// Returns nil if the directory has no kustomization. A Flux object may have the same file name.
    init?(in directory: Path, _ permissions: RenderPermissions) {
        guard let file = Self.fileNames.map(directory.appending).first(where: \.isFile) else { return nil }
        self.file = file
        self.permissions = permissions
        let document: (value: Value, outline: Outline)?
        do throws(ToolFile.Problem) { document = try ToolFile(at: file).documents.first } catch {
            problem = error
            return
        }
        guard let document, let map = document.value.asMap else { return }
        guard map["spec"] == nil || ObjectIdentity(map).group == "kustomize.config.k8s.io" else { return nil }
        for entry in map.entries { read(entry.key, entry.value, document.outline[entry.key] ?? document.outline) }
        for chart in content.maps("helmCharts") { inputs.append(chartHome(in: map).appending(chart.text("name"))) }
    }

    var directory: Path { file.parent }
    var isComponent: Bool { content.text("kind") == "Component" }
    var usesHelm: Bool { !content.maps("helmCharts").isEmpty }

    private func chartHome(in map: ValueMap) -> Path {
        directory.appending(map[at: "helmGlobals", "chartHome"]?.asString ?? "charts")
    }

    private mutating func read(_ key: String, _ value: Value, _ outline: Outline) {
        let field: String = Self.canonical(key)
        guard let list = value.asList else { return content[field] = allowed(value, of: field, line: outline.line) }
        content[field] = .list(zip(list, outline.elements).compactMap { allowed($0, of: field, line: $1.line) })
    }

    /// Records what an element refers to. Returns nil if it is omitted.
    private mutating func allowed(_ element: Value, of field: String, line: Int) -> Value? {
        var references: [String] = Self.references(in: element, key: field)
        var remote: String? = element.asMap.flatMap { $0["repo"] ?? $0["chartRepoUrl"] }?.asString
            .flatMap { field.hasPrefix("helmChart") ? "the chart from \($0)" : nil }
        var plugin: String?
        if let text = element.asString, Self.resourceFields.contains(field) || Self.pluginFields.contains(field) {
            let path: Path = directory.appending(text)
            if path.isDirectory, Self.pluginFields.contains(field), !permissions.plugins {
                // What these plugins read is only known once the directory is rendered.
                omissions.append(
                    Omission(line: line, part: "the plugins in \(text)", remedy: "--allow-plugins runs them"))
                return nil
            } else if path.isDirectory {
                children.append(path.resolved)
                return .string(path.resolved.relative(to: directory))
            }
            if !text.contains("\n") { references.append(text) }
            if Self.resourceFields.contains(field) {
                if path.isFile { resources.append(path.resolved) } else if Self.isRepository(text) { remote = text }
            } else {
                let maps: [ValueMap] = (try? path.isFile ? ToolFile(at: path) : ToolFile(Array(text.utf8)))?.maps ?? []
                if maps.isEmpty { plugin = "a plugin whose configuration cannot be read" }
                for map in maps {
                    references += map.entries.flatMap { Self.references(in: $0.value, key: $0.key) }
                    if map.text("apiVersion") != "builtin" { plugin = "the plugin \(map.text("kind"))" }
                    if map["repo"] != nil { remote = "the chart from \(map.text("repo"))" }
                }
            }
        }
        let paths: [Path] = references.filter { !$0.contains("://") }.map(directory.appending)
        if let outside = paths.first(where: { !permissions.permitsReading($0, from: directory) }) {
            let part = "\(outside.relative(to: directory)) is outside the repository"
            omissions.append(Omission(line: line, part: part, remedy: RenderPermissions.outsideRemedy))
            return nil
        }
        // The files of a plugin that does not run, such as encrypted Secrets, are checked as they are.
        inputs += plugin != nil && !permissions.plugins ? Array(paths.prefix(1)) : paths
        if field.hasPrefix("patches") { patches += paths.filter(\.isFile).map(\.resolved) }
        if let plugin, !permissions.plugins {
            omissions.append(Omission(line: line, part: plugin, remedy: "--allow-plugins runs it"))
        } else if let remote = remote ?? references.first(where: { $0.contains("://") }), !permissions.network {
            omissions.append(Omission(line: line, part: remote, remedy: "--allow-network downloads it"))
        } else {
            return element
        }
        return nil
    }

    /// kustomize ignores the case of keys.
    private static func canonical(_ key: String) -> String {
        [resourceFields, pluginFields, pathKeys, containerKeys].joined().first { $0.uppercased() == key.uppercased() }
            ?? key
    }

    private static func references(in value: Value, key: String) -> [String] {
        let key: String = canonical(key)
        return switch value {
        case .list(let list): list.flatMap { references(in: $0, key: key) }
        case .map(let map) where containerKeys.contains(key):
            map.entries.flatMap { references(in: $0.value, key: $0.key) }
        case .string(let text) where key == "files": text.split(separator: "=", maxSplits: 1).suffix(1).map(String.init)
        case .string(let text) where pathKeys.contains(key) || key == "patches": text.contains("\n") ? [] : [text]
        default: []
        }
    }

    /// `git@example.com:team/base`, `github.com/team/base?ref=v1`
    private static func isRepository(_ text: String) -> Bool {
        let host: Substring = text.prefix { $0 != "/" }
        return host.contains("@") || host.contains(":") || host.lowercased() == "github.com" || text.contains("?ref=")
    }
}
