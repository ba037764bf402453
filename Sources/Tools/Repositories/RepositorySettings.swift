import Manifests
import OfflineValidation
import Posix
import Wire

/// The content of `.martlet.yaml`.
package struct RepositorySettings: Sendable {
    package private(set) var kubernetesVersion: String?
    /// As for the flag: `A=true`.
    package private(set) var featureGates: [String] = []
    package private(set) var schemas: [String] = []
    package var failsOnUnchecked = true
    private(set) var file: Path?
    /// The directory of the file.
    private(set) var root: Path?
    private(set) var variables: [String: String] = [:]
    private(set) var charts: [ChartSetting] = []
    private(set) var exclusions: [Exclusion] = []

    package static let fileName = ".martlet.yaml"

    package init() {}

    /// Returns the nearest settings file at or above the paths, up to the root of their git repository.
    package static func file(for paths: [String]) throws(RepositoryError) -> String? {
        let current = Path(resolving: ".")
        let places: [Path] = paths.map { Path(resolving: $0) }.filter { $0.isFile || $0.isDirectory }
        var directory: Path = places.reduce(places.first ?? current) { $0.commonAncestor(with: $1) }
        while !directory.appending(fileName).isFile {
            guard !directory.components.isEmpty, !directory.appending(".git").exists else { return nil }
            directory = directory.parent
        }
        let file: Path = directory.appending(fileName)
        var permissions = Permissions()
        permissions.permitReading(around: [directory])
        guard permissions.permitsReading(file) else {
            throw RepositoryError(.settings, "\(file) leads out of the repository: name its target with --config")
        }
        return file.relative(to: current)
    }

    package init(file: String) throws(RepositoryError) {
        let bytes: [UInt8]
        do throws(FileError) { bytes = try Files.read(file) } catch { throw RepositoryError(.unreadable, "\(error)") }
        try self.init(bytes, file: file)
    }

    package init(_ bytes: [UInt8], file: String) throws(RepositoryError) {
        let root: Path = Path(resolving: ".").appending(file).parent.resolved
        do throws(ConfigurationFile.Problem) {
            let content = try ConfigurationFile(whole: bytes)
            let nodes: [Node] = content.documents.map { Node(value: $0, outline: $1) }
            guard let node = nodes.first else { return }
            guard nodes.count == 1 else { throw nodes[1].problem("write the settings as one document") }
            if let key = content.repeatedKeys.first { throw key }
            self.file = Path(resolving: file)
            try read(node, root: root)
        } catch { throw RepositoryError(.settings, "\(file):\(error.line): \(error.message)") }
    }

    private mutating func read(_ node: Node, root: Path) throws(ConfigurationFile.Problem) {
        self.root = root
        try node.allow(
            "kubernetesVersion", "featureGates", "schemas", "failOnUnchecked", "variables", "charts", "exclude")
        kubernetesVersion = try node["kubernetesVersion"]?.text()
        for (name, value) in try node["featureGates"]?.members() ?? [] {
            let text: String = try value.text()
            featureGates.append("\(name)=\(value.value.scalarText ?? text)")
        }
        for source in node["schemas"]?.elements ?? [] {
            let text: String = try source.text()
            schemas.append(text.contains("://") ? text : try source.path(in: root).relative(to: Path(resolving: ".")))
        }
        failsOnUnchecked = try node["failOnUnchecked"]?.bool() ?? true
        for (name, value) in try node["variables"]?.members() ?? [] { variables[name] = try value.text() }
        for chart in node["charts"]?.elements ?? [] { charts.append(try Self.chart(chart, root: root)) }
        for entry in node["exclude"]?.elements ?? [] { exclusions.append(try Self.exclusion(entry, root: root)) }
    }

    private static func chart(_ node: Node, root: Path) throws(ConfigurationFile.Problem) -> ChartSetting {
        try node.allow("path", "values", "releaseName", "namespace", "apiVersions")
        let pattern: PathPattern? = try node["path"]?.pattern(in: root)
        guard var chart = pattern.map({ ChartSetting(root: root, charts: $0) }), !chart.directories.isEmpty else {
            throw node.problem("set path to a directory with a \(Chart.fileName)")
        }
        for file in node["values"]?.elements ?? [] { chart.values.append(try file.pattern(in: root)) }
        chart.name = try node["releaseName"]?.text()
        chart.namespace = try node["namespace"]?.text()
        chart.apiVersions = try node["apiVersions"]?.texts() ?? []
        return chart
    }

    private static func exclusion(_ node: Node, root: Path) throws(ConfigurationFile.Problem) -> Exclusion {
        var exclusion = Exclusion(root: root)
        if node.value.asString != nil {
            exclusion.paths = try node.patterns()
            return exclusion
        }
        try node.allow("path", "kind", "name", "rule")
        exclusion.paths = try node["path"]?.patterns() ?? []
        exclusion.kinds = try node["kind"]?.texts() ?? []
        exclusion.names = try node["name"]?.texts() ?? []
        for element in node["rule"]?.elements ?? [] {
            let id: String = try element.text()
            guard let rule = Rule(rawValue: id) else {
                throw element.unknown("rule", id, known: Rule.allCases.map(\.rawValue))
            }
            exclusion.rules.append(rule)
        }
        guard !exclusion.paths.isEmpty || !(exclusion.kinds + exclusion.names).isEmpty || !exclusion.rules.isEmpty
        else {
            throw node.problem("set path, kind, name or rule")
        }
        return exclusion
    }

    /// Returns the settings for the earlier tree.
    func moved(toPreviousOf trees: Trees) -> RepositorySettings {
        var settings: RepositorySettings = self
        for index in charts.indices { settings.charts[index].root = trees.previous(charts[index].root) }
        for index in exclusions.indices { settings.exclusions[index].root = trees.previous(exclusions[index].root) }
        return settings
    }

    func excludes(_ path: Path, object: ObjectIdentity? = nil, rule: Rule? = nil) -> Bool {
        exclusions.contains { $0.matches(path, object: object, rule: rule) }
    }
}

