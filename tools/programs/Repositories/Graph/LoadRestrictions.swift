import Manifests
import OfflineValidation
import Wire

/// kustomize reads no file outside the directory of the kustomization that names it. Flux and a flag lift this rule.
struct LoadRestrictions {
    private let root: Path
    /// Whether the repository passes the flag, as in Argo CD's `kustomize.buildOptions`.
    private let isLifted: Bool
    /// What the Flux Kustomizations deploy.
    private let fluxPaths: [Path]

    /// - Parameter files: All YAML and JSON files of the repository, and its templates.
    init(root: Path, files: [Path]) {
        self.root = root
        isLifted = files.contains { $0.mentions("LoadRestrictionsNone") }
        fluxPaths = files.filter { $0.mentions("kustomize.toolkit.fluxcd.io/v") }.flatMap { file -> [Path] in
            // A template can deploy any path, and so can a path that is not one of this repository.
            guard let objects = try? ConfigurationFile(at: file).maps else { return [root] }
            return objects.filter { ObjectIdentity($0).qualifiedKind == Deployments.kustomizationKind }
                .compactMap { $0[at: "spec", "path"]?.asString }.map { root.appending("./\($0)") }
                .map { $0.exists ? $0.resolved : root }
        }
    }

    static func outsideFiles(of kustomization: Kustomization) -> [Kustomization.Reference] {
        kustomization.references.filter {
            $0.isLoaded && $0.path.isFile && !kustomization.directory.contains($0.path)
        }
    }

    func notes(about unit: Unit, _ names: PathNames) -> [Verdict] {
        let all: [Kustomization] = unit.kustomizations
        // Flux Kustomizations can add components.
        let usesFlux: Bool = fluxPaths.contains { path in all[0].isComponent || path.contains(unit.directory) }
        guard !isLifted, !usesFlux else { return [] }
        return all.flatMap { kustomization in
            Self.outsideFiles(of: kustomization).map { reference in
                Verdict.error(
                    .outsideFile, file: names[kustomization.file], line: reference.line,
                    "kustomize does not read \(reference.text), which is outside this directory",
                    "give its directory a kustomization and list that, or exclude this rule if you lift the restriction"
                )
            }
        }
    }
}
