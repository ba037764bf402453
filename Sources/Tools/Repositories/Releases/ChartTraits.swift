/// What the text of a chart says about its objects, before it is rendered.
struct ChartTraits {
    /// Whether it may have objects that deploy files of the repository.
    let deploys: Bool
    let definesKinds: Bool
    let hasDependencies: Bool

    init(_ chart: Chart, _ charts: LocalCharts) {
        let sources: [Chart] = chart.dependencies.compactMap { charts.source(of: $0, in: chart) }
        let templates: [Path] = chart.templates
        let values: [Path] = [chart.valuesFile].filter(charts.permissions.permitsReading)
        deploys = (templates + values + sources.flatMap(\.templates)).contains(where: Deployments.mayDeploy)
        definesKinds = templates.contains { $0.mentions("CustomResourceDefinition") }
        hasDependencies = !chart.dependencies.isEmpty || chart.directory.appending("charts").exists
    }
}
