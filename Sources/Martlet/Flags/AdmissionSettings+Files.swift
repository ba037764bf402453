import Posix
import Registry
import Wire

extension AdmissionSettings {
    /// Reads the file of `--admission-control-config-file`, and those that it names.
    ///
    /// - Parameter path: Absolute.
    mutating func configure(file path: String) throws(Problem) {
        let directory = path.prefix(through: path.lastIndex(of: "/") ?? path.startIndex)
        try configure(Self.read(path)) { (inner) throws(Problem) in
            try Self.read(inner.hasPrefix("/") ? inner : directory + inner)
        }
    }

    private static func read(_ path: String) throws(Problem) -> Value {
        do { return try Value(yaml: Files.read(path)) } catch {
            throw Problem(flag: "admission-control-config-file", problem: "\(path): \(error)")
        }
    }
}
