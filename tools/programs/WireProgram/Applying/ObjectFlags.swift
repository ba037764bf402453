import ArgumentParser
import CommandSupport
import KubeClient
import Manifests
import Posix
import Wire

/// The flags with which `apply`, `diff` and `delete` name objects and a cluster.
struct ObjectFlags: ParsableArguments {
    @OptionGroup var input: ApplyInput
    @Option(name: [.customShort("l"), .long], help: "Use only the objects whose labels match, such as app=web.")
    var selector: String = ""
    @OptionGroup var cluster: KubectlOptions

    /// Reads all files, and then runs `body` with a connection.
    ///
    /// - Parameters:
    ///   - allowsNone: Whether the files may have no object. The selector may always match none.
    ///   - stopsAtForeignDocument: Whether a document of another tool fails the command before `body`, or after it.
    func connect(
        needsBulkService: Bool = false, allowsNone: Bool = false, stopsAtForeignDocument: Bool = false,
        _ body: (PlacedObjects) async throws -> Void
    ) async throws {
        let labels: LabelSelector
        do throws(SelectorError) { labels = try LabelSelector(parsing: selector) } catch {
            throw CommandError(.usage, "--selector: \(error)")
        }
        let (all, foreign) = try await input.read(
            allowsNone: allowsNone, stopsAtForeignDocument: stopsAtForeignDocument)
        for error in foreign { LogOutput.writeLine("\(MartletWire.name): \(error)") }
        let manifests: [Manifest] = try all.filter { manifest in
            try labels.isEverything || labels.matches(manifest.tree().map("metadata", "labels"))
        }
        let kubeconfig: Kubeconfig
        do throws(KubeconfigError) { kubeconfig = try await cluster.load() } catch {
            throw CommandError(.usage, "\(error)")
        }
        let namespace: String = cluster.namespace ?? kubeconfig.namespace ?? "default"
        // A call of the bulk service has many objects, so the time limit of a request does not fit it.
        let usesBulkService: Bool = needsBulkService || kubeconfig.requestTimeout == nil
        try await Cluster.connect(to: kubeconfig, usesBulkService: usesBulkService) { connection in
            let scopes = try await Scopes(of: manifests, in: connection)
            try await body(
                PlacedObjects(
                    cluster: connection, manifests: manifests.map { scopes.placed($0, in: namespace) }, scopes: scopes,
                    namespace: namespace, isNamespaceNamed: cluster.namespace != nil,
                    hasForeignDocuments: !foreign.isEmpty))
        }
        guard foreign.isEmpty else { throw ExitCode.failure }
    }
}

/// Objects with the namespaces that they have in a cluster.
struct PlacedObjects {
    let cluster: Cluster
    var manifests: [Manifest]
    let scopes: Scopes
    /// Of objects that name none.
    let namespace: String
    let isNamespaceNamed: Bool
    /// Such a document may be a damaged manifest, whose object must not be pruned.
    let hasForeignDocuments: Bool

    /// Has rejected the objects whose namespace is invalid.
    func submission(_ settings: WriteSettings) -> Submission {
        var submission = Submission(manifests, settings)
        if isNamespaceNamed { submission.confine(to: namespace, scopes) }
        for index in submission.unsent {
            let identity: ObjectIdentity = manifests[index].identity
            guard identity.namespace.isEmpty, scopes.isNamespaced(identity) == true else { continue }
            submission.reject(index, "metadata.namespace must be a string: put it in quotes")
        }
        return submission
    }
}

extension Manifest {
    /// As ``content``, for a decision that cannot be left to the server.
    func tree() throws -> ValueMap {
        guard let content else { throw CommandError(.data, "\(origin.place): the object is too large to be read") }
        return content
    }
}

extension DryRun: ExpressibleByArgument {
    /// Also accepts kubectl's former `true` and `false`.
    init?(argument: String) {
        guard let mode = Bool(argument).map({ $0 ? Self.client : Self.none }) ?? Self(rawValue: argument)
        else { return nil }
        self = mode
    }

    /// The end of a line about an object.
    var note: String {
        switch self {
        case .none: ""
        case .server: " (server dry run)"
        case .client: " (dry run)"
        }
    }
}
