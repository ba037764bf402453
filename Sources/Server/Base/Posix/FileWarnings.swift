import Synchronization
package import Wire

/// The parts of this process's configuration files that have no effect. Each is reported once, and stays listed until
/// its file is corrected and read again.
package final class FileWarnings: Sendable {
    package struct Warning: Equatable, Sendable {
        package let file: String
        package let problem: String

        package var text: String { "\(file): \(problem)" }
    }

    package static let shared: FileWarnings = FileWarnings()
    private static let countMaxPerFile: Int = 20

    private struct State {
        var current: [Warning] = []
        /// Why the newest content of a file is not in use, by the file.
        var rejections: [String: String] = [:]
        var reported: TextSet = []
    }

    private let state: Mutex<State> = Mutex(State())

    package var all: [Warning] {
        state.withLock { $0.current + $0.rejections.map(Warning.init).sorted { $0.file < $1.file } }
    }

    /// Records that a changed file is not in use. The caller logs that.
    ///
    /// - Parameter reason: Nil if the file is in use again.
    package func setRejection(_ reason: String?, of path: String) {
        let text: String? = reason.map { "the change is not in use: \($0.trimmingPrefix("\(path): "))" }
        state.withLock { $0.rejections[Files.absolute(path)] = text }
    }

    /// Forgets the warnings about a file, before it is read again.
    package func reset(_ path: String) {
        let file: String = Files.absolute(path)
        state.withLock { $0.current.removeAll { $0.file == file } }
    }

    package func add(_ message: String, line: Int, in path: String) {
        let warning = Warning(file: Files.absolute(path), problem: "line \(line): \(message)")
        let isNew: Bool = state.withLock { state in
            guard state.current.count(where: { $0.file == warning.file }) < Self.countMaxPerFile,
                !state.current.contains(warning)
            else { return false }
            state.current.append(warning)
            return state.reported.insert(warning.text).inserted
        }
        if isNew { Warnings.report(warning.text, label: "settings") }
    }

    package func add(repeated keys: [ConfigurationFile.Problem], in path: String) {
        for key in keys { add("\(key.message): only its last value is used", line: key.line, in: path) }
    }

    /// Replaces the warnings about a file with what its documents leave out.
    package func record(_ file: ConfigurationFile, at path: String) {
        reset(path)
        add(repeated: file.repeatedKeys, in: path)
        for rest in file.remainders {
            add(
                "\(rest.message) is not read: check the indentation of the first line, and any ---", line: rest.line,
                in: path)
        }
    }
}
