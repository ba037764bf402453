/// An entry of `charts` in the settings.
struct ChartSetting: Sendable {
    /// The directory that the patterns are relative to.
    var root: Path
    let charts: PathPattern
    var values: [PathPattern] = []
    var name: String?
    var namespace: String?
    var apiVersions: [String] = []

    /// Limits the combinations of several patterns.
    private static let releasesPerChartMax = 1_000

    var directories: [Path] { charts.matches(in: root).filter { $0.appending(Chart.fileName).isFile } }

    /// Returns a release for each chart and each choice of one file for each pattern, with a name for that choice.
    ///
    /// A file in one of the charts belongs to that chart alone.
    func releases() -> [(variant: String, release: Release)] {
        let all: [Path] = directories
        let known = Set(all)
        let matches: [[(file: Path, chart: Path?)]] = values.map { pattern in
            pattern.matches(in: root).filter(\.isFile).map { file in
                (file, pattern.hasWildcards ? file.lineage.first(where: known.contains) : nil)
            }
        }
        return all.flatMap { chart in
            var choices: [(variant: String, files: [Path])] = [("", [])]
            // An earlier version of the repository may lack a file.
            for (pattern, files) in zip(values, matches) where pattern.hasWildcards || !files.isEmpty {
                let own: [Path] = files.filter { $0.chart == nil || $0.chart == chart }.map(\.file)
                choices = choices.prefix(Self.releasesPerChartMax / max(1, own.count) + 1).flatMap { variant, chosen in
                    own.map { (variant + (pattern.hasWildcards ? " \($0.relative(to: root))" : ""), chosen + [$0]) }
                }
            }
            return choices.filter { $0.files.isEmpty == values.isEmpty }.map { variant, files in
                let release = Release(
                    chart: chart, origin: .settings, values: files, name: name, namespace: namespace,
                    apiVersions: apiVersions)
                return (variant, release)
            }
        }
    }
}
