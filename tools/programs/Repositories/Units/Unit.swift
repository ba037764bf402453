import Manifests
import OfflineValidation
import Wire

/// Objects that are applied together, and are checked as one cluster.
struct Unit: Sendable {
    enum Source: Sendable {
        /// The files on the command line, and standard input.
        case named
        case directory
        case chart(Chart, RepositorySettings.Release)
        /// The top kustomization, followed by those that it includes.
        case kustomization([Kustomization])
    }

    let source: Source
    let directory: Path
    /// Tells the releases of one chart apart.
    var variant = ""
    /// The files that are read as they are. For a chart or a kustomization, only if it is not rendered.
    var files: [InputFile] = []
    /// False if the unit only supplies definitions and policies.
    var isSelected = true
    var isRendered = false
    /// Whether the chart is not rendered because it asks for values.
    var needsValues = false
    var entries: [ManifestReader.Entry] = []
    /// Findings about the unit and its files, as opposed to its objects.
    var notes: [Verdict] = []

    var manifests: [Manifest] { entries.compactMap(\.manifest) }
    var isNamed: Bool { if case .named = source { true } else { false } }
    var release: RepositorySettings.Release? { if case .chart(_, let release) = source { release } else { nil } }
    var kustomizations: [Kustomization] { if case .kustomization(let all) = source { all } else { [] } }
    var needsRendering: Bool { release != nil || !kustomizations.isEmpty }

    var chart: Chart? { if case .chart(let chart, _) = source { chart } else { nil } }
    /// The Chart.yaml or the top kustomization; the directory of any other unit.
    var file: Path { chart?.file ?? kustomizations.first?.file ?? directory }

    /// `charts/web with production.yaml`
    func title(_ names: PathNames) -> String {
        let values: [String] = release?.values.map { names[$0] } ?? []
        return names[directory] + (values.isEmpty ? "" : " with \(values.joined(separator: ", "))")
    }
}

extension Result<Manifest, ManifestProblem> {
    var manifest: Manifest? { if case .success(let manifest) = self { manifest } else { nil } }

    var file: String {
        switch self {
        case .success(let manifest): manifest.origin.file
        case .failure(let problem): problem.origin.file
        }
    }
}

extension Verdict {
    init(file: String, _ finding: Finding) {
        self.init(origin: Manifest.Origin(file: file, line: finding.line), identity: nil, findings: [finding])
        isSkipped = finding.rule == .notRendered
    }

    static func notRendered(file: String, line: Int = 1, _ reason: String, remedy: String?) -> Verdict {
        let message = "not checked: \(reason)"
        return Verdict(
            file: file,
            Finding(rule: .notRendered, severity: .warning, line: line, message: message, suggestion: remedy))
    }

    static func error(_ rule: Rule, file: String, line: Int, _ message: String, _ suggestion: String? = nil) -> Verdict
    {
        Verdict(file: file, Finding(rule: rule, severity: .error, line: line, message: message, suggestion: suggestion))
    }

    /// kustomize and Helm take the last of equal keys without a word.
    static func repeatedKeys(in file: Path, _ names: PathNames) -> [Verdict] {
        // A file that cannot be parsed is reported when it is rendered.
        ((try? ConfigurationFile(at: file))?.repeatedKeys ?? []).map { key in
            let finding = Finding(
                rule: .duplicateField, severity: .warning, line: key.line, message: key.message,
                suggestion: "only its last value is used")
            return Verdict(file: names[file], finding)
        }
    }

    static func syntax(file: String, _ problem: ConfigurationFile.Problem, _ severity: Finding.Severity = .error)
        -> Verdict
    {
        Verdict(file: file, Finding(rule: .syntax, severity: severity, line: problem.line, message: problem.message))
    }
}
