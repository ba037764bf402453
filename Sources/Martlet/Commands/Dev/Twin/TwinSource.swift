import APIClient
import APIErrors
import ArgumentParser
import CommandSupport
import ControlPlane
import KubeClient
import Manifests
import Posix
import SimulatedNodes
import Transport
import Wire

/// The cluster of which `martlet dev` starts a twin.
struct TwinSource: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Start as a twin of another cluster, which is only read: its kubeconfig, the output of kubectl get -o yaml"
                + " or -o json, a directory or archive of such files, a support bundle, a snapshot, or - for standard"
                + " input. May be repeated for dumps.",
            valueName: "path"))
    var from: [String] = []
    @Option(help: "Context of the kubeconfig in --from. Default: its current-context.")
    var context: String?

    private static let dumpCommand =
        "kubectl get all,nodes,namespaces,controllerrevisions,sa,cm,pdb,pv,pvc,sc,priorityclasses -A -o json"
    private static let kubeconfigBytesMax = 4 << 20

    /// Returns nil without `--from`.
    ///
    /// - Parameter addedNodeCount: The number of simulated nodes besides those of the source.
    func read(addedNodeCount: Int) async throws -> Twin? {
        let kubeconfig: String? = from.first(where: Self.isKubeconfig)
        guard context == nil || kubeconfig != nil else {
            throw SettingError("--context", "needs a kubeconfig in --from")
        }
        guard kubeconfig == nil || from.count == 1 else {
            throw SettingError("--from", "takes one kubeconfig, or dumps")
        }
        guard !from.isEmpty else { return nil }
        defer { Progress.clear() }
        var twin: Twin = if let kubeconfig { try await list(kubeconfig) } else { try readDumps() }
        guard addedNodeCount + twin.nodes.count <= NodeTemplate.countMax else {
            throw SettingError("--from", "\(twin.source): at most \(NodeTemplate.countMax) nodes can be simulated")
        }
        guard addedNodeCount > 0 || !twin.nodes.isEmpty else {
            let remedy: String = kubeconfig == nil ? "save them with `\(Self.dumpCommand)`, or add" : "add"
            for note in twin.notes { LogOutput.writeLine(note) }
            throw CommandError("\(twin.source) has no nodes: \(remedy) some with --simulated-nodes")
        }
        try twin.complete()
        return twin
    }

    /// A file that cannot be read or parsed counts as a dump, whose reader names the cause.
    private static func isKubeconfig(_ path: String) -> Bool {
        guard Files.isFile(path), let bytes = try? Files.read(path, bytesMax: kubeconfigBytesMax),
            case .map(let fields)? = try? ConfigurationFile(firstDocumentOf: bytes).documents.first?.value
        else { return false }
        return fields.text("kind") == "Config" || fields["kind"] == nil && fields["clusters"] != nil
    }

    private func readDumps() throws -> Twin {
        let dump = try ClusterObjects(from: from, keepsAll: true)
        var twin = Twin(of: dump.source)
        twin.notes = dump.gaps
        for object in dump.objects { try twin.add(object) }
        for json in dump.otherObjects { try twin.add(other: json) }
        return twin
    }

    private func list(_ path: String) async throws -> Twin {
        let config: Kubeconfig
        let client: HTTPAPIClient
        do {
            config = try Kubeconfig.load(recognized: path, context: context)
            _ = try await config.credentials.current()
            client = try HTTPAPIClient(ofCommandWith: config, userAgent: "martlet/\(Martlet.version)")
        } catch { throw SettingError("--from", "\(path): \(error)") }
        var twin = Twin(of: config.authority)
        do { try await twin.addAll(listedBy: client) } catch {
            await client.shutdown()
            guard let error = error as? APIError else { throw error }
            let remedy: String = error.code == 403 ? "; use a kubeconfig that may list nodes and all pods" : ""
            throw CommandError("\(twin.source): \(error.message)\(remedy)")
        }
        await client.shutdown()
        return twin
    }
}
