import Posix

/// A call of one of the machine's network tools.
struct HostCommand: Equatable, Sendable {
    struct Failure: Error, CustomStringConvertible {
        let description: String
    }

    private static let path: String = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

    var words: [String]
    var input: String?

    init(_ words: String..., input: String? = nil) {
        self.words = words
        self.input = input
    }

    static func exists(_ program: String) -> Bool {
        path.split(separator: ":").contains { Files.isFile("\($0)/\(program)") }
    }

    /// Returns its standard output. Its errors go to this process's.
    @discardableResult
    func run() async throws -> [UInt8] {
        // One argument is limited to 128 KiB.
        let piped: [String] =
            input.map { text in
                let command: String = words.indices.map { "\"${\($0 + 1)}\"" }.joined(separator: " ")
                let script: String = #"(shift \#(words.count) && printf '%s\n' "$@") | \#(command)"#
                return ["sh", "-c", script, "sh"] + words + text.split(separator: "\n").map(String.init)
            } ?? words
        let (status, output) = try await ChildProcess.output(
            of: piped,
            environment: ["PATH=\(Self.path)", "LC_ALL=C"],
            readsInput: false, bytesMax: 256 << 20, timeout: .seconds(60))
        guard status == 0 else {
            throw Failure(description: "\(words.joined(separator: " ")) has failed with status \(status)")
        }
        return output
    }

    func lines() async throws -> [String] {
        String(decoding: try await run(), as: UTF8.self).split(separator: "\n").map(String.init)
    }
}
