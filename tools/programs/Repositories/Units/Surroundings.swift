import Manifests

/// The rest of a repository of which only a part is named. It says how that part is deployed.
struct Surroundings {
    let layout: Layout
    let graph: IncludeGraph
    /// The units outside the named directories that may install charts.
    let units: [Unit]

    /// Returns nil if the whole repository is named, or the rest cannot matter.
    init?(of named: Layout, _ names: PathNames, without others: [String], _ options: RepositoryCheck.Options)
        throws(InputError)
    {
        let hasOutsideFiles: Bool = named.kustomizations.values.contains {
            !LoadRestrictions.outsideFiles(of: $0).isEmpty
        }
        guard !named.charts.all.isEmpty || hasOutsideFiles, let root = options.permissions.root(of: names.base),
            options.permissions.repositories.contains(root), !names.directories.contains(root)
        else { return nil }
        var reader = ObjectFiles()
        reader.skipsIgnored = true
        let layout = try Layout(
            [root.relative(to: Path(resolving: "."))], without: PathNames(others).directories, reader: &reader,
            options.settings, options.permissions)
        let graph = IncludeGraph(layout)
        self.layout = layout
        self.graph = graph
        units = layout.units.compactMap { found in
            guard !named.charts.all.isEmpty, !names.directories.contains(where: { $0.contains(found.directory) })
            else { return nil }
            var unit: Unit = found
            unit.isOutside = true
            let mayInstall: Bool = unit.files.contains { Deployments.mayInstallCharts(Path(resolving: $0.path)) }
            return unit.needsRendering || graph.isApplied(unit) && mayInstall ? unit : nil
        }
    }
}
