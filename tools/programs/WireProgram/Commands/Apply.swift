import ArgumentParser
import CommandSupport
import Manifests
import OfflineValidation
import Wire

struct Apply: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        abstract: "Create or change objects in a cluster, as kubectl apply does.",
        discussion: """
            Reads YAML, JSON and the output of `encode`, and prints for each object whether it was created, \
            configured or unchanged. A field that you have removed from a file is removed from its object. The \
            values in the files replace those of other clients, unless you pass --server-side. Namespaces, \
            CustomResourceDefinitions and other prerequisites are sent first. Each error names its file and line.

                martlet-wire apply -f manifests/
                martlet-wire apply -k overlays/prod --dry-run=server
                martlet-wire apply -n shop -f manifests/ --prune --applyset shop
                helm template web ./chart | martlet-wire apply -n shop -f -

            -n names the namespace of the objects, and rejects those of another one. kubectl's other global flags \
            work too, also before the command.
            """)

    @OptionGroup var flags: ApplyFlags
    @Option(
        name: .customLong("validate"), defaultAsFlag: FieldValidation.strict, parsing: .next,
        help: ArgumentHelp(
            "strict, warn or ignore. With --server-side, an unknown field is rejected in each mode.",
            valueName: "mode"))
    var fieldValidation: FieldValidation? = nil
    @Option(
        defaultAsFlag: DryRun.client, parsing: .next,
        help: ArgumentHelp(
            "With server, the server checks the objects and stores nothing. With client or no value, they are not sent.",
            valueName: "mode"))
    var dryRun: DryRun? = nil
    @Flag(help: "Apply all objects on the server, or none if one is rejected. Needs Martlet's bulk service.")
    var atomic: Bool = false
    @Option(
        name: .shortAndLong,
        help: ArgumentHelp(
            "Print the names or the stored objects: name, json, yaml or jsonpath=TEMPLATE.", valueName: "format"),
        transform: { try ResultFormat($0) })
    var output: ResultFormat?
    @Flag(help: "Keep metadata.managedFields in the printed objects.")
    var showManagedFields: Bool = false
    @Flag(help: "Wait until the pruned objects are gone. As in kubectl, it does not wait for rollouts.")
    var wait: Bool = false
    @Flag(help: "With --prune, prune whatever a client-side apply has written, regardless of its labels.")
    var all: Bool = false
    @Flag(help: "Name the command and its files in the annotation kubernetes.io/change-cause.")
    var record: Bool = false
    @Flag(help: "Delete and create an object again if it cannot be changed, such as a Job with a new image.")
    var force: Bool = false
    @OptionGroup var pruning: DeletionFlags

    func validate() throws {
        let isLimited: Bool = !flags.applyset.isEmpty || !flags.objects.selector.isEmpty
        if all, isLimited { throw ValidationError("--all conflicts with --selector and --applyset") }
        if flags.prune, !all, !isLimited { throw ValidationError("--prune needs --applyset, --selector or --all") }
        if force, atomic || flags.isServerSide {
            throw ValidationError("--force does not work with --server-side, --force-conflicts or --atomic")
        }
        if force, flags.prune { throw ValidationError("--force does not work with --prune: remove one of them") }
        if flags.prunesByAnnotation, flags.isServerSide {
            throw ValidationError("--prune finds the objects of a server-side apply only with --applyset")
        }
        if atomic, flags.serverSide == false { throw ValidationError("--atomic needs --server-side") }
        if atomic, flags.prune {
            throw ValidationError("--prune is not a part of an --atomic batch: remove one of them")
        }
        if dryRun == .client, atomic || flags.isServerSide {
            throw ValidationError("a client dry run does not work with a server-side apply: use --dry-run=server")
        }
    }

    func run() async throws { try await reporting(failingWith: .failure) { try await apply(isQuiet: false) } }

    /// - Parameter isQuiet: Whether a summary on standard error replaces the output.
    func apply(isQuiet: Bool) async throws {
        try await flags.objects.connect(needsBulkService: atomic, stopsAtForeignDocument: atomic || isQuiet) {
            try await apply($0, isQuiet: isQuiet)
        }
    }

    private func apply(_ objects: PlacedObjects, isQuiet: Bool) async throws {
        guard !objects.manifests.isEmpty else {
            throw CommandError("no objects passed to apply: none matches --selector \(flags.objects.selector)")
        }
        let format: ResultFormat = output ?? .lines
        var settings: WriteSettings = flags.settings(for: objects, dryRun: dryRun ?? DryRun.none)
        settings.isAtomic = atomic
        settings.fieldValidation = fieldValidation ?? .strict
        settings.returnsObjects = format.hasObjects
        let compares: Bool = format == .lines && !isQuiet
        let application = try await Application(
            of: record ? recorded(objects) : objects, flags, settings, compares: compares,
            replacement: force ? pruning : nil)
        if !isQuiet {
            try format.write(
                lines: application.objects.map { object in
                    let identity: ObjectIdentity = object.manifest.identity
                    return (identity, "\(identity.reference) \(object.change.rawValue)\(settings.dryRun.note)")
                })
        }
        try application.submission.report(withSummary: isQuiet)
        var documents: [[[UInt8]]] = [application.objects.map { $0.after?.object ?? $0.manifest.bytes }]
        guard flags.prune, !objects.hasForeignDocuments else {
            return try format.write(documents: documents, showsManagedFields: showManagedFields)
        }
        let (obsolete, denial) = try await application.obsolete()
        let pruned: Submission = await prune(obsolete, from: objects, settings.dryRun)
        let gone: [Manifest] = pruned.accepted.map { pruned.manifests[$0.index] }
        documents += gone.map { [$0.bytes] }
        try format.write(lines: gone.map { ($0.identity, "\($0.identity.reference) pruned\(settings.dryRun.note)") })
        try format.write(documents: documents, showsManagedFields: showManagedFields)
        try pruned.report()
        if let denial { throw CommandError(denial) }
        guard !settings.isDryRun else { return }
        try await application.applySet?.record(keepingFormer: false)
        if wait { try await pruning.wait(for: pruned, in: objects.cluster) }
    }

    /// Leaves out the other flags, which may have credentials.
    private func recorded(_ objects: PlacedObjects) throws -> PlacedObjects {
        let input: ApplyInput = flags.objects.input
        let sources: [String] =
            input.kustomize.isEmpty ? input.paths.map { "--filename=\($0)" } : ["--kustomize=\(input.kustomize)"]
        let cause: Value = .string("martlet-wire apply \(sources.joined(separator: " ")) --record=true")
        var result: PlacedObjects = objects
        for (index, manifest) in objects.manifests.enumerated() {
            var object: ValueMap = try manifest.tree()
            object[at: "metadata", "annotations", "kubernetes.io/change-cause"] = cause
            result.manifests[index].bytes = Value.map(object).json
        }
        return result
    }

    private func prune(_ manifests: [Manifest], from objects: PlacedObjects, _ dryRun: DryRun) async -> Submission {
        var deletion: Deletion = pruning.deletion
        deletion.ignoresMissing = true
        deletion.checksUID = true
        let settings = WriteSettings(namespace: objects.namespace, action: .delete(deletion), dryRun: dryRun)
        var submission = Submission(manifests, settings)
        await submission.send { try await objects.cluster.write($0, settings, receive: $1) }
        return submission
    }
}
