import ArgumentParser
import BuildInfo
import CommandSupport
import KubeClient
import Manifests
import Posix
import Repositories

/// Validates manifests, converts them to Kubernetes' protobuf and back, and moves objects between files and clusters.
public struct MartletWire: AsyncParsableCommand {
    public static let name = "martlet-wire"
    /// The version of all of Martlet's programs.
    public static let version: String = Build.current.version
    public static let configuration = CommandConfiguration(
        commandName: name,
        abstract: "Validate, convert and apply Kubernetes manifests, and copy objects between clusters.",
        discussion: """
            Check manifests without a cluster, convert, inspect, compare and apply a file, or copy the objects of one \
            cluster to another:

                martlet-wire validate -f manifests/
                martlet-wire encode -f web.yaml -o web.bin
                martlet-wire inspect -f web.bin
                martlet-wire diff -f web.bin
                martlet-wire apply -f web.bin
                martlet-wire export --kubeconfig old.kubeconfig -o all.yaml
                martlet-wire submit --kubeconfig new.kubeconfig -f all.yaml

            A single object has the encoding of kube-apiserver: the bytes `k8s\\0` and an envelope. \
            Several objects are each preceded by their length in four bytes, big-endian, as in a watch.

            Exit status: 0 for success, 1 if an object was rejected, 64 for invalid flags, 65 for invalid \
            input, 66 if the input cannot be read, 69 if the server cannot be reached or refuses the whole \
            call, 73 if the output cannot be written. As in kubectl, apply and delete exit with 1 after any \
            error, and diff with 2.
            """,
        version: Build.current.description,
        subcommands: [
            Validate.self, Encode.self, Decode.self, Inspect.self, Apply.self, ClusterDiff.self, Delete.self,
            Submit.self, Export.self,
        ])

    /// Also a command of `martlet`.
    public static var validate: any ParsableCommand.Type { Validate.self }

    /// A command of `martlet` alone.
    public static var diff: any ParsableCommand.Type { Diff.self }

    public init() {}

    /// Runs the program.
    public static func run(_ words: [String]) async {
        if let hint = CommandHint.message(for: words, of: Self.self) {
            CommandError(.usage, "\(name): \(hint)").exit()
        }
        let normalized: [String]
        do throws(ValidationError) { normalized = try KubectlFlags.normalized(words) } catch {
            failAsKubectl("\(name): \(error.message)".printable, isDiff: words.contains("diff"))
        }
        guard let verb = normalized.first, KubectlFlags.commands.contains(verb) else { return await main(words) }
        do {
            var command: any ParsableCommand = try parseAsRoot(normalized)
            if var own = command as? any AsyncParsableCommand { try await own.run() } else { try command.run() }
        } catch {
            guard exitCode(for: error) == .validationFailure else { exit(withError: error) }
            failAsKubectl(fullMessage(for: error), isDiff: verb == "diff")
        }
    }

    private static func failAsKubectl(_ message: String, isDiff: Bool) -> Never {
        LogOutput.writeLines(message)
        ProcessEnd.now(status: (isDiff ? ClusterDiff.failure : .failure).rawValue)
    }

    /// Runs `apply -R --server-side --force-conflicts`, which also renders the kustomizations among the paths. It prints only problems
    /// and a summary, on standard error.
    ///
    /// - Throws: `ExitCode` after it has printed an error.
    public static func apply(_ paths: [String], kubeconfig: String) async throws {
        let flags: [String] = ["--server-side=true", "--force-conflicts", "--recursive", "--kubeconfig=\(kubeconfig)"]
        var command: Apply = try Apply.parse(flags + paths.map { "--filename=\($0)" })
        command.flags.objects.input.rendersKustomizations = true
        try await command.reporting { try await command.apply(isQuiet: true) }
    }

    /// `validate` and `diff` start helm and kustomize through their own executable. Returns only if this is no such process.
    public static func runRendererIfAsked() {
        guard ProcessArguments.words.first == RenderSandbox.command else { return }
        RenderSandbox.enter(Array(ProcessArguments.words.dropFirst()))
    }
}

extension KubeconfigOptions {
    func loaded() async throws -> Kubeconfig {
        do throws(KubeconfigError) { return try await load() } catch { throw CommandError(.usage, "\(error)") }
    }
}

extension ParsableCommand {
    /// Runs `body`. A failure is printed as one line, and its status becomes the exit code.
    func reporting(as program: String = MartletWire.name, _ body: () throws -> Void) throws {
        do {
            try body()
        } catch let failure as CommandError {
            LogOutput.writeLine("\(program): \(failure)")
            throw ExitCode(failure.status.rawValue)
        } catch let error as InputError {
            try reporting(as: program) { throw CommandError(error.isUnreadable ? .noInput : .data, error.description) }
        } catch let code as ExitCode {
            throw code
        } catch {
            LogOutput.writeLine("\(program): \(error)")
            throw ExitCode.failure
        }
    }

    func reporting(as program: String = MartletWire.name, _ body: () async throws -> Void) async throws {
        let result: Result<Void, any Error>
        do { result = .success(try await body()) } catch { result = .failure(error) }
        try reporting(as: program) { try result.get() }
    }

    /// For kubectl's commands, which have one status for all failures.
    func reporting(failingWith status: ExitCode, _ body: () async throws -> Void) async throws {
        do { try await reporting(body) } catch is ExitCode { throw status }
    }
}
