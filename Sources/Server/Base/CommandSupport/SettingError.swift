import Posix

/// A setting that cannot be used. The text is one sentence that names the flag.
package struct SettingError: Error, CustomStringConvertible {
    package let flag: String
    package let problem: String
    /// Whether the same setting may work later, so that a service manager should start the server again.
    private let isTemporary: Bool

    package init(_ flag: String, _ problem: String, isTemporary: Bool = false) {
        self.flag = flag
        self.problem = problem
        self.isTemporary = isTemporary
    }

    /// A file that cannot be read or written may be on a full disk, or another service may be about to deliver it.
    package init(_ flag: String, _ prefix: String = "", cause: any Error) {
        self.init(flag, "\(prefix)\(cause)", isTemporary: cause is FileError)
    }

    /// A problem with the file of a flag, which is temporary if the file is not there yet.
    package init(_ flag: String, _ problem: String, file path: String?) {
        self.init(flag, problem, isTemporary: path.map { !Files.exists($0) } ?? false)
    }

    /// The exit status of a server.
    package var status: CommandError.Status { isTemporary ? .temporary : .usage }

    package var description: String { "\(flag) \(problem)" }
}
