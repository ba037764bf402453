import ArgumentParser
import CommandSupport
import ControlPlane

/// The flag of the commands that begin a new history.
struct RevisionBump: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Number of revisions to skip. Default: derived from the time, so that no revision is used twice.",
            valueName: "count"))
    var bumpRevision: Int64?

    /// Returns nil for the default.
    func count() throws(SettingError) -> Int64? {
        guard let bumpRevision, bumpRevision < 0 else { return bumpRevision }
        throw SettingError("--bump-revision", "takes 0 or more, not \(bumpRevision)")
    }
}
