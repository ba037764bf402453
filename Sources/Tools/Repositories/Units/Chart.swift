import Manifests
import Posix
import Wire

/// A Helm chart in a directory.
struct Chart: Sendable {
    let directory: Path
    private(set) var content = ValueMap()
    private(set) var dependencies: [ValueMap] = []
    /// The dependencies in the lock file, if there is one.
    private(set) var locked: [ValueMap]?
    private(set) var problem: (file: Path, cause: ConfigurationFile.Problem)?

    static let fileName = "Chart.yaml"
    /// Lists the dependencies of a chart for Helm 2.
    static let requirementsName = "requirements.yaml"
    static let lockNames: [String] = ["Chart.lock", "requirements.lock"]
    private static let standardNames: [String] =
        ["templates", "crds", "charts", "values.yaml", "values.schema.json", fileName, requirementsName] + lockNames

    /// Returns nil if the directory has no chart that may be read.
    init?(in directory: Path, _ permissions: Permissions) {
        self.directory = directory
        guard file.isFile, permissions.permitsReading(file) else { return nil }
        for path in ([Self.fileName, Self.requirementsName] + Self.lockNames).map(directory.appending)
        where path.isFile && permissions.permitsReading(path) {
            do throws(ConfigurationFile.Problem) {
                let map: ValueMap = try ConfigurationFile(at: path).maps.first ?? ValueMap()
                if path == file { content = map }
                if Self.lockNames.contains(path.name) {
                    locked = map.maps("dependencies")
                } else if map["dependencies"] != nil {
                    dependencies = map.maps("dependencies")
                }
            } catch { problem = (path, error) }
        }
    }

    var file: Path { directory.appending(Self.fileName) }
    var isLibrary: Bool { content.text("type") == "library" }
    var name: String { content.text("name") }
    var valuesFile: Path { directory.appending("values.yaml") }
    var schemaFile: Path { directory.appending("values.schema.json") }

    /// The values with which chart-testing installs the chart.
    var testValues: [Path] {
        directory.appending("ci").entries.filter { $0.name.hasSuffix("values.yaml") && $0.isFile }
    }

    /// The files that can give objects.
    var templates: [Path] { directory.appending("templates").allFiles.filter(Self.isTemplate) }

    static func isTemplate(_ file: Path) -> Bool {
        !file.name.hasPrefix("_") && (file.isYAML || file.name.hasSuffix(".json"))
            && file.parent.lineage.contains { $0.name == "templates" && $0.parent.appending(fileName).isFile }
    }

    /// Whether a YAML file in the chart's directory has an effect only if a release names it.
    func ignores(_ file: Path) -> Bool {
        file.isYAML && !(standardParts + [directory.appending("files")]).contains { $0.contains(file) } && !usesFiles
    }

    /// Returns the directory of the innermost chart that has a file.
    static func directory(above file: Path) -> Path? { file.parent.lineage.first { $0.appending(fileName).isFile } }

    /// Whether a file is in the directory of a chart, but neither Helm nor a template names it.
    static func leavesUnread(_ file: Path) -> Bool {
        guard let directory = Self.directory(above: file) else { return false }
        let top: String = file.components[directory.components.count]
        return !(standardNames + Kustomization.fileNames).contains(top)
            && !directory.appending("templates").allFiles.contains { $0.mentions(".Files") && $0.mentions("\"\(top)") }
    }

    /// What Helm reads, even if no template asks for it.
    var standardParts: [Path] { Self.standardNames.map(directory.appending) }

    /// The templates of a dependency can read the files of the chart too.
    var mayReadAnyFile: Bool { !dependencies.isEmpty || usesFiles }
    private var usesFiles: Bool { directory.appending("templates").allFiles.contains { $0.mentions(".Files") } }

    /// Whether `helm dependency build` writes such a file.
    static func isDownload(_ file: Path) -> Bool {
        lockNames.contains(file.name) || file.name.hasSuffix(".tgz") && file.parent.name == "charts"
    }

    /// The templates of dependencies are not searched.
    var mayReadCluster: Bool { !dependencies.isEmpty || directory.allFiles.contains(where: Self.readsCluster) }

    static func readsCluster(_ template: Path) -> Bool {
        template.mentions(
            ".Capabilities.APIVersions", "lookup \"", "lookup $", "lookup .", "lookup (", ".IsUpgrade", ".IsInstall",
            ".Release.Revision")
    }

    /// Returns the version of a dependency in the lock, or else its constraint. Nil if the lock is out of date.
    func version(of dependency: ValueMap) -> String? {
        let constraint: String = dependency["version"]?.scalarText ?? ""
        guard let locked else { return constraint }
        return locked.filter { $0.text("name") == dependency.text("name") }.compactMap { $0["version"]?.scalarText }
            .first { LocalCharts.version($0, matches: constraint) != false }
    }

    /// Whether Helm reads a file as a part of the chart or as values for it.
    func owns(_ path: Path) -> Bool {
        guard directory.contains(path), path != directory else { return false }
        let top: String = path.components[directory.components.count]
        return ["templates", "crds", "charts", "files", Self.fileName].contains(top) || top.hasPrefix("values")
    }

    func schemaRefersToURL() throws -> Bool {
        try schemaFile.isFile && schemaFile.read().filter { $0 > 0x20 }.firstRange(of: #""$ref":"http"#.utf8) != nil
    }

    /// The directory of a dependency with a `file://` repository.
    func path(of dependency: ValueMap) -> Path? {
        let repository: String = dependency.text("repository")
        guard repository.hasPrefix("file://") else { return nil }
        return directory.appending(String(repository.trimmingPrefix("file://"))).resolved
    }

    /// Whether a dependency can supply a top-level key of the values.
    func mayGetFromDependency(_ key: String) -> Bool {
        key == "global"
            || dependencies.contains {
                [$0.text("name"), $0.text("alias")].contains(key) || $0["import-values"] != nil
            }
    }

    func line(of dependency: String) -> Int {
        let entries: [Outline] =
            (try? ConfigurationFile(at: file))?.documents.first?.outline["dependencies"]?.elements ?? []
        return entries.first { $0["name"]?.text == dependency }?.line ?? 1
    }
}
