import Manifests

/// The rest of a repository of which only a part is named. It says how that part is deployed.
struct Surroundings {
    let layout: Layout
    let graph: IncludeGraph
    /// The units outside the named directories that may deploy others.
    let units: [Unit]

    /// Returns nil if the whole repository is named, or no directory is.
    init?(of names: PathNames, without others: [String], _ options: RepositoryCheck.Options)
        throws(InputError)
    {
        guard !names.directories.isEmpty, let root = options.permissions.root(of: names.base),
            options.permissions.repositories.contains(root), !names.directories.contains(root)
        else { return nil }
        let layout = try Layout(
            [root.relative(to: Path(resolving: "."))], without: PathNames(others).directories, options)
        let graph = IncludeGraph(layout)
        self.layout = layout
        self.graph = graph
        units = layout.units.compactMap { found in
            guard !names.directories.contains(where: { $0.contains(found.directory) })
            else { return nil }
            var unit: Unit = found
            unit.isOutside = true
            let mayDeploy: Bool = unit.files.contains { Deployments.mayDeploy(Path(resolving: $0.path)) }
            return unit.needsRendering || graph.isApplied(unit) && mayDeploy ? unit : nil
        }
    }
}
