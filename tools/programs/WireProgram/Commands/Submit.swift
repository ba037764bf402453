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
    @Option(
        name: .shortAndLong,
        help: "Namespace of the objects. An object that names another one is rejected. (default: the context's)")
    var namespace: String?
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
                namespace: namespace ?? kubeconfig.namespace ?? "default", action: .create, isAtomic: atomic,
                dryRun: dryRun ? .server : .none, fieldValidation: fieldValidation)
            var submission = Submission(loading: manifests, settings)
            try await Cluster.connect(to: kubeconfig) { cluster in
                if let namespace { submission.confine(to: namespace, try await Scopes(of: manifests, in: cluster)) }
                var writer = LoadWriter(cluster: cluster, settings: settings)
                await submission.send { try await writer.write($0, receive: $1) }
                try submission.report(withSummary: true)
            }
        }
    }

    private func read() async throws -> [Manifest] {
        var list = ManifestList()
        for path in paths { try await list.readOrRender(path) }
        return try list.all().map(\.forCreate)
    }
}
