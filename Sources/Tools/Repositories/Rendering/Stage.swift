import FoundationEssentials
import Posix
import Wire

/// A temporary directory with edited copies of some files of a repository, and links to others.
struct Stage {
    let root: Path
    private var files: [Path: [UInt8]] = [:]
    private var links: [Path: Path] = [:]

    init(root: Path) { self.root = root }

    /// Returns the place of a file of the repository. Relative paths between files stay the same.
    func mirror(of path: Path) -> Path { root.appending("files\(path)") }

    mutating func add(_ content: ValueMap, at path: Path) { add(Value.map(content).json, at: path) }

    mutating func add(_ bytes: [UInt8], at path: Path) { files[path] = bytes }

    mutating func link(_ path: Path, to target: Path) { if target.exists { links[path] = target } }

    mutating func linkEntries(of directory: Path, into place: Path, except names: [String] = []) throws(FileError) {
        guard directory.isDirectory else { return }
        for name in try Files.names(in: directory.description) where !names.contains(name) {
            link(place.appending(name), to: directory.appending(name))
        }
    }

    /// Links come last, so that nothing is written through one into the repository.
    func write() throws {
        for directory in Set(files.keys.map(\.parent) + links.keys.map(\.parent)) {
            try FileManager.default.createDirectory(atPath: directory.description, withIntermediateDirectories: true)
        }
        for (path, bytes) in files { try Files.write(bytes, to: path.description, sync: .skipped) }
        for (path, target) in links where !path.exists {
            try FileManager.default.createSymbolicLink(
                atPath: path.description, withDestinationPath: target.description)
        }
    }
}
