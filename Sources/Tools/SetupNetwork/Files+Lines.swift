import Posix

extension Files {
    /// Returns none if the file does not exist.
    package static func lines(of path: String) throws(FileError) -> [String] {
        guard exists(path) else { return [] }
        return String(decoding: try read(path), as: UTF8.self).split(separator: "\n").map(String.init)
    }

    /// Writes the file only if its lines change.
    static func update(_ path: String, lines: [String]) throws(FileError) {
        guard try Self.lines(of: path) != lines else { return }
        try write(Array(lines.map { $0 + "\n" }.joined().utf8), to: path)
    }
}
