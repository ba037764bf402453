import Wire

/// One way to render a chart.
struct Release: Hashable, Sendable {
    enum Origin: Hashable, Sendable {
        /// Nothing says how the chart is deployed.
        case defaults
        /// A file such as `values-live.yaml` in a chart that nothing deploys. It may be one of several layers.
        case environment
        /// A `ci/*values.yaml`.
        case test
        case settings
        /// An object of Argo CD or Flux.
        case deployment
    }

    enum Parameter: Hashable, Sendable {
        case typed(String, String)
        case string(String, String)
        case literal(String, String)
        case file(String, Path)
    }

    var chart: Path
    var origin: Origin = .defaults
    var values: [Path] = []
    /// YAML or JSON that overrides ``values``.
    var inlineValues: [[UInt8]] = []
    var parameters: [Parameter] = []
    var name: String?
    var namespace: String?
    var apiVersions: [String] = []
    /// Whether ``values`` replace the chart's `values.yaml`, as in Flux.
    var replacesDefaults = false
    var skipsDefinitions = false
    var skipsSchema = false
    var skipsTests = false
    var kubernetesVersion: String?
    /// Whether the chart may get further values when it is deployed.
    var mayLackValues = false
    /// Whether the chart has values files that may fill the gaps in these defaults.
    var isOverridden = false
    /// Whether some values come from a Secret, so that any rendered field can have one.
    var hasSecretValues = false

    /// Whether the release is checked only while no deployment of its chart is known.
    var isFallback: Bool { origin == .defaults || origin == .environment }
    var isDeployment: Bool { origin == .deployment }
    /// Whether nothing shows that the chart is meant to work without values.
    var isBare: Bool { values.isEmpty && !isDeployment }

    /// The files that Helm reads besides the chart.
    var files: [Path] {
        values + parameters.compactMap { if case .file(_, let file) = $0 { file } else { nil } }
    }

    /// Whether Flux or Argo CD replaces a `${NAME}` before Helm sees it.
    var hasVariables: Bool {
        let texts: [String] = parameters.compactMap { if case .typed(_, let text) = $0 { text } else { nil } }
        return (texts + inlineValues.map { String(decoding: $0, as: UTF8.self) }).contains { $0.contains("${") }
    }
}
