import APIClient
import APIErrors
import ArgumentParser
import CommandSupport
import Glibc
import KubeClient
import Kubernetes
import Manifests
import OfflineValidation
import Posix
import Repositories
import Wire

struct Validate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Check manifests, charts and kustomizations as the API server would, without a cluster (preview).",
        usage: "martlet validate [<options>] [<path> ...]",
        discussion: """
            Check a repository, its custom resources, a change, or the output of another tool:

                martlet validate .
                martlet validate . --schemas ../CRDs-catalog
                martlet validate new/ --previous old/
                helmfile template | martlet validate -f -

            Each chart, each kustomization that builds alone, and each directory of plain manifests is \
            checked as its own cluster, with the decoding, defaults, validation, admission and warnings of Kubernetes. \
            Rendering uses the helm, and the kustomize or kubectl, on the PATH, in a sandbox. SOPS values and \
            ${VARIABLES} are unknown values. Webhooks are not called.

            The deployments of Argo CD and Flux are rendered with their values and patches.

            What cannot be checked is an error, such as a kind without a schema or a YAML file that nothing reads. \
            The summary says how to get it checked. A message quotes values only if git has the content of all \
            their inputs, as after `git add`, or if you pass --show-values.

            A repository keeps its settings in .martlet.yaml:

                kubernetesVersion: "1.35"
                variables: {DOMAIN: example.com}
                charts: [{path: charts/web, values: [production.yaml]}]
                exclude: [{path: tests/}, {kind: Job, rule: pod-security}]

            Each finding begins with FILE:LINE: and ends with its [rule]. The exit status is 1 if there is an error, and 65 \
            if no object is checked. martlet-wire validate is the same command.
            """)

    @OptionGroup var input: Input
    @Argument(help: ArgumentHelp("Files and directories, as with -f.", valueName: "path"))
    var morePaths: [String] = []
    @Option(
        help: ArgumentHelp("Earlier version of the files, to check changes as updates. Repeatable.", valueName: "path"))
    var previous: [String] = []
    @Flag(help: "The paths are changed files: check what depends on them in the current directory.")
    var changed = false
    @OptionGroup var repository: RepositoryFlags
    @Option(name: [.customShort("o"), .customLong("output")], help: "Output format.")
    var format: Report.Format?
    @Flag(help: "The same as --output json.")
    var json = false
    @Option(
        name: .customLong("validate"),
        help: ArgumentHelp(
            "Whether unknown fields are errors, warnings or ignored. A repeated key is a warning.", valueName: "mode"))
    var fieldValidation = FieldValidation.strict
    @Flag(help: "Report warnings as errors.")
    var warningsAsErrors = false
    @Flag(
        inversion: .prefixedNo,
        help: """
            Whether kinds without a schema, and what cannot be rendered, are errors. (default: true, or \
            failOnUnchecked of the settings)
            """)
    var failOnUnchecked: Bool?
    @Flag(help: "Skip documents that are not Kubernetes objects in named files too, as in directories.")
    var ignoreNonManifests = false
    @OptionGroup(title: "Definitions from a cluster, which is contacted only with one of these flags")
    var cluster: KubeconfigOptions

    func run() async throws {
        var hasErrors = false
        let isOfWire: Bool = ProcessArguments.all.first?.hasSuffix(MartletWire.name) == true
        try await reporting(as: isOfWire ? MartletWire.name : "martlet validate") {
            guard !json || format ?? .json == .json else {
                throw CommandError(.usage, "--json conflicts with --output")
            }
            let results: Results
            do { results = try await check() } catch let error as RepositoryError { throw CommandError(error) }
            let report = Report(results.verdicts, templatesWithoutOutput: results.templatesWithoutOutput) {
                warningsAsErrors || results.settings.failsOnUnchecked && $0.isUnchecked
            }
            try OutputFile.write(Array(report.rendered(as: json ? .json : format ?? .text).utf8), to: "-")
            if !changed { for line in results.omissions { LogOutput.writeLine(line) } }
            for file in results.unrelatedFiles { LogOutput.writeLine("skipped \(file), which leads to no object") }
            for line in results.hints + report.unchecked { LogOutput.writeLine(line) }
            if report.failsOnUnchecked, !warningsAsErrors {
                LogOutput.writeLine(
                    "to accept what is not checked, pass --no-fail-on-unchecked, or set failOnUnchecked: false in "
                        + RepositorySettings.fileName)
            }
            LogOutput.writeLine(report.summary)
            hasErrors = report.hasErrors
            if !hasErrors, !changed, results.hasCheckedNothing(acceptsEmptyPaths: ignoreNonManifests) {
                throw CommandError(
                    .data, "no object was checked: resolve the warnings, or name paths that have objects")
            }
        }
        if hasErrors { throw ExitCode.failure }
    }

    private func check() async throws -> Results {
        let given: [String] = input.given + morePaths
        guard !given.isEmpty || changed || isatty(STDIN_FILENO) == 0 else {
            throw CommandError(.usage, "name files or directories, as in `martlet validate .`")
        }
        guard !changed || !given.contains("-") else {
            throw CommandError(.usage, "--changed cannot read standard input")
        }
        let paths: [String] = changed ? ["."] : given.isEmpty ? ["-"] : given
        guard !paths.contains("-") || !previous.contains("-") else {
            throw CommandError(.usage, "-f and --previous cannot both read standard input")
        }
        var options: RepositoryCheck.Options = try repository.options(for: paths)
        options.validation.fieldValidation = fieldValidation
        if let failOnUnchecked { options.settings.failsOnUnchecked = failOnUnchecked }
        options.previous = previous
        options.changed = changed ? given : nil
        options.ignoresNonManifests = ignoreNonManifests
        if cluster.isSet { options.clusterDefinitions = try await clusterDefinitions() }
        let results: Results = try await RepositoryCheck.run(paths, options)
        guard !results.isEmpty || ignoreNonManifests || changed else {
            let parts: [String] = ["there is no object in \(InputFile.names(paths))"] + results.omissions
            throw CommandError(.data, parts.joined(separator: "; "))
        }
        return results
    }

    private func clusterDefinitions() async throws -> [Manifest] {
        let kubeconfig: Kubeconfig = try await cluster.loaded()
        let client: HTTPAPIClient
        do { client = try HTTPAPIClient(ofCommandWith: kubeconfig, userAgent: MartletWire.name) } catch {
            throw CommandError(.usage, "--kubeconfig: \(error)")
        }
        let objects: [Message]
        do {
            objects = try await client.list(ApiextensionsV1.CustomResourceDefinition.self).map(\.tree)
        } catch {
            await client.shutdown()
            throw CommandError(
                .unavailable, "\(kubeconfig.authority): cannot list CustomResourceDefinitions: \(error.message)")
        }
        await client.shutdown()
        return objects.map { object in
            Manifest(ObjectIdentity(object), json: ObjectCodec.encode(object, .json), source: kubeconfig.authority)
        }
    }
}

extension Report.Format: ExpressibleByArgument {}
