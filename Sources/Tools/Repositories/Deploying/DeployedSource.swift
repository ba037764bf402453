import Manifests
import OfflineValidation
import Wire

/// Reads one source of an Argo CD Application, a Flux Kustomization or a HelmRelease.
struct DeployedSource {
    struct Context {
        let deployments: Deployments
        /// The objects that are applied with the deploying one, and then those of the units that lead to it.
        let neighbors: [Manifest]
        let written: WrittenObjects
        let options: RepositoryCheck.Options
    }

    /// Nil if the source has no objects.
    var source: Unit.Source? = .unavailable
    var directory: Path
    /// The manifests of a plain directory.
    var files: [Path] = []
    var deployment: Deployment
    var release: Release
    /// Errors that prevent the rendering, and warnings about what it leaves out.
    private(set) var findings: [Finding] = []
    let manifest: Manifest
    let spec: ValueMap
    let context: Context
    /// The object itself, or the ApplicationSet that generates it.
    private let declaring: Manifest

    init(_ manifest: Manifest, declaredBy declaring: Manifest, _ context: Context) {
        self.manifest = manifest
        self.declaring = declaring
        self.context = context
        spec = manifest.content?.map("spec") ?? ValueMap()
        let file = Path(resolving: declaring.origin.file)
        directory = file.parent
        release = Release(chart: file.parent, origin: .deployment)
        deployment = Deployment(
            title: "\(manifest.identity.kind) \(manifest.identity.name)", root: context.deployments.root, file: file,
            definition: [.string(manifest.identity.title), .map(spec)])
    }

    var deployments: Deployments { context.deployments }
    var permissions: Permissions { context.options.permissions }

    /// Returns the sources of each deployment that an object stands for.
    static func all(of manifest: Manifest, _ context: Context) -> [[DeployedSource]] {
        guard Deployments.kinds.contains(manifest.identity.qualifiedKind) else { return [] }
        var deployed = DeployedSource(manifest, declaredBy: manifest, context)
        if let set = ApplicationSet(manifest) {
            for gap in set.gaps.sorted() { deployed.leaveOut(gap, at: "spec.generators") }
            deployed.deployment.inputs = set.directories.map { context.deployments.root.appending("./\($0)") }
            deployed.addInputs(namedIn: deployed.spec)
            for given in set.sources where !given.text("path").isEmpty && !Placeholder.isIn(given.text("path")) {
                let path: Path = context.deployments.root.appending("./" + given.text("path"))
                guard !path.exists, context.deployments.isCheckout(Deployments.source(given)),
                    deployed.permissions.permitsReading(path), !path.isInEmptySubmodule
                else { continue }
                deployed.rejectMissing(path, at: "spec.template")
            }
            return set.applications.map { DeployedSource($0, declaredBy: manifest, context).applicationSources }
                + (set.gaps.isEmpty ? [] : [[deployed]])
        }
        switch manifest.identity.qualifiedKind {
        case Deployments.helmReleaseKind: deployed.readHelmRelease()
        case Deployments.kustomizationKind: deployed.readFluxKustomization()
        default: return [deployed.applicationSources]
        }
        deployed.addInputs(namedIn: deployed.spec)
        return [[deployed]]
    }

    /// Returns nil for a name that is empty, or that another tool completes.
    static func known(_ names: String...) -> String? {
        names.first { !$0.isEmpty }.flatMap { Placeholder.isIn($0) ? nil : $0 }
    }

    /// Records a difference between what is rendered and what is deployed.
    mutating func leaveOut(_ reason: String, at field: String, remedy: String? = nil) {
        release.mayLackValues = true
        let message = "not checked: \(deployment.title) is not rendered as deployed, because \(reason)"
        findings.append(declaring.finding(.notRendered, .warning, at: field, message, suggestion: remedy))
    }

    /// - Parameter known: The keys that are applied, or that have no effect on the objects, separated by spaces.
    mutating func leaveOutKeys(of map: ValueMap, at field: String, otherThan known: String) {
        for key in map.keys(otherThan: known) { leaveOut("\(field).\(key) is not supported", at: "\(field).\(key)") }
    }

    mutating func reject(_ rule: Rule, _ problem: String, at field: String) {
        findings.append(declaring.finding(rule, .error, at: field, "\(field): \(problem)"))
    }

    /// Returns the GitRepository that a reference of Flux names, or nil if it names another kind.
    func gitSource(_ reference: ValueMap) -> Deployments.Source? {
        let namespace: String = Self.known(reference.text("namespace"), manifest.identity.namespace) ?? ""
        return reference.text("kind") == "GitRepository" ? .flux(reference.text("name"), namespace: namespace) : nil
    }

