import Manifests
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
        let text: String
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

    /// Whether the text of a file or a template suggests an object that deploys files of a repository.
    static func mayDeploy(_ file: Path) -> Bool {
        guard file.mentions("argoproj.io/v1alpha1", "toolkit.fluxcd.io/v") else { return false }
        return file.mentions("kustomize.toolkit.fluxcd.io/v", "GitRepository")
            || file.mentions("argoproj.io/v1alpha1") && file.mentions("Application")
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

    /// Returns the file that an Application means by `$NAME/PATH`, if that source is this repository.
    func path(withReference text: String, in spec: ValueMap) -> Path? {
        Self.entry(withReference: text, in: spec).flatMap { owns($0.source) ? path($0) : nil }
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
        guard kinds.contains(manifest.identity.qualifiedKind), let spec = manifest.content?.map("spec") else {
            return []
        }
        let entries: [Entry] =
            switch manifest.identity.qualifiedKind {
            case kustomizationKind: flux(spec, key: "path")
            case helmReleaseKind: flux(spec.map("chart", "spec"), key: "chart")
            case applicationKind: argo(spec)
            default: argo(spec.map("template", "spec"))
            }
        return entries.filter { !Placeholder.isIn($0.text) }
    }

    private static func flux(_ spec: ValueMap, key: String) -> [Entry] {
        guard spec.text("sourceRef", "kind") == "GitRepository", let path = spec[key]?.asString else { return [] }
        return [Entry(source: .flux(spec.text("sourceRef", "name")), text: path)]
    }

    private static func argo(_ spec: ValueMap) -> [Entry] {
        let several: [ValueMap] = spec.maps("sources")
        return (several.isEmpty ? [spec.map("source")] : several).filter { $0["chart"] == nil }.compactMap { given in
            given["path"]?.asString.map { Entry(source: source(given), text: $0) }
        }
    }

    /// Returns the repository of an Application's source.
    static func source(_ given: ValueMap) -> Source {
        .url(given.text("repoURL"), revision: given["targetRevision"]?.scalarText ?? "")
    }

    /// Returns the values files that an Application needs from its other sources.
    private static func values(of manifest: Manifest) -> [Entry] {
        guard manifest.identity.qualifiedKind == applicationKind, let spec = manifest.content?.map("spec") else {
            return []
        }
        return spec.maps("sources").map { $0.map("helm") }.filter { $0["ignoreMissingValueFiles"] != .bool(true) }
            .flatMap { $0.texts("valueFiles") }.compactMap { entry(withReference: $0, in: spec) }
    }

    private static func entry(withReference text: String, in spec: ValueMap) -> Entry? {
        let parts: [String] = text.split(separator: "/", maxSplits: 1).map(String.init)
        guard parts.count == 2, !Placeholder.isIn(parts[1]) else { return nil }
        return spec.maps("sources").first { "$" + $0.text("ref") == parts[0] }.map {
            Entry(source: source($0), text: parts[1])
        }
    }
}
