import Manifests
import OfflineValidation
import Wire

/// A release as an Argo CD Application or a Flux HelmRelease describes it.
struct DeployedRelease {
    var release: Release
    /// Why the chart cannot be rendered, at the lines of the object.
    private(set) var problems: [Finding] = []
    let manifest: Manifest
    let deployments: Deployments

    init(of chart: Path, by manifest: Manifest, _ deployments: Deployments) {
        release = Release(chart: chart, origin: Release.Origin(manifest))
        self.manifest = manifest
        self.deployments = deployments
    }

    /// Returns the releases of this repository's charts that an object installs.
    ///
    /// - Parameter neighbors: The objects that are applied with it.
    static func all(of manifest: Manifest, among neighbors: [Manifest], _ deployments: Deployments)
        -> [DeployedRelease]
    {
        switch manifest.identity.qualifiedKind {
        case Deployments.applicationKind: argo(manifest, deployments)
        case Deployments.helmReleaseKind: flux(manifest, among: neighbors, deployments).map { [$0] } ?? []
        default: []
        }
    }

    /// Returns nil for a name that is empty, or that another tool completes.
    static func known(_ names: String...) -> String? {
        names.first { !$0.isEmpty }.flatMap { Placeholder.isIn($0) ? nil : $0 }
    }

    /// Returns a file that the object names, if it exists.
    ///
    /// - Parameter path: Nil if it is not known, or not in this repository.
    mutating func file(_ path: Path?, at field: String, isOptional: Bool) -> Path? {
        guard let path, deployments.root.contains(path.nearestExisting.resolved), !path.isInEmptySubmodule else {
            release.mayLackValues = true
            return nil
        }
        if path.isFile { return path.resolved }
        guard !isOptional else { return nil }
        let message = "\(field): \(path.relative(to: deployments.root)) does not exist in this repository"
        problems.append(manifest.finding(.missingPath, .error, at: field, message))
        return path
    }

    mutating func addValues(_ text: String, at field: String) {
        do throws(ConfigurationFile.Problem) { _ = try ConfigurationFile(Array(text.utf8)) } catch {
            problems.append(manifest.finding(.syntax, .error, at: field, "\(field): in its values, \(error)"))
        }
        release.inlineValues.append(Array(text.utf8))
    }
}
