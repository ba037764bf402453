import Manifests
import Wire

/// Recognizes documents that have an apiVersion and a kind, but are never sent to an API server.
enum OtherTools {
    /// These groups and their subdomains configure tools, in documents that look like custom resources.
    private static let groups = [
        "config.k8s.io", "config.kubernetes.io", "kubeadm.k8s.io", "audit.k8s.io", "kind.x-k8s.io", "k3d.io",
        "backstage.io", "eksctl.io", "fn.kpt.dev", "krew.googlecontainertools.github.com", "meta.pkg.crossplane.io",
        "scorecard.operatorframework.io", "cli.kyverno.io", "chainsaw.kyverno.io", "kuttl.dev", "viaduct.ai",
        "k0sctl.k0sproject.io", "score.dev", "tanka.dev",
    ]
    private static let builtInKinds = Set(Schema.resourceTypes.map(\.kind))
    private static let builtInGroups = Set(Schema.resourceTypes.map(\.group) + ["extensions"]).subtracting([""])

    /// How the names of files begin that configure tools which deploy nothing to Kubernetes, without a leading dot.
    private static let fileNames: [String] = [
        "docker-compose", "compose.", "renovate.json", "renovaterc", "dependabot.", "package.json", "package-lock.",
        "pnpm-", "tsconfig", "jsconfig", "composer.", "eslintrc", "prettierrc", "markdownlint", "yamllint", "golangci",
        "goreleaser", "pre-commit-", "mkdocs.", "readthedocs.", "codecov.", "devcontainer.", "openapi.", "swagger.",
        "artifacthub-", "release-please-", "releaserc", "ct.yaml", "cr.yaml", "gitlab-ci.", "travis.", "drone.yml",
        "martlet.yaml", "sops.yaml", "Taskfile.", "action.y",
    ]

    /// Whether the name of a file is that of another tool's configuration, and its content does not contradict that.
    static func isConfiguration(_ file: Path) -> Bool {
        if file.name == RepositorySettings.fileName { return true }
        if ["workflows", "ISSUE_TEMPLATE"].contains(file.parent.name), file.parent.parent.name == ".github" {
            return true
        }
        // A suite of helm-unittest.
        if file.name.hasSuffix("_test.yaml"), file.topKeys.contains("tests") { return true }
        let name: Substring = file.name.trimmingPrefix(".")
        let isKnown: Bool =
            fileNames.contains { name.hasPrefix($0) } || [".github", ".circleci"].contains(file.parent.name)
        return isKnown && !name.contains("values") && file.parent.name != "values" && !file.mentions("apiVersion")
    }

    /// Whether all that a file has is known to belong to other tools.
    static func owns(file: Path) -> Bool {
        if isConfiguration(file) { return true }
        guard file.isFile, !Kustomization.fileNames.contains(file.name), let bytes = try? file.read() else {
            return false
        }
        let entries: [ManifestReader.Entry] = ManifestReader.read(bytes, file: file.name)
        return !entries.isEmpty && entries.allSatisfy { $0.manifest.map(owns(_:)) == true }
    }

    static func owns(_ manifest: Manifest) -> Bool {
        let identity: ObjectIdentity = manifest.identity
        if manifest.outline?["metadata"]?["annotations"]?["config.kubernetes.io/local-config"]?.text == "true" {
            return true
        }
        guard Schema.kind(identity.apiVersion, identity.kind) == nil else { return false }
        let group: String = identity.group
        if identity.isCustom { return groups.contains { group == $0 || group.hasSuffix(".\($0)") } }
        // A kubeconfig.
        if identity.apiVersion == "v1" { return identity.kind == "Config" && identity.name.isEmpty }
        // No cluster can serve `skaffold/v3` or `builtin`, but `app/v1` with a Deployment is a mistake.
        return !builtInGroups.contains(group) && !builtInKinds.contains(identity.kind)
            && Spelling.closest(to: identity.kind, in: builtInKinds) == nil
            && (identity.name.isEmpty || manifest.outline?["spec"] == nil)
    }

    static func owns(entry: ManifestReader.Entry) -> Bool {
        switch entry {
        case .success(let manifest): owns(manifest)
        case .failure(let problem): if case .foreign = problem.cause { true } else { false }
        }
    }

    /// Whether a document of a kind without a definition is a report or a configuration file.
    static func lacksObjectFields(_ manifest: Manifest) -> Bool {
        guard let keys = manifest.outline?.members.map(\.key) else { return false }
        return !keys.contains("metadata") && !keys.contains("spec") && Spelling.closest(to: "metadata", in: keys) == nil
    }
}
