import FoundationEssentials
import Glibc
import Manifests
import OfflineValidation
import Posix

/// Runs helm, kustomize or kubectl on a ``Stage``.
struct Renderer: Sendable {
    /// Something was withheld, so the unit may be right.
    struct Withheld: Error {
        let reason: String
        var remedy: String?
        /// Whether other values could render the chart.
        var needsValues = false
        var quotesTool = false
    }

    /// The unit cannot be deployed.
    struct Broken: Error {
        let findings: [Verdict]
    }

    /// A program cannot run, which says nothing about the unit.
    struct Unusable: Error {
        let reason: String
        let remedy: String
    }

    let names: PathNames
    let permissions: Permissions
    let validation: Validator.Settings
    let variables: [String: String]
    let charts: LocalCharts
    let cache: ChartCache
    private let options: RepositoryCheck.Options
    private let sandbox: RenderSandbox

    /// The port is invalid, so a download fails before it resolves a name or opens a socket.
    private static let unusableProxy = "http://offline.invalid:99999"

    init(_ layout: Layout, names: PathNames, _ options: RepositoryCheck.Options) {
        self.names = names
        permissions = options.permissions
        validation = options.validation
        variables = options.settings.variables
        charts = layout.charts
        cache = options.chartCache
        self.options = options
        let programs: [String] = ["helm", "kustomize", "kubectl"].compactMap { Self.find($0, in: options.environment) }
        sandbox = RenderSandbox(options.permissions, programs: programs, environment: options.environment)
    }

    /// Renders several units at a time, and returns them in their order.
    func rendered(_ units: [Unit]) async throws -> [Unit] {
        guard !units.isEmpty else { return [] }
        let progress = ProgressBar(total: units.count, unit: "charts and kustomizations rendered")
        defer { progress.clear() }
        return try await withThrowingTaskGroup(of: (Int, Unit).self) { group in
            var results: [Unit] = units
            var pending: Range<Int> = units.indices
            var idle: Int = min(8, ProcessInfo.processInfo.activeProcessorCount)
            while true {
                while idle > 0, let index = pending.popFirst() {
                    group.addTask { (index, try await rendered(units[index])) }
                    idle -= 1
                }
                guard let (index, unit) = try await group.next() else { return results }
                results[index] = unit
                idle += 1
                progress.advance(by: 1)
            }
        }
    }

    /// Returns the unit with its objects, or with a note that says why it has none.
    private func rendered(_ unit: Unit) async throws(RepositoryError) -> Unit {
        var unit: Unit = unit
        unit.privacy = Privacy.of(unit, charts, options)
        do {
            let root = Path(resolving: try Files.makeTemporaryDirectory(prefix: "martlet-render-"))
            await render(&unit, on: Stage(root: root))
            if !unit.isRendered { unit.entries = [] }
            try Files.removeDirectory(root.description)
        } catch { throw .temporaryDirectory(error) }
        return unit
    }

    private func render(_ unit: inout Unit, on stage: Stage) async {
        do {
            switch unit.source {
            case .chart(let chart, let release): try await render(chart, release, into: &unit, on: stage)
            case .remoteChart(let chart, let release): try await render(chart, release, into: &unit, on: stage)
            case .kustomization: try await renderKustomization(&unit, on: stage)
            case .files: try readFiles(into: &unit)
            case .named, .directory, .unavailable: return
            }
            if let deployment = unit.deployment { try await complete(&unit, as: deployment, on: stage) }
            unit.isRendered = true
        } catch let broken as Broken {
            let title: String = unit.title(names)
            unit.notes += broken.findings.map { [unit] finding in
                var finding: Verdict = finding
                finding.unit = title
                // Without a line, the cause may be in what the deployment adds to the kustomization.
                if let top = unit.kustomizations.first, top.isEdited, let file = unit.deployment?.file,
                    finding.origin.file == names[top.file], finding.origin.line == 1
                {
                    finding.origin.file = names[file]
                }
                return finding
            }
        } catch let unusable as Unusable {
            let message = "not checked: \(unusable.reason)"
            unit.notes.append(.error(.missingRenderer, file: names[unit.file], line: 1, message, unusable.remedy))
        } catch {
            let failure: Withheld = error as? Withheld ?? Withheld(reason: "\(error)")
            var note = Verdict.notRendered(file: names[unit.file], failure.reason, remedy: failure.remedy)
            if unit.deployment != nil || unit.release?.isBare == false { note.unit = unit.title(names) }
            unit.notes.append(note)
            unit.needsValues = failure.needsValues
            unit.quotesTool = failure.quotesTool
        }
    }

