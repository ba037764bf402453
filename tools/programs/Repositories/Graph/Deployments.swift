import Manifests
import OfflineValidation
import Wire

/// The paths that the objects of Flux and Argo CD deploy, and whether they are paths of this repository.
struct Deployments {
    enum Source: Hashable {
        /// The name of a GitRepository.
        case flux(String)
        case url(String, revision: String)
    }

    private struct Entry {
        let source: Source
        let field: String
        let text: String
        /// Whether the object says that the path has a chart.
        var isChart = false
    }

    static let applicationKind = "Application.argoproj.io"
    static let helmReleaseKind = "HelmRelease.helm.toolkit.fluxcd.io"
    static let kustomizationKind = "Kustomization.kustomize.toolkit.fluxcd.io"
    static let kinds: Set<String> = [applicationKind, helmReleaseKind, kustomizationKind, ApplicationSet.qualifiedKind]

    let root: Path
    private let remotes: GitRemotes
    private let repositories: [ValueMap]
    /// The sources that are this repository.
    private var own: Set<Source> = []

    /// Returns the deployments in each repository.
    ///
    /// - Parameter base: The named directory. Without git, that may be the repository.
    static func byRoot(of units: [Unit], _ written: WrittenObjects, _ permissions: Permissions, base: Path) -> [Path:
        Deployments]
    {
        var all: [Path: Deployments] = [:]
        for case (let root?, let units) in Dictionary(grouping: units, by: { permissions.root(of: $0.directory) }) {
            var manifests: [Manifest] = units.filter { !$0.isNamed }.flatMap(\.manifests).filter(\.identity.isCustom)
            manifests += manifests.compactMap(ApplicationSet.init).flatMap(\.applications)
            if manifests.contains(where: { $0.identity.group.hasSuffix(".fluxcd.io") }) {
                // The unit of a source may not be rendered yet.
                let known = Set(manifests.filter { $0.identity.kind == "GitRepository" }.map(\.identity.name))
                manifests += written.all(ofKind: "GitRepository").filter { !known.contains($0.identity.name) }
            }
            let found = Deployments(manifests, root: root)
            let isDoubtful: Bool = found.own.isEmpty && !permissions.repositories.contains(root) && root.contains(base)
            all[root] = isDoubtful ? Deployments(manifests, root: base) : found
        }
        return all
    }

    /// Whether the text of a file or a template suggests an Application, or a HelmRelease or its source in git.
    static func mayInstallCharts(_ file: Path) -> Bool {
        file.mentions("argoproj.io/v1alpha1") && file.mentions("Application")
            || file.mentions("helm.toolkit.fluxcd.io/v", "source.toolkit.fluxcd.io/v") && file.mentions("GitRepository")
    }

    /// Whether the text suggests any object that deploys files of a repository.
    static func mayDeploy(_ file: Path) -> Bool {
        file.mentions("argoproj.io/v1alpha1", "toolkit.fluxcd.io/v")
            && (mayInstallCharts(file) || file.mentions("kustomize.toolkit.fluxcd.io/v"))
    }

    private init(_ manifests: [Manifest], root: Path) {
        self.root = root
        remotes = GitRemotes(root: root)
        repositories = manifests.filter {
            $0.identity.qualifiedKind == "GitRepository.source.toolkit.fluxcd.io"
        }.compactMap(\.content)
        for (source, entries) in Dictionary(
            grouping: manifests.flatMap { Self.entries(of: $0) + Self.values(of: $0) }, by: \.source)
        {
            guard !answers(about: source).contains(false) else { continue }
            // If the URL does not tell, as when Flux's installation creates the source, most paths must be here.
            let paths: Set<Path> = Set(entries.map(path)).subtracting([root])
            let isMostlyHere: Bool = !paths.isEmpty && 2 * paths.count(where: existsHere) >= paths.count
            if isMostlyHere || owns(source) { own.insert(source) }
        }
    }

    /// Returns the specs of the GitRepositories of a name.
    func specs(ofRepository name: String) -> [ValueMap] {
        repositories.filter { $0.text("metadata", "name") == name }.map { $0.map("spec") }
    }

    /// Whether a source is this repository.
    func owns(_ source: Source) -> Bool { own.contains(source) || Set(answers(about: source)) == [true] }

    /// Says for each URL of a source whether it is that of this repository, or nil if it may be.
    private func answers(about source: Source) -> [Bool?] {
        places(of: source).map { remotes.follows($0.revision) ? remotes.has($0.url) : false }
    }

    /// Whether a source is known to be another repository, and not only another revision.
    func isForeign(_ source: Source) -> Bool {
        let urls: [String] = places(of: source).map(\.url)
        return !urls.isEmpty && urls.allSatisfy { remotes.has($0) == false }
    }

