import APIClient
import APIErrors
import ArgumentParser
import Manifests
import Posix

struct Delete: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        abstract: "Delete the objects of manifests from a cluster, as kubectl delete -f does.",
        discussion: """
            Reads what `apply` reads, and deletes the objects in the reverse order, so that \
            CustomResourceDefinitions and namespaces go last. It then waits until they are gone.

                martlet-wire delete -f manifests/
                martlet-wire delete -k overlays/test --ignore-not-found --timeout 5m

            -n names the namespace of the objects, and rejects those of another one. kubectl's other global flags \
            work too, also before the command.
            """)

    @OptionGroup var objects: ObjectFlags
    @Option(
        defaultAsFlag: true, parsing: .next,
        help: ArgumentHelp("Accept that an object does not exist. (default: only with -l or --all)", valueName: "bool"))
    var ignoreNotFound: Bool? = nil
    @Flag(help: "The same as --ignore-not-found. As in kubectl, only the objects of the files are deleted.")
    var all: Bool = false
    @Option(
        defaultAsFlag: true, parsing: .next,
        help: ArgumentHelp("With false, do not wait for finalizers and for pods to stop.", valueName: "bool"))
    var wait: Bool? = nil
    @OptionGroup var flags: DeletionFlags
    @Flag(help: "The same as --grace-period 1.")
    var now: Bool = false
    @Flag(help: "Remove pods at once, although their containers may still run.")
    var force: Bool = false
    @Option(
        defaultAsFlag: DryRun.client, parsing: .next,
        help: ArgumentHelp(
            "With server, the server checks the requests and deletes nothing. With client or no value, they are not sent.",
            valueName: "mode"))
    var dryRun: DryRun? = nil
    @Option(name: .shortAndLong, help: ArgumentHelp("With name, print only the names.", valueName: "format"))
    var output: String = ""

    func validate() throws {
        guard ["", "name"].contains(output) else { throw ValidationError("--output takes only name, not \(output)") }
        if all, !objects.selector.isEmpty { throw ValidationError("--all conflicts with --selector") }
        if now, flags.gracePeriod != -1 { throw ValidationError("--now conflicts with --grace-period") }
        if force, now || flags.gracePeriod > 0 {
            throw ValidationError("--force conflicts with --now, and with a --grace-period above 0")
        }
    }

    private var deletion: Deletion {
        var deletion: Deletion = flags.deletion
        deletion.ignoresMissing = ignoreNotFound ?? (all || !objects.selector.isEmpty)
        // As in kubectl, only --force skips the kubelet's confirmation.
        if now || flags.gracePeriod == 0 { deletion.gracePeriodSeconds = 1 }
        if force { deletion.gracePeriodSeconds = 0 }
        return deletion
    }

    func run() async throws {
        try await reporting(failingWith: .failure) {
            try await objects.connect(allowsNone: true) { try await delete($0) }
        }
    }

    /// Returns the kinds whose CRDs are in the files but not in the cluster, so that they have no objects. Any other unknown
    /// kind may be misspelled.
    private static func kindsWithoutDefinition(_ placed: PlacedObjects) async throws -> Set<ObjectIdentity> {
        var unknown: Set<ObjectIdentity> = []
        for case (let kind, .failure(let error)) in try await placed.cluster.resources(of: placed.manifests) {
            if error.isNotFound { unknown.insert(kind) }
        }
        guard !unknown.isEmpty else { return [] }
        let definitions: [Manifest] = placed.manifests.filter {
            !$0.identity.name.isEmpty && !unknown.isDisjoint(with: $0.definition?.served ?? [])
        }
        let reads: [WriteOutcome] = try await placed.cluster.current(definitions)
        let deleted: [Manifest] = zip(definitions, reads).filter { $0.1.isMissing }.map(\.0)
        return unknown.intersection(deleted.flatMap { $0.definition?.served ?? [] })
    }

    private func delete(_ placed: PlacedObjects) async throws {
        guard !placed.manifests.isEmpty else {
            return try OutputFile.write(Array("No resources found\n".utf8), to: "-")
        }
        if force { LogOutput.writeLine("warning: with --force, the containers of a deleted pod may continue to run") }
        let settings = WriteSettings(
            namespace: placed.namespace, action: .delete(deletion), dryRun: dryRun ?? DryRun.none)
        var submission: Submission = placed.submission(settings)
        let absent: Set<ObjectIdentity> = deletion.ignoresMissing ? try await Self.kindsWithoutDefinition(placed) : []
        await submission.send { writes, receive in
            var sent: [Cluster.Write] = []
            for write in writes {
                if absent.contains(write.manifest.identity.ofKind) {
                    receive([WriteOutcome(id: write.id, code: 404)])
                } else {
                    sent.append(write)
                }
            }
            if !sent.isEmpty { try await placed.cluster.write(sent, settings, receive: receive) }
        }
        let verb: String = force ? "force deleted" : "deleted"
        try (output.isEmpty ? ResultFormat.lines : .name).write(
            lines: submission.accepted.map { accepted in
                let identity: ObjectIdentity = placed.manifests[accepted.index].identity
                let place: String = identity.namespace.isEmpty ? "" : " from \(identity.namespace) namespace"
                return (
                    identity, "\(identity.lowercasedKind) \"\(identity.name)\" \(verb)\(place)\(settings.dryRun.note)"
                )
            })
        try submission.report()
        if wait != false, !settings.isDryRun { try await flags.wait(for: submission, in: placed.cluster) }
    }
}
