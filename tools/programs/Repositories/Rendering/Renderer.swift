import ByteText
import FoundationEssentials
import Glibc
import OfflineValidation
import Posix

/// Runs helm, kustomize or kubectl on a ``Stage``.
struct Renderer: Sendable {
    struct Failure: Error {
        let reason: String
        var remedy: String?
    }

    let names: PathNames
    let permissions: RenderPermissions
    let validation: Validator.Settings
    private let environment: [String: String] = ProcessInfo.processInfo.environment

    private static let outputBytesMax = 256 << 20
    private static let timeout = Duration.seconds(300)
    private static let messageLengthMax = 400
    /// The port is invalid, so a download fails before it resolves a name or opens a socket.
    private static let unusableProxy = "http://offline.invalid:99999"

    /// Returns the unit with its objects, or with a note that says why it has none.
    func rendered(_ unit: Unit) async throws(RepositoryError) -> Unit {
        var unit: Unit = unit
        do {
            let root = Path(resolving: try Files.makeTemporaryDirectory(prefix: "martlet-render-"))
            await render(&unit, on: Stage(root: root))
            try Files.removeDirectory(root.description)
        } catch { throw .temporaryDirectory(error) }
        return unit
    }

    private func render(_ unit: inout Unit, on stage: Stage) async {
        do {
            if case .chart(let chart, let release) = unit.source {
                try await render(chart, release, into: &unit, on: stage)
            } else {
                try await renderKustomization(&unit, on: stage)
            }
            unit.isRendered = true
        } catch {
            let failure: Failure = error as? Failure ?? Failure(reason: "\(error)")
            let file: Path = unit.kustomizations.first?.file ?? unit.directory.appending(Chart.fileName)
            var note = Verdict.notRendered(file: names[file], failure.reason, remedy: failure.remedy)
            if unit.release?.values.isEmpty == false { note.unit = unit.title(names) }
            unit.notes.append(note)
        }
    }

    /// Returns the path of a program on the PATH. Relative entries could name files of the repository.
    func find(_ program: String) -> String? {
        (environment["PATH"] ?? "").split(separator: ":").filter { $0.hasPrefix("/") }.map { "\($0)/\(program)" }
            .first { Files.isFile($0) && (unsafe access($0, X_OK)) == 0 }
    }

    /// Returns a program's output.
    ///
    /// - Throws: ``Failure`` with its error message.
    func run(_ words: [String], on stage: Stage) async throws -> [UInt8] {
        let log: Path = stage.root.appending("errors")
        let errors: Int32 = unsafe open(log.description, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard errors >= 0 else { throw FileError("write", log.description) }
        defer { close(errors) }
        let (status, output) = try await ChildProcess.output(
            of: words, environment: variables(on: stage).map { "\($0)=\($1)" }, readsInput: false, errors: errors,
            bytesMax: Self.outputBytesMax, timeout: Self.timeout)
        guard status != 0 else { return output }
        let program: Substring = words[0].split(separator: "/").last ?? ""
        let message: String = message(in: try log.read().textLines, on: stage)
        throw Failure(reason: message.isEmpty ? "\(program) exited with status \(status)" : "\(program): \(message)")
    }

    private func variables(on stage: Stage) -> [String: String] {
        var variables: [String: String] = environment
        variables["KUBECONFIG"] = "/dev/null"
        if !permissions.plugins { variables["HELM_PLUGINS"] = stage.root.appending("no-plugins").description }
        guard !permissions.network else { return variables }
        // For downloads that the stage does not show, such as a reference in the schema of a packaged chart.
        for name in ["HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"] { variables[name] = Self.unusableProxy }
        for name in ["NO_PROXY", "no_proxy"] { variables[name] = nil }
        variables["GIT_ALLOW_PROTOCOL"] = "none"
        return variables
    }

    /// Returns the error without the warnings before it, and with the repository's paths.
    private func message(in lines: [String], on stage: Stage) -> String {
        let start: Int = lines.firstIndex { $0.lowercased().hasPrefix("error") } ?? 0
        let text: String = lines[start...].filter { !$0.hasPrefix("Use --debug") }
            .flatMap { $0.split(whereSeparator: \.isWhitespace) }.drop { $0.lowercased() == "error:" }
            .joined(separator: " ")
            .replacing(stage.mirror(of: Path(resolving: ".")).description + "/", with: "")
            .replacing(stage.mirror(of: Path(components: [])).description, with: "")
        // The cause is at the end.
        return text.count > Self.messageLengthMax ? "..." + text.suffix(Self.messageLengthMax) : text
    }
}