    /// Returns what excuses a failure of any unit.
    func withheld(_ message: ToolMessage) -> Withheld? {
        let remedy: String
        switch message.cause {
        case .outside: remedy = "a link or a path leads out of the repository: \(Permissions.outsideRemedy)"
        case .download where permissions.network:
            remedy = "if it needs your credentials, download it first, or pass --allow-plugins"
        case .download: remedy = Permissions.downloadRemedy
        case .version: remedy = "name the cluster's version with --kubernetes-version"
        case .program, .broken, .requiredValue, .unsetValue, .missingPart: return nil
        }
        return Withheld(message, remedy: remedy)
    }

    func find(_ program: String) -> String? { Self.find(program, in: options.environment) }

    /// Returns the path of a program on the PATH. Relative entries could name files of the repository.
    private static func find(_ program: String, in environment: [String: String]) -> String? {
        (environment["PATH"] ?? "").split(separator: ":").filter { $0.hasPrefix("/") }.map { "\($0)/\(program)" }
            .first { Files.isFile($0) && (unsafe access($0, X_OK)) == 0 }
    }

    /// Returns a program's output.
    ///
    /// - Throws: ``ToolMessage``, which has the repository's paths, or ``Unusable``.
    func run(_ words: [String], on stage: Stage) async throws -> [UInt8] {
        let program: String = Path.root.appending(words[0]).name
        guard permissions.hasSandbox || permissions.plugins else {
            throw Unusable(reason: "\(program) cannot be confined", remedy: RenderSandbox.remedy)
        }
        let log: Path = stage.root.appending("errors")
        let errors: Int32 = unsafe open(log.description, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard errors >= 0 else { throw FileError("write", log.description) }
        defer { close(errors) }
        let result: (status: Int32, output: [UInt8])
        do throws(FileError) {
            result = try await ChildProcess.output(
                of: sandbox.confined(words, on: stage), environment: environment(on: stage).map { "\($0)=\($1)" },
                readsInput: false, errors: errors, bytesMax: RenderSandbox.fileBytesMax,
                timeout: .seconds(RenderSandbox.secondsMax))
        } catch {
            guard error.code == ETIMEDOUT || error.code == EFBIG else { throw error }
            throw ToolMessage(program: program, lines: ["Error: exceeds the limit of its time or its output"])
        }
        guard result.status != 0 else { return result.output }
        let lines: [String] = try log.read().textLines.filter { !$0.isEmpty }.map { line in
            line.replacing(stage.mirror(of: Path(resolving: ".")).description + "/", with: "")
                .replacing(stage.mirror(of: Path.root).description, with: "")
        }
        let isKilled: Bool = result.status > 128
        let ending: [String] = isKilled || lines.isEmpty ? ["Error: exited with status \(result.status)"] : []
        let message = ToolMessage(program: program, lines: lines + ending)
        guard message.cause == .program else { throw message }
        throw Unusable(
            reason: message.summary,
            remedy: "put Helm, and kustomize 5 or kubectl 1.27 or newer, on the PATH, without a launcher")
    }

    private func environment(on stage: Stage) -> [String: String] {
        var variables: [String: String] = options.environment
        if !permissions.plugins {
            // The user's settings, caches, credentials and plugins are outside the sandbox.
            variables = variables.filter { name, _ in
                !["HELM_", "XDG_", "DOCKER_", "GIT_CONFIG"].contains { name.hasPrefix($0) }
            }
            for name in ["HOME", "TMPDIR"] { variables[name] = stage.root.description }
            variables["GIT_CONFIG_NOSYSTEM"] = "1"
            variables["GIT_TERMINAL_PROMPT"] = "0"
        }
        variables["KUBECONFIG"] = "/dev/null"
        // Go collects its garbage before the limit ends it.
        variables["GOMEMLIMIT"] = "\(RenderSandbox.memoryBytesMax / 2)"
        guard !permissions.network else { return variables }
        // `--allow-plugins` turns the sandbox off.
        for name in ["HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"] { variables[name] = Self.unusableProxy }
        for name in ["NO_PROXY", "no_proxy"] { variables[name] = nil }
        variables["GIT_ALLOW_PROTOCOL"] = "none"
        return variables
    }
}

extension Renderer.Withheld {
    init(_ message: ToolMessage, remedy: String, needsValues: Bool = false) {
        self.init(reason: message.summary, remedy: remedy, needsValues: needsValues, quotesTool: true)
    }
}
