import Manifests
import OfflineValidation
import Wire

/// Parses the files that configure Helm and kustomize, also those that no unit uses.
enum ValuesFiles {
    /// Whether a file seems to have values, such as `values-live.yaml`, `ci/large-values.yaml` or `values/live.yaml`.
    static func has(_ file: Path) -> Bool {
        file.isYAML && (file.name.contains("values") || file.parent.name == "values")
    }

    /// Returns the files that have values and that no chart reads by itself.
    ///
    /// Either the name of a file says so, or the defaults of a chart have one of its keys, or it is a map in the
    /// directory of a chart that cannot read it.
    static func find(among files: [Path], for charts: [Chart]) -> [Path] {
        let defaults: [Set<String>] = charts.map { chart in
            chart.valuesFile.topKeys.union(chart.dependencies.flatMap { [$0.text("name"), $0.text("alias")] })
        }
        return files.filter { file in
            guard file.isYAML, !Kustomization.fileNames.contains(file.name), !OtherTools.isConfiguration(file) else {
                return false
            }
            let keys: Set<String> = charts.isEmpty ? [] : file.topKeys
            let isInChart: Bool = charts.contains { $0.directory.contains(file) && !$0.mayReadAnyFile }
            guard has(file) || isInChart && !keys.isEmpty || defaults.contains(where: { !$0.isDisjoint(with: keys) }),
                !file.hasObjectKeys
            else { return false }
            return Chart.leavesUnread(file) || !file.parent.lineage.contains { $0.appending(Chart.fileName).isFile }
        }
    }

    /// False if another tool has to decrypt or expand the file before Helm gets it.
    static func isReadable(_ file: Path) -> Bool {
        guard !file.topKeys.contains("sops"), let bytes = try? file.read() else { return false }
        return (try? ConfigurationFile(whole: bytes)) != nil || !TemplateText.explainsSyntaxError(in: bytes)
    }

    /// Returns the invalid YAML and the repeated keys.
    ///
    /// - Parameter deployed: The values files that Flux and Argo CD give to charts from elsewhere.
    static func notes(
        in layout: Layout, units: [Unit], deployed: Set<Path>, _ selection: Selection, _ names: PathNames,
        _ options: RepositoryCheck.Options
    ) -> [Verdict] {
        let withObjects: Set<Path> = Set(units.flatMap { $0.entries.map(\.file) }).reduce(into: []) {
            $0.insert(Path(resolving: $1))
        }
        let failures: [Verdict] = units.flatMap(\.notes).filter { $0.findings.contains { $0.severity == .error } }
        let failed = Set(failures.map { Path(resolving: $0.origin.file) })
        let kustomizations: [Kustomization] = units.flatMap(\.kustomizations)
        let values: [Path] = layout.dataFiles.filter(has) + units.flatMap { $0.release?.values ?? [] } + deployed
        let files: Set<Path> = Set(values + kustomizations.flatMap(\.patches)).subtracting(withObjects)
            .union(kustomizations.map(\.file) + layout.charts.all.map(\.file))
        return files.sorted { $0.description < $1.description }.flatMap { file -> [Verdict] in
            guard selection.has(file), file.isFile, options.permissions.permitsReading(file), !file.isEncrypted
            else { return [] }
            do throws(ConfigurationFile.Problem) {
                return try ConfigurationFile(at: file).repeatedKeys.map { Verdict(file: names[file], repeated($0)) }
            } catch {
                let isTemplate: Bool = (try? file.read()).map(TemplateText.explainsSyntaxError) ?? false
                guard !failed.contains(file), !isTemplate else { return [] }
                return [.syntax(file: names[file], error, deployed.contains(file) ? .error : .warning)]
            }
        }
    }

    /// kustomize and Helm take the last of equal keys without a word.
    private static func repeated(_ key: ConfigurationFile.Problem) -> Finding {
        Finding(
            rule: .duplicateField, severity: .warning, line: key.line, message: key.message,
            suggestion: "only its last value is used")
    }
}
