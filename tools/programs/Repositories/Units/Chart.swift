import Manifests
import Posix
import Wire

/// A Helm chart in a directory.
struct Chart: Sendable {
    let directory: Path
    private(set) var content = ValueMap()
    private(set) var dependencies: [ValueMap] = []
    private(set) var problem: (file: Path, cause: ToolFile.Problem)?

    static let fileName = "Chart.yaml"
    static let schemaName = "values.schema.json"
    /// Lists the dependencies of a chart for Helm 2.
    static let requirementsName = "requirements.yaml"

    init(_ directory: Path) {
        self.directory = directory
        for path in [file, directory.appending(Self.requirementsName)] where path.isFile {
            do throws(ToolFile.Problem) {
                let map: ValueMap = try ToolFile(at: path).maps.first ?? ValueMap()
                if path == file { content = map }
                if map["dependencies"] != nil { dependencies = map.maps("dependencies") }
            } catch { problem = (path, error) }
        }
    }

    var file: Path { directory.appending(Self.fileName) }
    var isLibrary: Bool { content.text("type") == "library" }
    var localDependencies: [Path] { dependencies.compactMap(localSource(of:)) }

    /// Whether Helm reads a file as a part of the chart or as values for it.
    func owns(_ path: Path) -> Bool {
        guard directory.contains(path), let top = path.components.dropFirst(directory.components.count).first
        else { return false }
        return ["templates", "crds", "charts", "files", Self.fileName].contains(top) || top.hasPrefix("values")
    }

    func schemaRefersToURL() throws -> Bool {
        let schema: Path = directory.appending(Self.schemaName)
        return try schema.isFile && schema.read().filter { $0 > 0x20 }.firstRange(of: #""$ref":"http"#.utf8) != nil
    }

    /// The directory of a dependency with a `file://` repository.
    func localSource(of dependency: ValueMap) -> Path? {
        let repository: String = dependency.text("repository")
        guard repository.hasPrefix("file://") else { return nil }
        let path: Path = directory.appending(String(repository.trimmingPrefix("file://"))).resolved
        return path.appending(Self.fileName).isFile ? path : nil
    }

    /// The directory or the archive of a dependency in `charts`.
    func vendored(_ name: String) throws(FileError) -> Path? {
        let charts: Path = directory.appending("charts")
        guard charts.isDirectory else { return nil }
        return try Files.names(in: charts.description).sorted().map(charts.appending).first { path in
            guard path.name.hasSuffix(".tgz") else { return Chart(path).content.text("name") == name }
            let version: Substring = path.name.dropFirst(name.count + 1).trimmingPrefix("v")
            return path.name == "\(name).tgz" || path.name.hasPrefix("\(name)-") && version.first?.isNumber == true
        }
    }

    /// Returns the file that Helm calls `web/charts/cache/templates/service.yaml`; nil if it is in an archive.
    func source(of template: Substring) -> Path? {
        let rest: Substring = template.drop { $0 != "/" }.dropFirst()
        let path: Path = directory.appending(String(rest))
        if path.isFile { return path }
        guard rest.hasPrefix("charts/") else { return nil }
        let inner: Substring = rest.trimmingPrefix("charts/")
        let name = String(inner.prefix { $0 != "/" })
        guard let dependency = dependencies.first(where: { $0.text("alias") == name || $0.text("name") == name })
        else { return nil }
        return Chart(localSource(of: dependency) ?? directory.appending("charts/\(dependency.text("name"))"))
            .source(of: inner)
    }
}
