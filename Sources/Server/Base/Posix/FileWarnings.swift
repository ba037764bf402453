import ByteText
import Synchronization
package import Wire

/// The parts of this process's configuration files that have no effect. Each is reported once, and stays listed until
/// its file is corrected and read again.
package final class FileWarnings: Sendable {
    package struct Warning: Equatable, Sendable {
        package let file: String
        package let problem: ConfigurationFile.Problem

        package var text: String { "\(file): \(problem)" }
    }

    package static let shared: FileWarnings = FileWarnings()
    private static let countMaxPerFile: Int = 20

    private let state: Mutex<(current: [Warning], reported: TextSet)> = Mutex(([], []))

    package var all: [Warning] { state.withLock { $0.current } }

    /// Forgets the warnings about a file, before it is read again.
    private func reset(_ path: String) {
        let file: String = Files.absolute(path)
        state.withLock { $0.current.removeAll { $0.file == file } }
    }

    package func add(_ message: String, line: Int, in path: String) {
        let warning = Warning(
            file: Files.absolute(path), problem: ConfigurationFile.Problem(line: line, message: message))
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
        for rest in file.remainders { add("\(rest.message): it is not read", line: rest.line, in: path) }
    }
}
