import Posix

/// A call of one of the machine's network tools.
struct HostCommand: Equatable, Sendable {
    struct Failure: Error, CustomStringConvertible {
        let description: String
    }

    var words: [String]
    var input: String?

    init(_ words: String..., input: String? = nil) {
        self.words = words
        self.input = input
    }

    /// Returns its standard output. Its errors go to this process's.
    @discardableResult
    func run() async throws -> [UInt8] {
        let piped: [String] = input.map { ["sh", "-c", #"printf %s "$0" | "$@""#, $0] } ?? []
        let (status, output) = try await ChildProcess.output(
            of: piped + words,
            environment: ["PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL=C"],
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
