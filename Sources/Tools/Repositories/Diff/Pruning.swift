import Manifests
import Wire

/// Says what becomes of the objects that leave an earlier unit: they are deleted, they stay, or the files do not tell.
struct Pruning {
    /// The units of each version, by their IDs in the current one.
    let old: [Unit.ID: Unit]
    let new: [Unit.ID: Unit]
    let trees: Trees

    /// Returns the new units that may take over the objects of a removed one. Only the cluster knows whether they do.
    func successors(of unit: Unit) -> [Unit] {
        guard new[trees.current(unit.id)] == nil else { return [] }
        return unit.deployment == nil ? releases(after: unit) : deployments(after: unit)
    }

    /// Whether an earlier unit belongs to a deployment that is deleted without its objects.
    func isOrphaned(_ unit: Unit) -> Bool {
        (unit.ancestors + [unit.id]).map(trees.current).contains { id in
            guard new[id] == nil, let deployment = old[id]?.deployment, deployment.orphans else { return false }
            return !new.contains { old[$0.key] == nil && $0.value.deployment?.title == deployment.title }
        }
    }

    /// Whether an object that leaves an earlier unit stays in the cluster.
    func keeps(_ manifest: Manifest, of unit: Unit) -> Bool { keepsObjects(unit) || isProtected(manifest, in: unit) }

    /// A values file that no deployment names can be renamed without a change of its release.
    private func releases(after unit: Unit) -> [Unit] {
        func hasUnnamedValues(_ unit: Unit) -> Bool { [.environment, .test].contains(unit.release?.origin) }
        guard hasUnnamedValues(unit) else { return [] }
        let chart: Path = trees.current(unit.directory)
        return new.values.filter { old[$0.id] == nil && $0.directory == chart && hasUnnamedValues($0) }
    }

    /// All objects that lead to the unit still exist, but have other parents, values files or directories.
    private func deployments(after unit: Unit) -> [Unit] {
        guard let own = unit.owners.last else { return [] }
        let start: Path = trees.current(unit.start)
        func units(of owner: ObjectIdentity) -> [Unit] {
            new.values.filter { other in
                other.owners.suffix(1).contains { PreviousVersions.mayBeSame($0, owner) }
                    && (other.start == start || old[other.id] == nil && !isInAnotherCluster(other, than: unit))
            }
        }
        let found: [Unit] = units(of: own).filter { old[$0.id] == nil }
        let isReplaced: Bool = found.contains { $0.start == start && PreviousVersions.isReplaced(unit, by: $0) }
        return !isReplaced && unit.owners.allSatisfy { !units(of: $0).isEmpty } ? found : []
    }

    /// A cluster has one object of each name, so two parents of one name that exist at once are in two clusters.
    private func isInAnotherCluster(_ other: Unit, than earlier: Unit) -> Bool {
        earlier.ancestors.compactMap { new[trees.current($0)]?.owners.last }.contains { parent in
            other.owners.dropLast().contains { PreviousVersions.mayBeSame($0, parent) }
        }
    }

    /// Holds whichever version Flux applies first.
    private func keepsObjects(_ unit: Unit) -> Bool {
        guard let deployment = unit.deployment, !deployment.mayPrune else { return false }
        if let current = new[trees.current(unit.id)]?.deployment { return !current.mayPrune }
        return deployment.orphans
            && !new.values.contains { $0.deployment?.title == deployment.title && $0.deployment?.mayPrune == true }
    }

    /// Each tool obeys only its own annotation.
    private func isProtected(_ manifest: Manifest, in unit: Unit) -> Bool {
        let metadata: Outline? = manifest.outline?["metadata"]
        func annotation(_ key: String) -> String { metadata?["annotations"]?[key]?.text ?? "" }
        let isKeptByHelm: Bool = annotation("helm.sh/resource-policy") == "keep"
        if unit.isOfFlux {
            let key: String = "kustomize.toolkit.fluxcd.io/prune"
            return annotation(key) == "disabled" || metadata?["labels"]?[key]?.text == "disabled"
        }
        let deployer: String? = unit.owners.last?.qualifiedKind
        guard deployer == Deployments.applicationKind else {
            return deployer == Deployments.helmReleaseKind && isKeptByHelm
        }
        let options: [Substring] = annotation("argocd.argoproj.io/sync-options").split { $0 == "," || $0 == " " }
        let survivesDeletion: Bool = isKeptByHelm || options.contains("Delete=false")
        return options.contains("Prune=false") && (survivesDeletion || new[trees.current(unit.id)] != nil)
    }
}
