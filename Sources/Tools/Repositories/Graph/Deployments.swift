import Manifests
import Wire

/// Says whether the sources of Flux and Argo CD are this repository.
struct Deployments {
    enum Source: Hashable {
        /// A GitRepository. Its namespace is empty if it is not known.
        case flux(String, namespace: String)
        case url(String, revision: String)
    }

    static let applicationKind = "Application.argoproj.io"
    static let helmReleaseKind = "HelmRelease.helm.toolkit.fluxcd.io"
    static let kustomizationKind = "Kustomization.kustomize.toolkit.fluxcd.io"
    static let kinds: Set<String> = [applicationKind, helmReleaseKind, kustomizationKind, ApplicationSet.qualifiedKind]
    static let remoteRemedy: String =
        "if its source is this repository, add that URL with `git remote add`, or else exclude the deployment"

    let root: Path
    private let remotes: GitRemotes
    private let repositories: [ValueMap]

    /// - Parameter units: Those below the root.
    init(root: Path, _ remotes: GitRemotes, _ units: [Unit], _ written: WrittenObjects) {
        self.root = root
        self.remotes = remotes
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

    /// Returns the specs of the GitRepositories that a source can mean.
    func specs(of source: Source) -> [ValueMap] {
        guard case .flux(let name, let namespace) = source else { return [] }
        return repositories.filter {
            $0.text("metadata", "name") == name
                && (namespace.isEmpty || [namespace, ""].contains($0.text("metadata", "namespace")))
        }.map { $0.map("spec") }
    }

    /// Returns nil if a source is this checkout, or else the way to get it rendered.
    func remedy(for source: Source) -> String? {
        let all: [(url: String, revision: String)] = places(of: source)
        if all.isEmpty { return "add its GitRepository to the files, in any directory" }
        guard all.allSatisfy({ remotes.has($0.url) }) else { return Self.remoteRemedy }
        return all.allSatisfy { remotes.follows($0.revision) } ? nil : "check out its branch, or exclude the deployment"
    }

    func isCheckout(_ source: Source) -> Bool { remedy(for: source) == nil }

    /// Whether a source is known to be another repository, and not only another revision.
    func isForeign(_ source: Source) -> Bool {
        let urls: [String] = places(of: source).map(\.url)
        return !urls.isEmpty && !urls.contains(where: remotes.mayHave)
    }

    private func places(of source: Source) -> [(url: String, revision: String)] {
        switch source {
        case .url(let url, let revision): [(url, revision)]
        case .flux: specs(of: source).map(Self.place)
        }
    }

    /// Returns the file that an Application means by `$NAME/PATH`, if that source is this repository.
    func path(withReference text: String, in spec: ValueMap) -> Path? {
        let parts: [String] = text.split(separator: "/", maxSplits: 1).map(String.init)
        guard parts.count == 2, !Placeholder.isIn(parts[1]),
            let given = spec.maps("sources").first(where: { "$" + $0.text("ref") == parts[0] })
        else { return nil }
        return isCheckout(Self.source(given)) ? root.appending("./" + parts[1]) : nil
    }

    private static func place(of spec: ValueMap) -> (url: String, revision: String) {
        let ref: ValueMap = spec.map("ref")
        let revision: String? = ["commit", "name", "semver", "tag", "branch"].compactMap { ref[$0]?.scalarText }.first
        // The artifact has the files of other repositories too.
        let hasOthers: Bool = spec["include"] != nil
        return (spec.text("url"), hasOthers ? "combined" : revision ?? "")
    }

    /// Returns the repository of an Application's source.
    static func source(_ given: ValueMap) -> Source {
        .url(given.text("repoURL"), revision: given["targetRevision"]?.scalarText ?? "")
    }
}
