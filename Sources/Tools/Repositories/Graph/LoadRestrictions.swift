import OfflineValidation

/// kustomize reads no file outside the directory of the kustomization that names it. Flux and a flag lift this rule.
enum LoadRestrictions {
    /// What a repository has if it passes the flag, as in Argo CD's `kustomize.buildOptions`.
    static let flag = "LoadRestrictionsNone"

    /// - Parameter flux: What the Flux Kustomizations deploy. One that is not rendered can deploy any path.
    static func notes(about unit: Unit, flux: [Unit], _ names: PathNames) -> [Verdict] {
        guard !flux.contains(where: { $0.isUnavailable || unit.isComponent || $0.directory.contains(unit.directory) })
        else { return [] }
        return unit.kustomizations.flatMap { one in
            one.references.filter { $0.isLoaded && $0.path.isFile && !one.directory.contains($0.path) }.map {
                Verdict.error(
                    .outsideFile, file: names[one.file], line: $0.line,
                    "kustomize does not read \($0.text), which is outside this directory",
                    "give its directory a kustomization and list that, or exclude this rule if you lift the restriction"
                )
            }
        }
    }
}
