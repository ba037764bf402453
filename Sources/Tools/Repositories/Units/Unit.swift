import Manifests
import OfflineValidation
import Wire

/// Objects that are applied together, and are checked as one cluster.
struct Unit: Sendable {
    enum Source: Sendable {
        /// The files on the command line, and standard input.
        case named
        case directory
        case chart(Chart, Release)
        /// The top kustomization, followed by those that it includes.
        case kustomization([Kustomization])
        case remoteChart(RemoteChart, Release)
        /// The manifests of a directory that Flux or Argo CD deploys.
        case files
        /// A deployment that cannot be rendered, for the reason in its notes.
        case unavailable
    }

    struct ID: Hashable, Sendable {
        let directory: Path
        let variant: String
    }

    /// The file, the kustomization or the chart at which a chain of deployments begins.
    struct Deployer: Sendable {
        let path: Path
        let values: [Path]
    }

    var source: Source
    let directory: Path
    /// Tells the units of one directory apart. It is the same in all versions of the repository.
    var variant = ""
    /// The units whose objects lead to this deployment, from the first on.
    var ancestors: [ID] = []
    /// The objects that lead to this deployment, from the first to its own.
    var owners: [ObjectIdentity] = []
    var deployer: Deployer?
    /// Nil for a unit of the layout.
    var deployment: Deployment?
    /// The charts, kustomizations and manifests of the deployment.
    var deployedFiles: [Path] = []
    /// Whether the changed files can affect the object that deploys the unit.
    var mayBeRedefined = false
    /// The variables of Flux that are left in its objects.
    var unknownVariables: Set<String> = []
    /// The files that are read as they are. For a chart or a kustomization, only if it is not rendered.
    var files: [InputFile] = []
    /// False if the unit only supplies definitions and policies.
    var isSelected = true
    /// Whether the unit is neither in the named paths nor deployed from them, and is only searched for deployments.
    var isOutside = false
    /// Whether the unit is a kustomization that others include, which may never be applied alone.
    var isIncluded = false
    var isRendered = false
    /// Why the values of a chart, a kustomization or a deployment are not printed.
    var privacy: Privacy?
    /// Whether the last note quotes Helm or kustomize, which can quote any value.
    var quotesTool = false
    /// Whether the chart is not rendered because it asks for values.
    var needsValues = false
    /// The keys of the values whose defaults are in dependencies that are not downloaded.
    var missingDefaults: [String] = []
    var entries: [ManifestReader.Entry] = []
    /// Findings about the unit and its files, as opposed to its objects.
    var notes: [Verdict] = []

    /// A deployment stays the same unit if its source changes.
    var id: ID { ID(directory: deployment?.root ?? directory, variant: variant) }
    /// The directory of the unit of the layout that is this one, or leads to it.
    var start: Path { ancestors.first?.directory ?? directory }
    /// The same for all sources of an Application, whose variants end with their numbers.
    var deploymentID: ID? {
        deployment.map { ID(directory: $0.root, variant: String(variant.dropLast { $0.isNumber })) }
    }
    /// False for a chart or a kustomization that is not rendered, whose files lack their values and patches.
    var isAsApplied: Bool { isRendered == needsRendering }
    var manifests: [Manifest] { entries.compactMap(\.manifest) }
    var isNamed: Bool { if case .named = source { true } else { false } }
    var kustomizations: [Kustomization] { if case .kustomization(let all) = source { all } else { [] } }
    var needsRendering: Bool { deployment != nil || release != nil || !kustomizations.isEmpty }
    /// Whether the unit is a component that no kustomization includes. Nothing applies it alone.
    var isComponent: Bool { deployment == nil && kustomizations.first?.isComponent == true }
    var isOfFlux: Bool { owners.last?.qualifiedKind == Deployments.kustomizationKind }
    var isUnavailable: Bool { if case .unavailable = source { true } else { false } }
    /// Whether the repository lacks something that is needed to render any of its objects.
    var isRemote: Bool { if case .remoteChart = source { true } else { isUnavailable } }
    /// Whether the unit is checked only while no deployment of its files is known.
    var isFallback: Bool { deployment == nil && !isNamed && release?.isFallback != false }
    var hasErrors: Bool { notes.contains { $0.findings.contains { $0.severity == .error } } }
    var lacksRenderer: Bool { notes.last?.findings.first?.rule == .missingRenderer }
    /// Of objects that name none.
    var namespace: String? { release?.namespace ?? deployment?.namespace }

    var release: Release? {
        switch source {
        case .chart(_, let release), .remoteChart(_, let release): release
        case .named, .directory, .kustomization, .files, .unavailable: nil
        }
    }

    /// What the rendering reads, other than the files of a chart.
    var inputs: [Path] {
        let own: [Path] = chart == nil ? deployedFiles + kustomizations.flatMap(\.inputs) : []
        return own + (release?.files ?? []) + (deployment?.inputs ?? [])
    }

    var chart: Chart? { if case .chart(let chart, _) = source { chart } else { nil } }
    /// The Chart.yaml, the top kustomization, or the file of the deployment; the directory of any other unit.
    var file: Path {
        chart?.file ?? kustomizations.first.flatMap { $0.isGenerated ? nil : $0.file } ?? deployment?.file ?? directory
    }

    /// `charts/web with production.yaml, as Application web of argocd/web.yaml`
    func title(_ names: PathNames) -> String {
        func title(_ path: Path, _ values: [Path]) -> String {
            let others: [String] = values.filter { $0 != path.appending("values.yaml") }.map { names[$0] }
            return names[path] + (others.isEmpty ? "" : " with \(others.joined(separator: ", "))")
        }
        let own: String = title(directory, release?.values ?? [])
        guard let deployment, let deployer else { return own }
        return (isRemote ? "" : "\(own), as ") + "\(deployment.title) of \(title(deployer.path, deployer.values))"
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

    /// Returns nil unless the file has a syntax error because it is a template.
    static func template(_ file: InputFile, _ entries: [ManifestReader.Entry]) -> Verdict? {
        for case .failure(let problem) in entries {
            guard case .syntax = problem.cause else { continue }
            guard let bytes = try? Path(resolving: file.path).read(), TemplateText.explainsSyntaxError(in: bytes)
            else { return nil }
            return .notRendered(
                file: file.name, line: problem.origin.line ?? 1, "the file is a template",
                remedy: "pipe its rendered form into this command")
        }
        return nil
    }

    static func error(_ rule: Rule, file: String, line: Int, _ message: String, _ suggestion: String? = nil) -> Verdict
    {
        Verdict(file: file, Finding(rule: rule, severity: .error, line: line, message: message, suggestion: suggestion))
    }

    static func syntax(file: String, _ problem: ConfigurationFile.Problem, _ severity: Finding.Severity = .error)
        -> Verdict
    {
        Verdict(file: file, Finding(rule: .syntax, severity: severity, line: problem.line, message: problem.message))
    }
}
