import Manifests
import Wire

/// Says whether the sources of Flux and Argo CD are this repository.
struct Deployments {
    enum Source: Hashable {
        /// The name of a GitRepository.
        case flux(String)
        case url(String, revision: String)
    }

    static let applicationKind = "Application.argoproj.io"
    static let helmReleaseKind = "HelmRelease.helm.toolkit.fluxcd.io"
    static let kustomizationKind = "Kustomization.kustomize.toolkit.fluxcd.io"
    static let kinds: Set<String> = [applicationKind, helmReleaseKind, kustomizationKind, ApplicationSet.qualifiedKind]

    let root: Path
    private let remotes: GitRemotes
    private let repositories: [ValueMap]

    /// - Parameter units: Those below the root.
    init(root: Path, _ units: [Unit], _ written: WrittenObjects) {
        self.root = root
        remotes = GitRemotes(root: root)
        let manifests: [Manifest] = units.filter { !$0.isNamed }.flatMap(\.manifests)
        var found: [Manifest] = manifests.filter { $0.identity.kind == "GitRepository" }
        if manifests.contains(where: { $0.identity.group.hasSuffix(".fluxcd.io") }) {
            // The unit of a source may not be rendered yet.
            let known = Set(found.map(\.identity.name))
            found += written.all(ofKind: "GitRepository").filter { !known.contains($0.identity.name) }
        }
        repositories = found.filter { $0.identity.group == "source.toolkit.fluxcd.io" }.compactMap(\.content)
    }

    /// Whether the text of a file or a template suggests an object that deploys files of a repository.
    static func mayDeploy(_ file: Path) -> Bool {
        guard file.mentions("argoproj.io/v1alpha1", "toolkit.fluxcd.io/v") else { return false }
        return file.mentions("kustomize.toolkit.fluxcd.io/v", "GitRepository")
            || file.mentions("argoproj.io/v1alpha1") && file.mentions("Application")
    }

    /// Returns the specs of the GitRepositories of a name.
    func specs(ofRepository name: String) -> [ValueMap] {
        repositories.filter { $0.text("metadata", "name") == name }.map { $0.map("spec") }
    }

    /// Whether a source has a path of this checkout. If its URL does not tell, the path must exist below the root.
    func has(_ path: Path, in source: Source) -> Bool {
        let answers: Set<Bool?> = Set(
            places(of: source).map { remotes.follows($0.revision) ? remotes.has($0.url) : false })
        return answers == [true]
            || !answers.contains(false) && path != root && path.exists && root.contains(path.resolved)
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

    /// Returns the file that an Application means by `$NAME/PATH`, if that source is this repository.
    func path(withReference text: String, in spec: ValueMap) -> Path? {
        let parts: [String] = text.split(separator: "/", maxSplits: 1).map(String.init)
        guard parts.count == 2, !Placeholder.isIn(parts[1]),
            let given = spec.maps("sources").first(where: { "$" + $0.text("ref") == parts[0] })
        else { return nil }
        let path: Path = root.appending("./" + parts[1])
        return has(path, in: Self.source(given)) ? path : nil
    }

    private static func place(of repository: ValueMap) -> (url: String, revision: String) {
        let ref: ValueMap = repository.map("spec", "ref")
        let revision: String? = ["commit", "name", "semver", "tag", "branch"].compactMap { ref[$0]?.scalarText }.first
        // The artifact has the files of other repositories too.
        let hasOthers: Bool = repository[at: "spec", "include"] != nil
        return (repository.text("spec", "url"), hasOthers ? "combined" : revision ?? "")
    }

    /// Returns the repository of an Application's source.
    static func source(_ given: ValueMap) -> Source {
        .url(given.text("repoURL"), revision: given["targetRevision"]?.scalarText ?? "")
    }
}
