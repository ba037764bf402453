import APIClient
import Logging
import PKI
import Posix

/// A configuration file that is used again when it changes.
struct FollowedFile: Sendable {
    private static let interval = Duration.seconds(5)

    let path: String
    /// Of the contents at the start. The contents may be secret, and are not kept.
    private let digest: [UInt8]

    init(_ path: String, contents: [UInt8]) { (self.path, digest) = (path, SHA256.digest(contents)) }

    /// Calls `use` with each new content until cancelled. If that throws, the former configuration stays in use, and
    /// the same file is tried again. An error is logged once while it persists.
    func follow(_ time: SystemTime, _ logger: Logger, _ use: ([UInt8]) async throws -> Void) async {
        var (used, problem) = (digest, "")
        while true {
            do { try await time.sleep(for: Self.interval) } catch { return }
            do {
                let contents = try Files.read(path)
                let found = SHA256.digest(contents)
                if found != used {
                    try await use(contents)
                    used = found
                    logger.notice("\(path) was read again, and is used from now on")
                }
                problem = ""
            } catch {
                let text = "\(error)"
                if text != problem { logger.error("\(text); the former configuration stays in use") }
                problem = text
            }
            FileWarnings.shared.setRejection(problem.isEmpty ? nil : problem, of: path)
        }
    }
}
