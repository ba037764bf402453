/// What the text of a chart says about its objects, before it is rendered.
struct ChartTraits {
    /// Whether it may have Applications or HelmReleases.
    let deploys: Bool
    let definesKinds: Bool
    /// Whether it may have Flux Kustomizations.
    let patchesObjects: Bool
    let hasDependencies: Bool
    /// The directories of its dependencies in the repository.
    let dependencies: [Path]

    init(_ chart: Chart, _ charts: LocalCharts) {
        let sources: [Chart] = chart.dependencies.compactMap { charts.source(of: $0, in: chart) }
        let templates: [Path] = chart.templates
        let values: [Path] = [chart.valuesFile].filter(charts.permissions.permitsReading)
        deploys = (templates + values + sources.flatMap(\.templates)).contains(where: Deployments.mayInstallCharts)
        definesKinds = templates.contains { $0.mentions("CustomResourceDefinition") }
        patchesObjects = templates.contains { $0.mentions("kustomize.toolkit.fluxcd.io/") }
        hasDependencies = !chart.dependencies.isEmpty || chart.directory.appending("charts").exists
        dependencies = sources.map(\.directory)
    }
}
