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

    /// A file or a directory that an entry names.
    struct Reference: Sendable {
        let line: Int
        let text: String
        let path: Path
        let isResource: Bool
        let isPatch: Bool
        /// False if a plugin reads the file, and not kustomize.
        let isLoaded: Bool
    }

    let file: Path
    /// Has no omitted parts, and refers to directories by their resolved paths.
    private(set) var content = ValueMap()
    private(set) var omissions: [Omission] = []
    private(set) var problem: ConfigurationFile.Problem?
    private(set) var references: [Reference] = []
    /// The directories of bases and components.
    private(set) var children: [Path] = []
    /// All other files and directories that kustomize reads.
    private(set) var inputs: [Path] = []
    /// What the omitted parts would read, such as the plugins that do not run.
    private(set) var omittedInputs: [Path] = []
    /// The resources that a controller would not find, because their paths leave the repository.
    private(set) var outsideResources: [(line: Int, text: String)] = []
    /// Whether only Flux creates the file.
    private(set) var isGenerated = false
    /// Whether Flux or Argo CD has added to it.
    private(set) var isEdited = false
    /// Whether a plugin runs, which can read and decrypt anything.
    private(set) var runsPlugin = false
    private let permissions: Permissions

    private struct Needs {
        var paths: [String]
        var download: String?
        var plugin: String?
    }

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
    init?(in directory: Path, _ permissions: Permissions) {
        guard let file = Self.fileNames.map(directory.appending).first(where: \.isFile),
            permissions.permitsReading(file)
        else { return nil }
        self.file = file
        self.permissions = permissions
        let document: (value: Value, outline: Outline)?
        do throws(ConfigurationFile.Problem) { document = try ConfigurationFile(at: file).documents.first } catch {
            problem = error
            return
        }
        guard let document, let map = document.value.asMap else { return }
        guard map["spec"] == nil || ObjectIdentity(map).group == "kustomize.config.k8s.io" else { return nil }
        for entry in map.entries { read(entry.key, entry.value, document.outline[entry.key] ?? document.outline) }
        for chart in content.maps("helmCharts") {
            let name: String = chart.text("name")
            inputs.append(chartHome(in: map).appending(name))
            guard chart["repo"] != nil, let version = chart["version"]?.scalarText else { continue }
            inputs.append(chartHome(in: map).appending("\(name)-\(version)/\(name)"))
        }
    }

    init(generatedIn directory: Path, _ permissions: Permissions) {
        file = directory.appending(Self.fileNames[0])
        self.permissions = permissions
        isGenerated = true
        content["resources"] = .list([])
    }

    /// Returns the kustomization with further fields, as Flux and Argo CD edit it before the build.
    func edited(with overlay: ValueMap) -> Kustomization {
        var result: Kustomization = self
        for entry in overlay.entries where !entry.value.isUnset {
            result.isEdited = true
            switch entry.value {
            case .list(let list):
                // An image or a number of replicas replaces the entry of its name.
                var items: [Value] = content[entry.key]?.asList ?? []
                for item in list.compactMap({ result.allowed($0, of: entry.key, line: 1) }) {
                    if let name = item.asMap?["name"],
                        let index = items.firstIndex(where: { $0.asMap?["name"] == name })
                    {
                        items[index] = item
                    } else if item.asString == nil || !items.contains(item) {
                        items.append(item)
                    }
                }
                result.content[entry.key] = .list(items)
            case .map(let map): for member in map.entries { result.content[at: entry.key, member.key] = member.value }
            default: result.content[entry.key] = entry.value
            }
        }
        return result
    }

    /// Returns an entry of `images`, or an empty one.
    func image(named name: String) -> ValueMap {
        content.maps("images").first { $0.text("name") == name } ?? ValueMap()
    }

    /// Returns this kustomization, followed by those that it includes.
    func closure(_ kustomization: (Path) -> Kustomization?) -> [Kustomization] {
        var all: [Kustomization] = [self]
        var pending: [Path] = children
        var seen: Set<Path> = [directory]
        while let path = pending.popLast() {
            guard seen.insert(path).inserted, let next = kustomization(path) else { continue }
            all.append(next)
            pending += next.children
        }
        return all
    }

    var directory: Path { file.parent }
    /// kustomize rejects a file that says nothing.
    var isEmpty: Bool {
        omissions.isEmpty
            && content.entries.allSatisfy { $0.value == .null || ["apiVersion", "kind"].contains($0.key) }
    }
    var isComponent: Bool { content.text("kind") == "Component" }
    var resources: [Path] { references.filter { $0.isResource && $0.path.isFile }.map(\.path) }
    var patches: [Path] { references.filter { $0.isPatch && $0.path.isFile }.map(\.path) }

    private func chartHome(in map: ValueMap) -> Path {
        directory.appending(map[at: "helmGlobals", "chartHome"]?.asString ?? "charts")
    }

    private mutating func read(_ key: String, _ value: Value, _ outline: Outline) {
        let field: String = Self.canonical(key)
        guard let list = value.asList else { return content[field] = allowed(value, of: field, line: outline.line) }
        content[field] = .list(zip(list, outline.elements).compactMap { allowed($0, of: field, line: $1.line) })
    }

    /// Records what an element refers to. Returns nil if it is omitted, so that the rest can be checked.
    private mutating func allowed(_ element: Value, of field: String, line: Int) -> Value? {
        let isResource: Bool = Self.resourceFields.contains(field)
        let needs: Needs = needs(of: element, in: field)
        let texts: [String] = needs.paths.filter { !$0.contains("://") }
        let paths: [Path] = texts.map(directory.appending)
        if isResource, let path = paths.first, permissions.root(of: path) == nil,
            permissions.repositories.contains(where: { $0.contains(file) })
        {
            outsideResources.append((line, texts[0]))
            return nil
        }
        if let omission = zip(texts, paths).lazy.compactMap({ [self] in unreadable($0, at: $1, line: line) }).first {
            omittedInputs += paths.filter(permissions.permitsReading)
            omissions.append(omission)
            return nil
        }
        if let plugin = needs.plugin, !permissions.plugins {
            // The files of a plugin that does not run, such as encrypted Secrets, are checked as they are.
            inputs += paths.prefix(1).filter(\.isFile)
            omittedInputs += paths.prefix(1).filter(\.isDirectory) + paths.dropFirst()
            omissions.append(Omission(line: line, part: plugin, remedy: "--allow-plugins runs it"))
            return nil
        }
        if needs.plugin != nil { runsPlugin = true }
        let isBase: Bool = (isResource || Self.pluginFields.contains(field)) && paths.first?.isDirectory == true
        if isBase { children.append(paths[0].resolved) } else { inputs += paths }
        references += zip(texts, paths).map { text, path in
            Reference(
                line: line, text: text, path: path.resolved, isResource: isResource,
                isPatch: field.hasPrefix("patches"), isLoaded: needs.plugin == nil || text == element.asString
            )
        }
        if let remote = needs.download ?? needs.paths.first(where: { $0.contains("://") }),
            !permissions.network
        {
            omissions.append(Omission(line: line, part: remote, remedy: Permissions.downloadRemedy))
            return nil
        }
        // kustomize rejects an absolute base, so that stays as it is.
        return isBase && !texts[0].hasPrefix("/") ? .string(paths[0].resolved.relative(to: directory)) : element
    }

    private func needs(of element: Value, in field: String) -> Needs {
        var needs = Needs(paths: Self.references(in: element, key: field))
        if field.hasPrefix("helmChart"), let url = element.asMap.flatMap({ $0["repo"] ?? $0["chartRepoUrl"] })?.asString
        {
            needs.download = "the chart from \(url)"
        }
        guard let text = element.asString, Self.resourceFields.contains(field) || Self.pluginFields.contains(field)
        else { return needs }
        let path: Path = directory.appending(text)
        let isInline: Bool = text.contains("\n") || text.hasPrefix("{") && Self.pluginFields.contains(field)
        if !isInline, !path.exists, Self.isRepository(text) { return Needs(paths: [], download: text) }
        if !isInline { needs.paths.append(text) }
        guard Self.pluginFields.contains(field), isInline || path.exists && permissions.permitsReading(path) else {
            return needs
        }
        var seen: Set<Path> = []
        let maps: [ValueMap]? =
            isInline ? (try? ConfigurationFile(whole: Array(text.utf8)))?.maps : configurations(at: path, &seen)
        if maps == nil, path.isDirectory { needs.plugin = "the plugins in \(text)" }
        for map in maps ?? [] {
            needs.paths += map.entries.flatMap { Self.references(in: $0.value, key: $0.key) }
            if map.text("apiVersion") != "builtin" { needs.plugin = "the plugin \(map.text("kind"))" }
            if map["repo"] != nil { needs.download = "the chart from \(map.text("repo"))" }
        }
        return needs
    }

    /// Returns the plugins of a file, or of a directory whose kustomization only lists them. Nil if they are not known.
    private func configurations(at path: Path, _ seen: inout Set<Path>) -> [ValueMap]? {
        let file = path.isDirectory ? Self.fileNames.map(path.appending).first(where: \.isFile) : path
        guard let file, permissions.permitsReading(file), seen.insert(file.resolved).inserted,
            let maps = try? ConfigurationFile(at: file).maps
        else { return nil }
        guard path.isDirectory else { return maps }
        guard let list = maps.first, list.keys(otherThan: "apiVersion kind metadata resources bases").isEmpty else {
            return nil
        }
        let parts = (list.texts("resources") + list.texts("bases")).map {
            configurations(at: path.appending($0), &seen)
        }
        return parts.contains(nil) ? nil : parts.flatMap { $0 ?? [] }
    }

    /// Says why a path is withheld.
    private func unreadable(_ text: String, at path: Path, line: Int) -> Omission? {
        if !permissions.permitsReading(path) || Self.fileNames.map(path.appending).contains(where: isOutsideLink) {
            return Omission(line: line, part: "\(text) is outside the repository", remedy: Permissions.outsideRemedy)
        }
        if path.isEncrypted {
            return Omission(line: line, part: "\(text) is encrypted", remedy: "run `git-crypt unlock`")
        }
        if path.isInEmptySubmodule {
            return Omission(line: line, part: "\(text) is in a submodule", remedy: "run `git submodule update --init`")
        }
        guard !path.exists, !text.hasPrefix("{\""), Placeholder.isIn(text) else { return nil }
        return Omission(line: line, part: "\(text) has a placeholder", remedy: "replace it before this command runs")
    }

    private func isOutsideLink(_ path: Path) -> Bool { path.isLink && !permissions.permitsReading(path) }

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
            || text.contains(".git/") && host.contains(".") && !host.hasPrefix(".")
    }
}