    /// Sets ``directory`` to a path of this repository. Returns whether that can be rendered.
    mutating func enter(_ text: String, of origin: Deployments.Source?, at field: String) -> Bool {
        let path: Path = deployments.root.appending("./\(Placeholder.fixedPart(of: text))")
        if origin.map(deployments.isCheckout) != true {
            let other = "may be another revision or repository"
            leaveOut(
                "its source " + (origin == nil ? "is an artifact" : other), at: field,
                remedy: origin.flatMap(deployments.remedy))
            // An artifact can be built from this checkout, and another revision gets its changes later.
            if origin.map(deployments.isForeign) != true, permissions.permitsReading(path), path.isDirectory {
                deployment.inputs.append(path.resolved)
            }
        } else if Placeholder.isIn(text) || !permissions.permitsReading(path) || path.isInEmptySubmodule {
            if permissions.permitsReading(path) { deployment.inputs.append(path.resolved) }
            leaveOut("\(text) is not a path of this checkout", at: field)
        } else if path.isDirectory {
            directory = path.resolved
            release.chart = directory
            return true
        } else if path.isFile, path.name.hasSuffix(".tgz") {
            deployment.inputs.append(path.resolved)
            leaveOut("its chart is an archive", at: field)
        } else {
            rejectMissing(path, at: field)
        }
        return false
    }

    /// Returns the chart in ``directory``.
    mutating func localChart(at field: String) -> Chart? {
        let chart: Chart? = Chart(in: directory, permissions)
        if chart == nil { rejectMissing(directory.appending(Chart.fileName), at: field) }
        return chart
    }

    /// The source then has no objects.
    private mutating func rejectMissing(_ path: Path, at field: String) {
        let problem: String = path.exists ? "is not a directory" : "does not exist in this repository"
        reject(.missingPath, "\(path.relative(to: deployments.root)) \(problem)", at: field)
        deployment.inputs.append(path)
        source = .files
    }

    /// Makes a kustomization the source, with the fields that the controller adds to it.
    mutating func build(_ top: Kustomization, with overlay: ValueMap, ignoresMissingComponents: Bool) {
        var overlay: ValueMap = overlay
        if ignoresMissingComponents {
            let components: [String] = overlay.texts("components").filter { directory.appending($0).exists }
            overlay["components"] = .list(components.map(Value.string))
        }
        deployment.definition.append(.map(overlay))
        source = .kustomization(top.edited(with: overlay).closure { Kustomization(in: $0, permissions) })
    }

    /// Returns the entries of a directory that may be deployed.
    func visibleEntries(of directory: Path) -> [Path] {
        directory.entries.filter {
            context.options.tracked.reasonToSkip($0) == nil && !($0.isLink && $0.isDirectory)
                && permissions.permitsReading($0)
                && !context.options.settings.excludes($0)
        }
    }

    /// Returns the object that a reference of Flux names: a neighbor, or else the only one in the files, if unpatched.
    mutating func object(_ reference: ValueMap) -> Manifest? {
        let namespace: String = reference["namespace"]?.asString ?? manifest.identity.namespace
        func isMeant(_ other: Manifest) -> Bool {
            other.identity.kind == reference.text("kind") && other.identity.name == reference.text("name")
                && (namespace.isEmpty || [namespace, ""].contains(other.identity.namespace))
        }
        let wanted = Deployment.Reference(kind: reference.text("kind"), name: reference.text("name"))
        let candidates: [Manifest] =
            context.neighbors.first(where: isMeant).map { [$0] }
            ?? (context.written.mayEdit(wanted) ? [] : context.written.all(ofKind: wanted.kind).filter(isMeant))
        guard let found = candidates.first, let content = found.content,
            candidates.allSatisfy({ $0.content == content })
        else {
            deployment.unresolved.append(wanted)
            return nil
        }
        deployment.definition.append(.map(content))
        deployment.inputs.append(Path(resolving: found.origin.file))
        return found
    }

    /// Returns a file that the object names, if it exists.
    ///
    /// - Parameter path: Nil if it is not known, or not in this repository.
    mutating func file(_ path: Path?, at field: String, isOptional: Bool) -> Path? {
        guard let path, deployments.root.contains(path.nearestExisting.resolved), !path.isInEmptySubmodule else {
            let remedy: String? = path == nil && spec["sources"] != nil ? Deployments.remoteRemedy : nil
            leaveOut("\(field) is not a file of this checkout", at: field, remedy: remedy)
            return nil
        }
        if path.isFile { return path.resolved }
        guard !isOptional else { return nil }
        reject(.missingPath, "\(path.relative(to: deployments.root)) does not exist in this repository", at: field)
        return path
    }

    mutating func addValues(_ text: String, at field: String) {
        do throws(ConfigurationFile.Problem) { _ = try ConfigurationFile(Array(text.utf8)) } catch {
            if text.contains("${") || TemplateText.explainsSyntaxError(in: Array(text.utf8)) {
                return leaveOut("its values are a template", at: field)
            }
            reject(.syntax, "in its values, \(error)", at: field)
        }
        release.inlineValues.append(Array(text.utf8))
    }
}
