import ArgumentParser
import CommandSupport
import KubeClient
import Manifests
import OfflineValidation

struct Apply: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        abstract: "Create or change objects in a cluster, as kubectl apply --server-side does.",
        discussion: """
            Reads YAML, JSON and the output of `encode`. A field that you have removed from a file is removed from \
            its object, also if kubectl apply or `submit --apply` has written it. Objects are sent concurrently, \
            after the namespaces, CustomResourceDefinitions and other objects that they need. Each error names \
            its file and line.

                martlet-wire apply -f manifests/
                martlet-wire apply -k overlays/prod --dry-run=server
                helm template web ./chart | martlet-wire apply -n shop -f -
            """)

    enum DryRun: String, CaseIterable, ExpressibleByArgument { case none, server, client }

    @OptionGroup var input: ApplyInput
    @OptionGroup var cluster: KubeconfigOptions
    @Option(
        name: [.customShort("n", allowingJoined: true), .long],
        help: "Namespace of the objects. An object that names another one is rejected. (default: the context's)")
    var namespace: String?
    @Option(help: ArgumentHelp("Name of the manager that owns the applied fields.", valueName: "name"))
    var fieldManager: String = FieldTakeover.kubectl
    @Option(
        defaultAsFlag: true, parsing: .next,
        help: ArgumentHelp("Also change the fields of other managers, such as autoscaled replicas.", valueName: "bool"))
    var forceConflicts: Bool? = nil
    @Option(
        name: .customLong("validate"), defaultAsFlag: FieldValidation.strict, parsing: .next,
        help: ArgumentHelp(
            "strict, warn or ignore. Servers reject an unknown field in each mode, as they do for kubectl.",
            valueName: "mode"))
    var fieldValidation: FieldValidation? = nil
    @Option(
        defaultAsFlag: DryRun.server, parsing: .next,
        help: ArgumentHelp("With server, the server checks the objects and stores nothing.", valueName: "mode"))
    var dryRun: DryRun? = nil
    @Flag(help: "Apply all objects, or none if one is rejected. Needs Martlet's bulk service.")
    var atomic: Bool = false
    @Option(
        defaultAsFlag: true, parsing: .next,
        help: ArgumentHelp("Accepted for kubectl's command lines. Every apply is server-side.", valueName: "bool"))
    var serverSide: Bool? = nil

    func run() async throws {
        try await reporting {
            guard dryRun != .client else {
                throw CommandError(
                    .usage, "a server-side apply has no --dry-run=client: use --dry-run=server, or `validate` offline")
            }
            guard serverSide != false else {
                throw CommandError(.usage, "every apply is server-side: leave out --server-side=false")
            }
            let manifests = try await input.manifests()
            let kubeconfig = try await cluster.loaded()
            let named = namespace == "" ? nil : namespace
            let settings = WriteSettings(
                namespace: named ?? kubeconfig.namespace ?? "default",
                applies: true, isAtomic: atomic, isDryRun: dryRun == .server,
                fieldValidation: fieldValidation ?? .strict, forcesConflicts: forceConflicts == true,
                fieldManager: fieldManager, returnsMetadata: true)
            try await Cluster.connect(to: kubeconfig) { cluster in
                let scopes = try await Scopes(of: manifests, in: cluster)
                let placed = manifests.map { scopes.placed($0, in: settings.namespace) }
                var submission = Submission(placed, settings)
                var origins: [ObjectIdentity: Manifest.Origin] = [:]
                for (index, manifest) in placed.enumerated() {
                    if let earlier = origins.updateValue(manifest.origin, forKey: manifest.identity),
                        earlier.file != manifest.origin.file
                    {
                        submission.warn(["replaces \"\(manifest.identity.name)\" of \(earlier.place)"], about: index)
                    }
                    submission.warn(manifest.duplicateIssues, about: index)
                    guard let named, !["", named].contains(manifest.identity.namespace) else { continue }
                    submission.reject(index, manifest.namespaceMismatch(named))
                }
                try await submission.sendAndReport(by: ApplyWriter(cluster: cluster, settings: settings).write)
            }
        }
    }
}
