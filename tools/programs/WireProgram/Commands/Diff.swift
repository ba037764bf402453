import ArgumentParser
import CommandSupport
import Manifests
import Posix
import Repositories

struct Diff: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Show what a change does to the rendered objects, without a cluster (preview).",
        usage: "martlet diff [<options>] [<path> ...] (--base <revision> | --previous <directory>)",
        discussion: """
            Compare the files with a git revision or with another directory:

                martlet diff --base origin/main
                martlet diff overlays/production --previous ../old
                martlet diff --base origin/main --output markdown

            Charts and kustomizations are rendered as by martlet validate. The command lists the added, changed and \
            removed objects of each, and their changed fields after the API server's defaults. It marks workloads \
            whose pods will restart, what the server would reject, and removed claims, namespaces and \
            CustomResourceDefinitions. A moved directory is shown as removed at one path and added at the other.

            Values are printed only if git has the content of all their inputs, as after `git add`. \
            Otherwise only the paths of the fields are, unless you pass --show-values. The data of Secrets is \
            always hidden.

            Only the common fields of Flux and Argo CD objects are rendered.

            A line that begins with ? names each changed file and each deployment that is not compared. The exit \
            status is 0 without changes, 1 with changes or such lines, and greater after an error, such as a chart \
            that does not render.
            """)

    @Argument(help: ArgumentHelp("Files and directories. (default: .)", valueName: "path"))
    var paths: [String] = []
    @Option(help: ArgumentHelp("The git revision to compare with.", valueName: "revision"))
    var base: String?
    @Option(help: ArgumentHelp("The earlier version of the repository, or of the path.", valueName: "directory"))
    var previous: String?
    @Option(name: [.customShort("o"), .customLong("output")], help: "Output format.")
    var format: DiffReport.Format = .text
    @OptionGroup var repository: RepositoryFlags

    func run() async throws {
        var hasChanges = false
        try await reporting(as: "martlet diff") {
            let report: DiffReport = try await compare()
            try OutputFile.write(Array(report.rendered(as: format).utf8), to: "-")
            for line in report.hints + [report.summary] { LogOutput.writeLine(line) }
            guard !report.hasFailed else {
                throw CommandError(
                    .data, "the comparison is incomplete: run `martlet validate`, and resolve what it reports")
            }
            hasChanges = report.hasChanges
        }
        if hasChanges { throw ExitCode.failure }
    }

    private func compare() async throws -> DiffReport {
        let earlier: EarlierVersion.Source =
            switch (base, previous) {
            case (let revision?, nil): .revision(revision)
            case (nil, let directory?): .directory(directory)
            default: throw CommandError(.usage, "name the earlier version with either --base or --previous")
            }
        let paths: [String] = paths.isEmpty ? ["."] : paths
        do {
            return try await RepositoryDiff.run(paths, against: earlier, try repository.options(for: paths))
        } catch let error as RepositoryError {
            throw CommandError(error)
        } catch let error as FileError {
            // The status 1 would mean that there are changes.
            throw CommandError(.noInput, "\(error)")
        } catch  where !(error is CommandError || error is InputError) {
            throw CommandError(.cannotCreate, "\(error)")
        }
    }
}

extension DiffReport.Format: ExpressibleByArgument {}
