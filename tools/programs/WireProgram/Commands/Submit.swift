import ArgumentParser
import CommandSupport
import KubeClient
import Manifests
import OfflineValidation
import Posix
import Wire

struct Submit: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Create objects from files in a cluster.",
        discussion: """
            Reads YAML, JSON and the output of `encode`, compressed or not. A named directory with a kustomization \
            is rendered with the kustomize or kubectl on the PATH. Creates namespaces, \
            CustomResourceDefinitions and volumes before the objects that use them. Rejected objects and warnings \
            are listed with file and line. Uses Martlet's bulk service, or the REST API of other clusters.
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
    var fieldValidation = FieldValidation.warn

    /// The lines of the fields take more memory than an object, and only improve messages.
    private static let outlinesMax = 10_000

    func run() async throws {
        var isRejected = false
        try await reporting {
            let manifests: [Manifest] = try await read()
            let kubeconfig = try await cluster.loaded()
            let settings = WriteSettings(
                namespace: namespace ?? kubeconfig.namespace ?? "default", applies: apply, isAtomic: atomic,
                isDryRun: dryRun, fieldValidation: fieldValidation, forcesConflicts: !noForceConflicts)
            var submission = Submission(manifests, settings, isNamespaceNamed: namespace != nil)
            do {
                try await Cluster.connect(to: kubeconfig) { try await submission.send(to: $0) }
            } catch {
                for line in submission.messages { LogOutput.writeLine(line) }
                throw error
            }
            for line in submission.messages + [submission.summary] { LogOutput.writeLine(line) }
            isRejected = submission.hasRejections || submission.unknownCount > 0
        }
        if isRejected { throw ExitCode.failure }
    }

    private func read() async throws -> [Manifest] {
        var manifests: [Manifest] = []
        func add(_ entry: ManifestReader.Entry) throws {
            var manifest: Manifest = try entry.mapError { CommandError($0, at: $0.origin.place) }.get()
            // As in kubectl. For an apply, it is a precondition.
            if !apply { manifest = manifest.removingMetadata("resourceVersion") }
            if manifests.count >= Self.outlinesMax { manifest.outline = nil }
            manifests.append(manifest)
        }
        var files = ObjectFiles()
        // A later version of an object replaces an earlier one, so the paths keep their order.
        var plainPaths: [String] = []
        for path in paths {
            guard let rendered = try await Kustomize.render(path) else {
                plainPaths.append(path)
                continue
            }
            for file in try files.plainFiles(at: plainPaths) { try files.read(file, add) }
            plainPaths = []
            try ManifestReader.read(rendered, file: "\(path) (rendered)").forEach(add)
        }
        for file in try files.plainFiles(at: plainPaths) { try files.read(file, add) }
        files.reportSkipped()
        guard !manifests.isEmpty else {
            throw CommandError(.data, "there is no object in \(paths.joined(separator: ", "))")
        }
        guard apply else { return manifests }
        for file in Set(manifests.filter { !$0.hasWrittenFields }.map(\.origin.file)).sorted() {
            LogOutput.writeLine(
                "\(file): warning: this protobuf does not say which fields were set to false, 0 or empty, so the apply "
                    + "may differ from that of its source: encode the source again")
        }
        // Only text can omit fields.
        return try manifests.map { manifest in
            var manifest = manifest
            do throws(DecodeError) { manifest.bytes = try manifest.json() } catch {
                throw CommandError(.data, "\(manifest.origin.place): \(error.explanation)")
            }
            return manifest
        }
    }
}
