/// Why values are not printed. A template can copy, encode or hash a value, so only its origin tells.
enum Privacy: Hashable, Sendable {
    case untracked(Path)
    case plugin
    /// A HelmRelease takes values from a Secret.
    case secretValues

    /// Returns nil if the values of a plain file may be printed.
    init?(ofFile file: Path, _ options: RepositoryCheck.Options) {
        let settings: Path? = options.settings.variables.isEmpty ? nil : options.settings.file
        guard !options.showsValues,
            let untracked = [file, settings].compactMap({ $0 }).first(where: { !options.tracked.contains($0) })
        else { return nil }
        self = .untracked(untracked)
    }

    /// Returns nil if the values of a chart, a kustomization or a deployment may be printed.
    static func of(_ unit: Unit, _ charts: LocalCharts, _ options: RepositoryCheck.Options) -> Privacy? {
        if unit.release?.hasSecretValues == true { return .secretValues }
        guard unit.privacy == nil, !options.showsValues else { return unit.privacy }
        if unit.kustomizations.contains(where: \.runsPlugin) { return .plugin }
        return options.tracked.untrackedInput(of: unit, charts).map(Privacy.untracked)
            ?? Privacy(ofFile: unit.file, options)
    }

    /// Returns a line for each kind of reason.
    static func hints(_ reasons: Set<Privacy>) -> [String] {
        let current = Path(resolving: ".")
        let files: [Path] = reasons.compactMap { if case .untracked(let file) = $0 { file } else { nil } }
        let names: [String] = Set(files.map { current.contains($0) ? $0.relative(to: current) : $0.name }).sorted()
        let others: String = names.count > 1 ? " and \(names.count - 1) more" : ""
        let causes: [String?] = [
            names.first.map {
                "git does not have the content of \($0)\(others): `git add` what has no secrets, or pass --show-values"
            },
            reasons.contains(.plugin) ? "a plugin may have decrypted them: --show-values prints them" : nil,
            reasons.contains(.secretValues) ? "a HelmRelease takes values from a Secret" : nil,
        ]
        return causes.compactMap { $0.map { "values are hidden, because \($0)" } }
    }
}
