import Manifests
import Wire

/// Finds the dependencies of charts in the repository.
struct LocalCharts: Sendable {
    var all: [Chart] = []
    let permissions: Permissions
    /// What git ignores.
    let ignored: Set<Path>

    /// Returns the chart of a `file://` dependency; nil if Helm renders an archive of it instead.
    func source(of dependency: ValueMap, in chart: Chart) -> Chart? {
        guard let source = directory(of: dependency, in: chart) else { return nil }
        return archives(of: dependency, in: chart).contains(where: \.isCurrent) ? nil : source
    }

    private func directory(of dependency: ValueMap, in chart: Chart) -> Chart? {
        chart.path(of: dependency).flatMap { Chart(in: $0, permissions) }
    }

    /// Returns a chart, followed by the charts of the repository that it depends on, directly or not.
    func closure(of top: Chart) -> [Chart] {
        var found: [Chart] = []
        var pending: [Chart] = [top]
        while let chart = pending.popLast() {
            guard !found.contains(where: { $0.directory == chart.directory }) else { continue }
            found.append(chart)
            pending += chart.dependencies.compactMap { source(of: $0, in: chart) }
        }
        return found
    }

    /// Whether a file belongs to a `file://` dependency of which Helm renders an archive.
    func isArchived(_ file: Path, in top: Chart) -> Bool {
        closure(of: top).contains { chart in
            chart.dependencies.contains {
                directory(of: $0, in: chart)?.directory.contains(file) == true && source(of: $0, in: chart) == nil
            }
        }
    }

    /// Whether `charts` has the directory or the archive of a dependency.
    func isVendored(_ dependency: ValueMap, in chart: Chart) -> Bool {
        archives(of: dependency, in: chart).contains(where: \.isCurrent)
            || chart.directory.appending("charts").entries.contains {
                Chart(in: $0, permissions)?.name == dependency.text("name")
            }
    }

    /// Returns the archives in `charts` that have the name of a dependency.
    func archives(of dependency: ValueMap, in chart: Chart) -> [(name: String, isCurrent: Bool)] {
        let name: String = dependency.text("name")
        let constraint: String = dependency["version"]?.scalarText ?? ""
        let isLocal: Bool = directory(of: dependency, in: chart) != nil
        return chart.directory.appending("charts").entries.map(\.name).filter { $0.hasSuffix(".tgz") }.compactMap {
            file in
            // Helm renders a committed archive of any version. An ignored one is left from an earlier build, and
            // lacks the later changes of a local chart.
            let isIgnored: Bool = chart.directory.appending("charts/\(file)").lineage.prefix(2).contains(
                where: ignored.contains)
            if file == "\(name).tgz" { return (file, !isIgnored || !isLocal) }
            let version = String(file.dropFirst(name.count + 1).dropLast(4).trimmingPrefix("v"))
            guard file.hasPrefix("\(name)-"), version.first?.isNumber == true else { return nil }
            let wanted: String = chart.version(of: dependency) ?? constraint
            return (file, !isIgnored || !isLocal && Self.version(version, matches: wanted) != false)
        }
    }

    /// Returns the file that Helm calls `web/charts/cache/templates/service.yaml`; nil if it is in an archive.
    func file(of template: Substring, in chart: Chart) -> Path? {
        let rest: Substring = template.drop { $0 != "/" }.dropFirst()
        let path: Path = chart.directory.appending(String(rest))
        if path.isFile { return permissions.permitsReading(path) ? path : nil }
        guard rest.hasPrefix("charts/") else { return nil }
        let inner: Substring = rest.trimmingPrefix("charts/")
        let name = String(inner.prefix { $0 != "/" })
        guard let dependency = chart.dependencies.first(where: { $0.text("alias") == name || $0.text("name") == name })
        else { return nil }
        let vendored: Path = chart.directory.appending("charts/\(dependency.text("name"))")
        return (source(of: dependency, in: chart) ?? Chart(in: vendored, permissions)).flatMap {
            file(of: inner, in: $0)
        }
    }

    /// Knows exact versions, wildcards, and one `^`, `~` or `>=`. Returns nil for any other constraint.
    static func version(_ version: String, matches constraint: String) -> Bool? {
        if version == constraint { return true }
        if RemoteChart.isExact(constraint) {
            return Set([version, constraint].map { String($0.trimmingPrefix("v").prefix { $0 != "+" }) }).count == 1
        }
        let operation = String(constraint.prefix { "^~>= ".contains($0) }.trimmed)
        let parts: [String] = constraint.drop { "^~>= v".contains($0) }.split(separator: ".").map(String.init)
        let fixed: [String] = Array(parts.prefix { !["x", "X", "*"].contains($0) })
        let wanted: [Int] = fixed.compactMap { Int($0) }
        let actual: [Int] = version.trimmingPrefix("v").split(separator: ".").compactMap { Int($0) }
        guard wanted.count == fixed.count, actual.count == 3, !version.contains("-") else { return nil }
        let equalCount: Int
        switch operation {
        case "", "=": equalCount = wanted.count
        case "~": equalCount = 2
        case "^": equalCount = wanted.first == 0 ? 2 : 1
        case ">=": equalCount = 0
        default: return nil
        }
        return actual.starts(with: wanted.prefix(equalCount)) && !actual.lexicographicallyPrecedes(wanted)
    }
}
