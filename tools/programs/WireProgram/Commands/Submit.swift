import ArgumentParser
import CommandSupport
import KubeClient
import Manifests
import OfflineValidation
import Wire

struct Submit: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Load objects into a cluster, such as an export or many Jobs.",
        discussion: """
            Reads YAML, JSON and the output of `encode`, compressed or not. A named directory with a kustomization \
            is rendered with the kustomize or kubectl on the PATH. Creates namespaces, \
            CustomResourceDefinitions and volumes before the objects that use them. Rejected objects and warnings \
            are listed with file and line. Uses Martlet's bulk service, or the REST API of other clusters. \
            To install and change manifests, use `apply`.
            """)

    @Option(
        name: [.customShort("f"), .customLong("filename")], parsing: .upToNextOption,
        help: ArgumentHelp("Files, directories and archives; - for standard input.", valueName: "path"))
    var paths: [String]
    @OptionGroup var cluster: KubeconfigOptions
    @Option(name: .shortAndLong, help: "Namespace of objects without metadata.namespace. (default: the context's)")
    var namespace: String?
    @Flag(help: "Use server-side apply, which also changes existing objects, and by default forces conflicts.")
    var apply = false
    @Flag(
        help: "With --apply, reject an object that would change another manager's field, such as autoscaled replicas.")
    var noForceConflicts: Bool = false
    @Flag(help: "Create all objects, or none if one is rejected. Needs the bulk service.")
    var atomic = false
    @Flag(help: "Have the server check the objects, and store nothing.")
    var dryRun = false
    @Option(name: .customLong("validate"), help: FieldValidation.help)
    var fieldValidation = FieldValidation.strict

    func run() async throws {
        try await reporting {
            let manifests: [Manifest] = try await read()
            let kubeconfig = try await cluster.loaded()
            let settings = WriteSettings(
                namespace: namespace ?? kubeconfig.namespace ?? "default", applies: apply, isAtomic: atomic,
                isDryRun: dryRun, fieldValidation: fieldValidation, forcesConflicts: !noForceConflicts)
            var submission = Submission(manifests, settings, isNamespaceNamed: namespace != nil)
            try await Cluster.connect(to: kubeconfig) { cluster in
                try await submission.sendAndReport { try await cluster.write($0, settings, receive: $1) }
            }
        }
    }

    private func read() async throws -> [Manifest] {
        var list = ManifestList()
        for path in paths {
            if Kustomize.isKustomization(path) { try await list.render(path) } else { try await list.read(path) }
        }
        return try list.all().map(\.forCreate)
    }
}