/// A value of the settings file with its line.
private struct Node {
    let value: Value
    let outline: Outline

    subscript(key: String) -> Node? {
        guard let value = value.asMap?[key], value != .null, let outline = outline[key] else { return nil }
        return Node(value: value, outline: outline)
    }

    /// A single value counts as a list of one.
    var elements: [Node] { value.asList.map { zip($0, outline.elements).map(Node.init) } ?? [self] }

    func members() throws(ConfigurationFile.Problem) -> [(String, Node)] {
        guard let map = value.asMap else { throw problem("expected a map of keys and values") }
        return map.entries.map { ($0.key, Node(value: $0.value, outline: outline[$0.key] ?? outline)) }
    }

    func allow(_ keys: String...) throws(ConfigurationFile.Problem) {
        for (key, node) in try members() where !keys.contains(key) { throw node.unknown("key", key, known: keys) }
    }

    func text() throws(ConfigurationFile.Problem) -> String {
        guard let text = outline.spelling else { throw problem("expected a string, a number or a Boolean") }
        return text
    }

    func bool() throws(ConfigurationFile.Problem) -> Bool {
        guard case .bool(let flag) = value else { throw problem("expected true or false") }
        return flag
    }

    func texts() throws(ConfigurationFile.Problem) -> [String] {
        try elements.map { (node) throws(ConfigurationFile.Problem) in try node.text() }
    }

    func patterns() throws(ConfigurationFile.Problem) -> [IgnorePattern] {
        let texts: [String] = try texts().map { $0.hasPrefix("./") ? String($0.dropFirst()) : $0 }
        let patterns: [IgnorePattern] = texts.flatMap { IgnorePattern.all(in: Array($0.utf8)) }
        guard patterns.count == texts.count, patterns.first?.isNegated != true else {
            throw problem("expected a pattern such as tests/, or a list such as [tests/*, \"!tests/good\"]")
        }
        return patterns
    }

    func path(in root: Path) throws(ConfigurationFile.Problem) -> Path {
        let path: Path = root.appending(try text())
        guard path.exists else { throw problem("\(path) does not exist: write the path relative to this file") }
        return path.resolved
    }

    func pattern(in root: Path) throws(ConfigurationFile.Problem) -> PathPattern {
        let pattern = PathPattern(try text(), in: root)
        guard pattern.hasWildcards else {
            _ = try path(in: root)
            return PathPattern(root.appending(pattern.text).relative(to: root), in: root)
        }
        guard pattern.matches(in: root).isEmpty else { return pattern }
        throw problem("\(pattern.text) matches nothing below this file's directory: write it relative to this file")
    }

    func problem(_ message: String) -> ConfigurationFile.Problem {
        ConfigurationFile.Problem(line: outline.line, message: message)
    }

    func unknown(_ noun: String, _ word: String, known: [String]) -> ConfigurationFile.Problem {
        let meant: String? = Spelling.closest(to: word, in: known).map { "did you mean \"\($0)\"?" }
        return problem("unknown \(noun) \"\(word)\": \(meant ?? "use one of \(known.joined(separator: ", "))")")
    }
}
