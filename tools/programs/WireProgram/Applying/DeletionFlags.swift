import APIClient
import ArgumentParser
import CommandSupport
import Manifests
import OfflineValidation
import Posix
import Wire

/// The flags with which `delete` and `apply --prune` delete objects, and wait for them.
struct DeletionFlags: ParsableArguments {
    enum Cascade: String, CaseIterable, ExpressibleByArgument {
        case background, foreground, orphan

        /// Also accepts kubectl's former `true` and `false`.
        init?(argument: String) {
            guard let mode = Bool(argument).map({ $0 ? Self.background : Self.orphan }) ?? Self(rawValue: argument)
            else { return nil }
            self = mode
        }
    }

    private static let firstPause: Duration = .milliseconds(20)
    private static let pauseMax: Duration = .seconds(1)

    @Option(
        defaultAsFlag: Cascade.background, parsing: .next,
        help: ArgumentHelp(
            "Whether dependents are deleted after their owner, before it, or not at all.", valueName: "mode"))
    var cascade: Cascade? = nil
    @Option(help: ArgumentHelp("Time for a deleted pod to stop; -1 for its own.", valueName: "seconds"))
    var gracePeriod: Int32 = -1
    @Option(help: ArgumentHelp("How long --wait waits, such as 5m; 0 for no limit.", valueName: "duration"))
    var timeout: GoDuration = GoDuration(nanoseconds: 0)

    var deletion: Deletion {
        let propagation: DeleteOptions.Propagation =
            switch cascade ?? .background {
            case .background: .background
            case .foreground: .foreground
            case .orphan: .orphan
            }
        return Deletion(propagation: propagation, gracePeriodSeconds: UInt32(exactly: gracePeriod))
    }

    /// Returns when the objects that a submission has deleted are gone, or are replaced by new ones.
    func wait(for submission: Submission, in cluster: Cluster) async throws {
        // A server responds with a Status only if the object is gone.
        var remaining: [(manifest: Manifest, uid: String)] = submission.accepted
            .map { (manifest: submission.manifests[$0.index], uid: $0.outcome?.metadata.text("uid") ?? "") }
            .filter { !$0.uid.isEmpty }
        let start: ContinuousClock.Instant = .now
        var hasTime: Bool { timeout.nanoseconds == 0 || start.duration(to: .now) < timeout.duration }
        var pause: Duration = Self.firstPause
        let progress = ProgressBar(total: remaining.count, unit: "objects gone")
        defer { progress.clear() }
        while true {
            let count: Int = remaining.count
            remaining = try await existing(remaining, in: cluster)
            progress.advance(by: count - remaining.count)
            guard let first = remaining.first else { return }
            guard hasTime else {
                throw CommandError(
                    "timed out waiting for the deletion of \(first.manifest.identity.title)"
                        + (remaining.count > 1 ? " and \(remaining.count - 1) more" : "") + ": check its finalizers")
            }
            // Only a few are polled, and these were deleted last.
            var polled = Array(remaining.prefix(Cluster.concurrentRequestsMax))
            while !polled.isEmpty, hasTime {
                try await Task.sleep(for: pause)
                pause = min(pause * 2, Self.pauseMax)
                polled = try await existing(polled, in: cluster)
            }
            pause = Self.firstPause
        }
    }

    private func existing(_ objects: [(manifest: Manifest, uid: String)], in cluster: Cluster) async throws
        -> [(manifest: Manifest, uid: String)]
    {
        try zip(objects, await cluster.current(objects.map(\.manifest))).filter { object, read in
            switch read.code {
            case 200: return read.metadata.text("uid") == object.uid
            case 404: return false
            case 429, 500...: return true
            // As in kubectl. The user's own role may be among the deleted objects.
            case 403, 405:
                LogOutput.writeLine("warning: cannot wait for \(object.manifest.identity.title): \(read.message)")
                return false
            default: throw CommandError("cannot wait for \(object.manifest.identity.title): \(read.message)")
            }
        }.map(\.0)
    }
}

extension GoDuration: ExpressibleByArgument {
    public init?(argument: String) { try? self.init(parsing: argument) }

    public var defaultValueDescription: String { text }
}
