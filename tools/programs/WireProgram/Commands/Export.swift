import APIErrors
import ArgumentParser
import CommandSupport
import Glibc
import KubeClient
import Manifests
import Posix
import Wire

struct Export: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Write the objects of a cluster to a file for `submit`.",
        discussion: """
            The output has nothing that is valid only in this cluster: no status, UIDs, cluster IPs or node names. \
            It omits objects that every cluster has, and those that a controller owns, except Secrets, ConfigMaps and \
            claims. Volumes get the reclaim policy Retain, so that the copy cannot delete the original's data.
            """)

    @Argument(help: "Resources such as deployments, cm,svc or apps/v1/deployments. Default: all that can be created.")
    var resources: [String] = []
    @OptionGroup var cluster: KubeconfigOptions
    @Option(name: .shortAndLong, help: "Namespace to read. Default: all namespaces.")
    var namespace = ""
    @Option(name: [.customShort("l"), .long], help: "Label selector.")
    var selector = ""
    @Flag(help: "Also write objects that have owners, such as the pods of a Deployment, without their owners.")
    var includeOwned = false
    @OptionGroup var output: TextOutput

    func run() async throws {
        try await reporting {
            var writer = try output.writer(indentsJSON: false)
            var objects: [ValueMap] = []
            var missing: [String] = []
            try await Cluster.connect(to: cluster.loaded()) { cluster in
                let discovery = try await Discovery(of: cluster)
                objects = try await read(from: cluster, discovery)
                if resources.isEmpty { missing = discovery.unavailable.map { "\($0.apiVersion) (\($0.reason))" } }
            }
            let copy = ClusterCopy(of: objects, isComplete: resources.isEmpty, includesOwned: includeOwned)
            // What a complete copy lacks is routine, and stays out of the logs of scripts.
            let hasComments: Bool = resources.isEmpty && writer.format == .yaml && !copy.objects.isEmpty
            if hasComments { for note in copy.notes { writer.append(comment: note) } }
            for object in copy.objects { try writer.append(json: Value.map(object).json) }
            if writer.path == "-", copy.objects.contains(where: { ObjectIdentity($0).qualifiedKind == "Secret" }) {
                try OutputFile.makePrivate(STDOUT_FILENO, "standard output")
            }
            try writer.write()
            if !hasComments || isatty(STDERR_FILENO) == 1 { for note in copy.notes { LogOutput.writeLine(note) } }
            guard missing.isEmpty else {
                throw CommandError(
                    .unavailable,
                    "the export lacks the objects of \(missing.joined(separator: ", ")): "
                        + "repair or delete the APIService, and export again")
            }
        }
    }

    private func read(from cluster: Cluster, _ discovery: Discovery) async throws -> [ValueMap] {
        let wanted: [APIResource] =
            resources.isEmpty
            ? try await discovery.stored(in: cluster).filter { resource in
                ClusterCopy.includes(resource) && (namespace.isEmpty || resource.isNamespaced)
            }
            : try discovery.resources(named: resources.flatMap { $0.split(separator: ",").map(String.init) })
        let own: [ValueMap] = resources.isEmpty && !namespace.isEmpty ? try await readNamespace(from: cluster) : []
        let objects: [ValueMap] = try await cluster.read(wanted, namespace: namespace, selector: selector)
        guard resources.isEmpty, !namespace.isEmpty || !selector.isEmpty else { return objects }
        return try await own + objects + volumes(ofClaimsIn: objects, from: cluster)
    }

    private func readNamespace(from cluster: Cluster) async throws -> [ValueMap] {
        do { return [try await cluster.object(at: APIResource.namespaces.path(name: namespace))] } catch let error
            as APIError where error.code == 403
        {
            LogOutput.writeLine("warning: the Namespace is left out: \(error.message)")
            return []
        }
    }

    /// Returns the volumes that claims are bound to, unless they are among the objects.
    private func volumes(ofClaimsIn objects: [ValueMap], from cluster: Cluster) async throws -> [ValueMap] {
        func names(_ kind: String, _ name: (ValueMap) -> String) -> Set<String> {
            Set(objects.filter { ObjectIdentity($0).qualifiedKind == kind }.map(name))
        }
        let missing: Set<String> = names("PersistentVolumeClaim") { $0.text("spec", "volumeName") }
            .subtracting(names("PersistentVolume") { $0.text("metadata", "name") }).subtracting([""])
        guard !missing.isEmpty else { return [] }
        do {
            return try await cluster.read([.volumes]).filter { missing.contains($0.text("metadata", "name")) }
        } catch let error as APIError where error.code == 403 {
            LogOutput.writeLine("warning: the volumes of the claims are left out: \(error.message)")
            return []
        }
    }
}
