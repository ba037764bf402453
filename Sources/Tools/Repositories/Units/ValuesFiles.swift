import Manifests
import OfflineValidation
import Wire

/// The YAML files without objects. Any map can be the values of a chart, so neither a name nor a key rules that out.
enum ValuesFiles {
    /// Larger files are data, whose syntax is checked only if a unit names them.
    private static let otherFileBytesMax = 64 * 1024

    /// Whether a file may have values or objects, and is no part of a chart, a kustomization or a known other tool.
    static func mayBeUnread(_ file: Path) -> Bool {
        (file.isYAML || file.name.contains("values") && file.name.hasSuffix(".json"))
            && !Kustomization.fileNames.contains(file.name)
            && (Chart.directory(above: file) == nil || Chart.leavesUnread(file)) && !OtherTools.owns(file: file)
            && (try? ConfigurationFile(at: file))?.maps.allSatisfy(\.isEmpty) != true
    }

    /// False if the file has objects, or if another tool has to decrypt or expand it before Helm gets it.
    static func suitsHelm(_ file: Path) -> Bool {
        guard !file.topKeys.contains("sops"), !file.hasObjectKeys, let bytes = try? file.read() else { return false }
        return (try? ConfigurationFile(whole: bytes)) != nil || !TemplateText.explainsSyntaxError(in: bytes)
    }

    /// Returns the invalid YAML and the repeated keys.
    ///
    /// - Parameter others: The files in which no object was found.
    static func notes(among others: [Path], units: [Unit], _ names: PathNames, where isChecked: (Path) -> Bool)
        -> [Verdict]
    {
        // Helm has not parsed the values of a chart from elsewhere.
        let unparsed = Set(units.filter(\.isRemote).flatMap { $0.release?.values ?? [] })
        let failures: [Verdict] = units.flatMap(\.notes).filter { $0.findings.contains { $0.severity == .error } }
        let failed = Set(failures.map { Path(resolving: $0.origin.file) })
        let named: [Path] = units.flatMap { unit in
            (unit.release?.values ?? []) + unit.kustomizations.flatMap { $0.patches + [$0.file] }
                + (unit.chart.map { [$0.file, $0.valuesFile] } ?? [])
        }
        let small: [Path] = others.filter {
            isChecked($0) && $0.isYAML && (try? $0.read())?.count ?? 0 < otherFileBytesMax
        }
        return Set(named + small).filter { isChecked($0) && $0.isFile && !$0.isEncrypted }.sorted().flatMap {
            file -> [Verdict] in
            do throws(ConfigurationFile.Problem) {
                return try ConfigurationFile(at: file).repeatedKeys.map { Verdict(file: names[file], repeated($0)) }
            } catch {
                guard !failed.contains(file), (try? file.read()).map(TemplateText.explainsSyntaxError) != true else {
                    return []
                }
                return [.syntax(file: names[file], error, unparsed.contains(file) ? .error : .warning)]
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
