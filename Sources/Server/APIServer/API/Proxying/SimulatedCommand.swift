import APIErrors
import Authorization
import Kubernetes
import Registry
import Wire

/// The result of a command in a container on a simulated node, as an annotation of the pod specifies it:
///
///     simulated.martlet.dev/exec: |
///       - command: cat /etc/version
///         stdout: "1.2\n"
///       - command: pg_isready *
///         container: db
///         stderr: "no response\n"
///         exitCode: 2
///
/// The first entry that matches is used. `*` matches any text.
struct SimulatedCommand: Equatable, Sendable {
    static let annotation = "simulated.martlet.dev/exec"

    let stdout: String
    let stderr: String
    let exitCode: Int

    private struct Entry {
        let pattern: String
        let container: String?
        let result: SimulatedCommand
    }

    /// The outcome, as a kubelet sends it on the error stream.
    var status: MetaV1.Status {
        guard exitCode != 0 else { return MetaV1.Status { $0.status = "Success" } }
        let cause = MetaV1.StatusCause {
            $0.reason = "ExitCode"
            $0.message = "\(exitCode)"
        }
        return MetaV1.Status {
            $0.status = "Failure"
            $0.reason = "NonZeroExitCode"
            $0.message = "command terminated with non-zero exit code: \(exitCode)"
            $0.details = MetaV1.StatusDetails { $0.causes = [cause] }
        }
    }
}

extension SimulatedCommand {
    /// Returns nil if the pod has no such annotation.
    ///
    /// - Parameter query: Of the request to `pods/exec`.
    /// - Throws: 400 if the annotation is invalid or has no matching entry, or the container is not running.
    init?(in pod: CoreV1.Pod, _ query: QueryParameters) throws(APIError) {
        guard let script = pod.metadata.annotation(Self.annotation) else { return nil }
        let container = try pod.container(named: query["container"] ?? "")
        let place = "the annotation \(Self.annotation) of pod \(pod.metadata.name)"
        let entries: [Entry]
        do { entries = try Self.entries(script) } catch { throw .badRequest("\(place) is invalid: \(error)") }
        guard pod.runningID(of: container) != nil else {
            throw .badRequest("container not found (\(container.quoted))")
        }
        let command = query.all("command").joined(separator: " ")
        let entry = entries.first { ($0.container ?? container) == container && Self.matches(command, $0.pattern) }
        guard let entry else {
            throw .badRequest("\(place) has no entry for the command \(command.quoted) in container \(container)")
        }
        self = entry.result
    }

    private static func entries(_ script: String) throws -> [Entry] {
        let list = try Value(yaml: Array(script.utf8))
        let file = Value.map(
            ValueMap([("apiVersion", .string("martlet/v1")), ("kind", .string("Exec")), ("exec", list)]))
        let maps = try ConfigurationMap(file: file, kind: "Exec", group: "martlet", versions: ["v1"], fields: ["exec"])
            .maps("exec", fields: ["command", "container", "stdout", "stderr", "exitCode"])
        return try maps.map { map in
            guard let pattern = try map.text("command") else { throw map.problem("command", "is required") }
            let result = SimulatedCommand(
                stdout: try map.text("stdout") ?? "", stderr: try map.text("stderr") ?? "",
                exitCode: Int(try map.number("exitCode", in: 0...255) ?? 0))
            return Entry(pattern: pattern, container: try map.text("container"), result: result)
        }
    }

    private static func matches(_ command: String, _ pattern: String) -> Bool {
        let parts = Array(pattern.utf8).split(separator: UInt8(ascii: "*"), omittingEmptySubsequences: false)
        var rest = Array(command.utf8)[...]
        guard parts.count > 1, let last = parts.last else { return rest == parts[0] }
        guard rest.starts(with: parts[0]) else { return false }
        rest = rest.dropFirst(parts[0].count)
        for part in parts.dropFirst().dropLast() where !part.isEmpty {
            guard let found = rest.firstRange(of: part) else { return false }
            rest = rest[found.upperBound...]
        }
        return rest.suffix(last.count) == last
    }
}
