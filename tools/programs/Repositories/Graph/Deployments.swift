import ByteText
import Manifests
import OfflineValidation
import Wire

/// The paths that the objects of Flux and Argo CD deploy, and whether they are paths of this repository.
struct Deployments {
    private enum Source: Hashable {
        /// The name of a GitRepository.
        case flux(String)
        case url(String, revision: String)
    }

    private struct Entry {
        let source: Source
        let field: String
        let text: String
    }

    private let root: Path
    /// The sources that are this repository.
    private var own: Set<Source> = []

    init(_ manifests: [Manifest], root: Path) {
        self.root = root
        let remotes = GitRemotes(root: root)
        let repositories: [ValueMap] = manifests.filter {
            $0.identity.qualifiedKind == "GitRepository.source.toolkit.fluxcd.io"
        }.compactMap(\.content)
        for (source, entries) in Dictionary(grouping: manifests.flatMap(Self.entries), by: \.source) {
            let places: [(url: String, revision: String)] =
                switch source {
                case .url(let url, let revision): [(url, revision)]
                case .flux(let name): repositories.filter { $0.text("metadata", "name") == name }.map(Self.place)
                }
            let answers: [Bool?] = places.map { remotes.follows($0.revision) ? remotes.has($0.url) : false }
            guard !answers.contains(false) else { continue }
            // If the URL does not tell, as when Flux's installation creates the source, most paths must be here.
            let paths: Set<Path> = Set(entries.map(path)).subtracting([root])
            let isMostlyHere: Bool = !paths.isEmpty && 2 * paths.count(where: existsHere) >= paths.count
            if isMostlyHere || !answers.isEmpty && !answers.contains(nil) { own.insert(source) }
        }
    }

    /// Returns the paths that an object deploys from this repository, and those of others that exist here too.
    func paths(of manifest: Manifest) -> [Path] {
        Self.entries(of: manifest).filter { own.contains($0.source) || existsHere(path($0)) }.map { path($0).resolved }
    }

    func findings(about manifest: Manifest) -> [Finding] {
        Self.entries(of: manifest).compactMap { entry in
            let path: Path = path(entry)
            guard own.contains(entry.source), root.contains(path.nearestExisting.resolved), !path.isDirectory,
                !path.isInEmptySubmodule,
                !(path.isFile && path.name.hasSuffix(".tgz"))
            else { return nil }
            let problem: String = path.exists ? "is not a directory" : "does not exist in this repository"
            return manifest.finding(.missingPath, .error, at: entry.field, "\(entry.field): \(entry.text) \(problem)")
        }
    }

    private func existsHere(_ path: Path) -> Bool { path.exists && root.contains(path.resolved) }

    /// Flux reads an absolute path from the root of its source too.
    private func path(_ entry: Entry) -> Path { root.appending("./" + entry.text) }

    private static func place(of repository: ValueMap) -> (url: String, revision: String) {
        let ref: ValueMap = repository.map("spec", "ref")
        let revision: String? = ["commit", "name", "semver", "tag", "branch"].compactMap { ref[$0]?.scalarText }.first
        // The artifact has the files of other repositories too.
        let hasOthers: Bool = repository[at: "spec", "include"] != nil
        return (repository.text("spec", "url"), hasOthers ? "combined" : revision ?? "")
    }

    private static func entries(of manifest: Manifest) -> [Entry] {
        guard let spec = manifest.outline?["spec"] else { return [] }
        let entries: [Entry] =
            switch manifest.identity.qualifiedKind {
            case "Kustomization.kustomize.toolkit.fluxcd.io": flux(spec, key: "path", at: "spec")
            case "HelmRelease.helm.toolkit.fluxcd.io": flux(spec["chart"]?["spec"], key: "chart", at: "spec.chart.spec")
            case "Application.argoproj.io": argo(spec, at: "spec")
            case "ApplicationSet.argoproj.io": argo(spec["template"]?["spec"], at: "spec.template.spec")
            default: []
            }
        return entries.filter { !Placeholder.isIn($0.text) }
    }

    private static func flux(_ spec: Outline?, key: String, at field: String) -> [Entry] {
        guard let spec, spec["sourceRef"]?["kind"]?.text == "GitRepository",
            let name = spec["sourceRef"]?["name"]?.text, let path = spec[key]?.text
        else { return [] }
        let components: [Entry] = (spec["components"]?.elements ?? []).enumerated().compactMap { index, node in
            node.text.map { Entry(source: .flux(name), field: "\(field).components[\(index)]", text: "\(path)/\($0)") }
        }
        let areOptional: Bool = spec["ignoreMissingComponents"] != nil
        return [Entry(source: .flux(name), field: "\(field).\(key)", text: path)] + (areOptional ? [] : components)
    }

    private static func argo(_ spec: Outline?, at field: String) -> [Entry] {
        let several: [(String, Outline?)] = (spec?["sources"]?.elements ?? []).enumerated().map {
            ("sources[\($0)]", $1)
        }
        return (several.isEmpty ? [("source", spec?["source"])] : several).compactMap { key, node in
            guard let node, node["chart"] == nil, let url = node["repoURL"]?.text, let path = node["path"]?.text
            else { return nil }
            // A revision that is not a string is a version number.
            let revision: String = node["targetRevision"].map { $0.text ?? "number" } ?? ""
            return Entry(source: .url(url, revision: revision), field: "\(field).\(key).path", text: path)
        }
    }
}
