import ArgumentParser
import CommandSupport
import FoundationEssentials
import KubeClient
import Manifests
import OfflineValidation
import Posix
import Repositories

struct ClusterDiff: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "diff",
        abstract: "Show what apply would change in a cluster, as kubectl diff does.",
        discussion: """
            Sends the objects in a dry run, and lists the added, changed and pruned ones with their changed fields. \
            The data of Secrets is hidden. To compare two versions of files without a cluster, use martlet diff.

                martlet-wire diff -f manifests/
                martlet-wire diff -n shop -k overlays/prod --prune --applyset shop

            -n and kubectl's other global flags work as for `apply`. The exit status is 0 without changes, 1 with \
            changes, and 2 after an error, such as a rejected object. An unknown field is only a warning. \
            KUBECTL_EXTERNAL_DIFF is not supported, and must be unset or empty.
            """)

    static let failure: ExitCode = ExitCode(2)

    @OptionGroup var flags: ApplyFlags
    @Option(name: [.customShort("o"), .customLong("output")], help: "Output format.")
    var format: DiffReport.Format = .text

    func validate() throws {
        guard ProcessInfo.processInfo.environment["KUBECTL_EXTERNAL_DIFF", default: ""].isEmpty else {
            throw ValidationError(
                "KUBECTL_EXTERNAL_DIFF is not supported, because fields are compared, not files: "
                    + "unset it, or use kubectl diff")
        }
    }

    func run() async throws {
        var hasChanges: Bool = false
        try await reporting(failingWith: Self.failure) {
            try await flags.objects.connect(allowsNone: !flags.prune) { hasChanges = try await compare($0) }
        }
        if hasChanges { throw ExitCode.failure }
    }

    /// Returns whether there are changes.
    private func compare(_ objects: PlacedObjects) async throws -> Bool {
        var settings: WriteSettings = flags.settings(for: objects, dryRun: .server)
        settings.fieldValidation = .warn
        settings.acceptsUnchecked = true
        let application = try await Application(
            of: objects, flags, settings, compares: true, revise: Self.withoutSecrets)
        let (obsolete, denial) = try await application.obsolete()
        if let denial { LogOutput.writeLine("warning: \(denial)") }
        let changes: [ClusterChange] =
            try application.lastVersions.compactMap(Self.change) + obsolete.map(ClusterChange.removed)
        let report = DiffReport(changes, in: objects.cluster.kubeconfig.authority)
        try OutputFile.write(Array(report.rendered(as: format).utf8), to: "-")
        try application.submission.report()
        if report.hasChanges { LogOutput.writeLine(report.summary) }
        return report.hasChanges
    }

    private static func change(of object: AppliedObject) throws -> ClusterChange? {
        switch (object.change, object.before, object.after) {
        case (.created, _, _): return .added(object.manifest)
        case (.unchanged, _, _): return nil
        case (.configured, let before?, let after?): return .changed(object.content(before), object.content(after))
        default: throw CommandError("cannot read \(object.manifest.identity.title): \(object.before?.message ?? "")")
        }
    }

    /// A server quotes a value that it cannot decode.
    private static func withoutSecrets(_ outcome: WriteOutcome, of manifest: Manifest) -> WriteOutcome {
        guard manifest.identity.qualifiedKind == "Secret", [400, 500].contains(outcome.code) else { return outcome }
        var outcome: WriteOutcome = outcome
        outcome.message = "rejected with a message that may quote its data: `apply --dry-run=server` prints it"
        return outcome
    }
}