    private func places(of source: Source) -> [(url: String, revision: String)] {
        switch source {
        case .url(let url, let revision): [(url, revision)]
        case .flux(let name): repositories.filter { $0.text("metadata", "name") == name }.map(Self.place)
        }
    }

    /// Returns the paths that an object deploys from this repository, and those of others that exist here too.
    func paths(of manifest: Manifest) -> [Path] {
        Self.entries(of: manifest).filter { own.contains($0.source) || existsHere(path($0)) }.map { path($0).resolved }
    }

    /// Returns the `Chart.yaml` files that an object needs, and that their directories lack.
    func missingCharts(of manifest: Manifest) -> [(field: String, file: Path)] {
        Self.entries(of: manifest).compactMap { entry in
            let directory: Path = path(entry)
            let file: Path = directory.resolved.appending(Chart.fileName)
            guard entry.isChart, own.contains(entry.source), existsHere(directory), directory.isDirectory,
                !file.exists, !file.isInEmptySubmodule
            else { return nil }
            return (entry.field, file)
        }
    }

    /// Returns the file that an Application means by `$NAME/PATH`, if that source is this repository.
    func path(withReference text: String, in manifest: Manifest) -> Path? {
        Self.entry(withReference: text, in: manifest, at: "").flatMap { owns($0.source) ? path($0) : nil }
    }

    func findings(about manifest: Manifest) -> [Finding] {
        let charts: [Finding] = missingCharts(of: manifest).map { field, file in
            let message = "\(field): \(file.relative(to: root)) does not exist in this repository"
            return manifest.finding(.missingPath, .error, at: field, message)
        }
        return charts
            + Self.entries(of: manifest).compactMap { entry in
                let path: Path = path(entry)
                guard own.contains(entry.source), root.contains(path.nearestExisting.resolved), !path.isDirectory,
                    !path.isInEmptySubmodule,
                    !(path.isFile && path.name.hasSuffix(".tgz"))
                else { return nil }
                let problem: String = path.exists ? "is not a directory" : "does not exist in this repository"
                return manifest.finding(
                    .missingPath, .error, at: entry.field, "\(entry.field): \(entry.text) \(problem)")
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
            case kustomizationKind: flux(spec, key: "path", at: "spec")
            case helmReleaseKind: flux(spec["chart"]?["spec"], key: "chart", at: "spec.chart.spec")
            case applicationKind: argo(spec, at: "spec")
            case ApplicationSet.qualifiedKind: argo(spec["template"]?["spec"], at: "spec.template.spec")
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
        let entry = Entry(source: .flux(name), field: "\(field).\(key)", text: path, isChart: key == "chart")
        return [entry] + (areOptional ? [] : components)
    }

    private static func argo(_ spec: Outline?, at field: String) -> [Entry] {
        let several: [(String, Outline?)] = (spec?["sources"]?.elements ?? []).enumerated().map {
            ("sources[\($0)]", $1)
        }
        return (several.isEmpty ? [("source", spec?["source"])] : several).compactMap { key, node in
            guard let node, node["chart"] == nil, let source = source(node), let path = node["path"]?.text
            else { return nil }
            let isChart: Bool = node["helm"].map { !$0.members.isEmpty } ?? false
            return Entry(source: source, field: "\(field).\(key).path", text: path, isChart: isChart)
        }
    }

    private static func source(_ node: Outline) -> Source? {
        // A revision that is not a string is a version number.
        let revision: String = node["targetRevision"].map { $0.text ?? "number" } ?? ""
        return node["repoURL"]?.text.map { .url($0, revision: revision) }
    }

    /// Returns the values files that an Application needs from its other sources.
    private static func values(of manifest: Manifest) -> [Entry] {
        guard manifest.identity.qualifiedKind == applicationKind else { return [] }
        return (manifest.outline?["spec"]?["sources"]?.elements ?? []).enumerated().flatMap { index, node -> [Entry] in
            guard let helm = node["helm"], helm["ignoreMissingValueFiles"]?.spelling != "true"
            else { return [] }
            return (helm["valueFiles"]?.elements ?? []).enumerated().compactMap { number, file in
                let field = "spec.sources[\(index)].helm.valueFiles[\(number)]"
                return file.text.flatMap { entry(withReference: $0, in: manifest, at: field) }
            }
        }
    }

    private static func entry(withReference text: String, in manifest: Manifest, at field: String) -> Entry? {
        let parts: [String] = text.split(separator: "/", maxSplits: 1).map(String.init)
        guard parts.count == 2, !Placeholder.isIn(parts[1]) else { return nil }
        return manifest.outline?["spec"]?["sources"]?.elements.first { $0["ref"]?.text.map { "$" + $0 } == parts[0] }
            .flatMap(source).map { Entry(source: $0, field: field, text: parts[1]) }
    }
}
