import ArgumentParser
import Glibc
import Manifests
import OfflineValidation
import Posix

struct Validate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Check manifests as the API server would, without a cluster.",
        discussion: """
            Check a directory, a chart, or a change:

                martlet-wire validate -f manifests/
                helm template web chart/ | martlet-wire validate -f -
                martlet-wire validate -f new/ --previous old/

            Runs the decoding, defaults, validation, admission and warnings of Kubernetes v1.36. \
            CustomResourceDefinitions, admission policies and the Pod Security labels of namespaces among the files \
            apply to the other objects. Webhooks are not called.

            Each finding begins with FILE:LINE:. The exit status is 1 if there is an error.
            """)

    @OptionGroup var input: Input
    @Argument(help: ArgumentHelp("More files and directories, as with -f.", valueName: "path"))
    var morePaths: [String] = []
    @Option(
        help: ArgumentHelp("Earlier version of the files, to check changes as updates. Repeatable.", valueName: "path"))
    var previous: [String] = []
    @Option(name: .shortAndLong, help: "Namespace of objects without metadata.namespace.")
    var namespace = "default"
    @Option(name: [.customShort("o"), .customLong("output"), .customLong("format")], help: "Output format.")
    var format: Report.Format?
    @Flag(help: "The same as --output json.")
    var json = false
    @Option(name: .customLong("validate"), help: FieldValidation.help)
    var fieldValidation = FieldValidation.strict
    @Flag(help: "Report warnings as errors.")
    var warningsAsErrors = false
    @Flag(help: "Skip documents that are not Kubernetes objects, such as a chart's values.")
    var ignoreNonManifests = false
    @Option(help: ArgumentHelp("The cluster's range of node ports.", valueName: "range"))
    var serviceNodePortRange = "30000-32767"

    private static let standardInput = "<stdin>"

    func run() async throws {
        var hasErrors = false
        try await reporting {
            guard !json || format ?? .json == .json else { throw Failure(.usage, "--json conflicts with --output") }
            var settings = Validator.Settings()
            settings.namespace = namespace
            settings.fieldValidation = fieldValidation
            guard settings.setNodePorts(serviceNodePortRange) else {
                throw Failure(.usage, "--service-node-port-range: write a range such as 30000-32767")
            }
            let report = Report(try await verdicts(settings), warningsAreErrors: warningsAsErrors)
            try OutputFile.write(Array(report.rendered(as: json ? .json : format ?? .text).utf8), to: "-")
            LogOutput.writeLine(report.summary)
            hasErrors = report.hasErrors
        }
        if hasErrors { throw ExitCode.failure }
    }

    private func verdicts(_ settings: Validator.Settings) async throws -> [Verdict] {
        var paths: [String] = input.given + morePaths
        if paths.isEmpty {
            guard isatty(STDIN_FILENO) == 0 else { throw Failure(.usage, "name files or directories with -f") }
            paths = ["-"]
        }
        guard !paths.contains("-") || !previous.contains("-") else {
            throw Failure(.usage, "-f and --previous cannot both read standard input")
        }
        let entries: [ManifestReader.Entry] = try read(paths)
        guard !entries.isEmpty || ignoreNonManifests else {
            throw Failure(.data, "there is no object in \(InputFile.names(paths))")
        }
        let earlier: [Manifest] = try read(previous).compactMap { entry in
            do throws(ManifestProblem) { return try entry.get() } catch {
                LogOutput.writeLine("warning: --previous: \(Failure(error, at: error.origin.place))")
                return nil
            }
        }
        do { return try await Validator.check(entries, previous: earlier, settings: settings) } catch {
            throw Failure(.cannotCreate, "cannot use a temporary directory (\(error)): set TMPDIR to a writable one")
        }
    }

    private func read(_ paths: [String]) throws -> [ManifestReader.Entry] {
        var entries: [ManifestReader.Entry] = []
        var files = ObjectFiles()
        for var file in try files.files(at: paths) {
            if file.path == "-" { file.name = Self.standardInput }
            try files.read(file) { entry in
                if ignoreNonManifests, case .failure(let problem) = entry, case .foreign = problem.cause { return }
                entries.append(entry)
            }
        }
        files.reportSkipped()
        return entries
    }
}

extension Report.Format: ExpressibleByArgument {}
