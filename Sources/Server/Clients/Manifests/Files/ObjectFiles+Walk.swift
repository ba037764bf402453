import Glibc
import Posix

extension ObjectFiles {
    /// Decides whether to search a directory, from its path and the names of all its entries.
    package typealias DirectoryFilter = (_ directory: String, _ names: [String]) -> Bool

    /// The state of a search. Its sets have paths without links to directories.
    private struct Walk {
        var files: [InputFile] = []
        var indices: [String: Int] = [:]
        var directories: Set<String> = []
        /// Links to directories are followed last, so that a file is shown under its own path if it has one.
        var links: [String] = []

        mutating func add(_ file: InputFile, as identity: String) {
            if let index = indices[identity] {
                if file.isNamed { files[index].isNamed = true }
            } else {
                indices[identity] = files.count
                files.append(file)
            }
        }
    }

    /// Returns the named files, and those that may have objects below the named directories. Each is returned once.
    ///
    /// - Parameter following: Decides whether to follow a link to a directory, before that is listed.
    package mutating func files(
        at paths: [String], entering: DirectoryFilter = { _, _ in true }, following: (String) -> Bool = { _ in true }
    ) throws(InputError) -> [InputFile] {
        var walk = Walk()
        for path in paths {
            guard path != "-", Files.isDirectory(path) else {
                let name = path.split(separator: "/").last ?? ""
                walk.add(InputFile(path), as: "\(Files.resolved(Files.directory(of: path)))/\(name)")
                continue
            }
            walk.links = [path]
            while !walk.links.isEmpty {
                let root = walk.links.removeFirst()
                guard root == path || following(root) else { continue }
                try search(root, Files.resolved(root), &walk, entering)
            }
        }
        return walk.files
    }

    /// - Parameter real: The absolute path of the directory, without links.
    private mutating func search(
        _ directory: String, _ real: String, _ walk: inout Walk, _ entering: DirectoryFilter
    ) throws(InputError) {
        guard walk.directories.insert(real).inserted else { return }
        let names: [String]
        do throws(FileError) { names = try Files.names(in: directory).sorted() } catch { throw InputError(error) }
        guard entering(directory, names) else { return }
        for name in names {
            if let reason = skipping("\(real)/\(name)") {
                skipped.add(reason)
                continue
            }
            let path = directory.hasSuffix("/") ? directory + name : "\(directory)/\(name)"
            let type: mode_t? = try Self.type(of: path)
            if type == S_IFDIR {
                try search(path, "\(real)/\(name)", &walk, entering)
            } else if type == S_IFLNK, Files.isDirectory(path) {
                let target = Files.resolved(path)
                let isParent = target == "/" || "\(real)/".hasPrefix("\(target)/")
                if isParent { skipped.add(.linkToParent) } else { walk.links.append(path) }
            } else if let type, type != S_IFREG, !Files.isFile(path) {
                skipped.add(type == S_IFLNK ? .brokenLink : .foreign)
            } else if let reason = reasonToSkip(fileNamed: name) {
                // It may be a directory.
                skipped.add(type == nil && name.hasReplacedBytes ? .invalidName : reason)
            } else {
                walk.add(InputFile(path, isNamed: false), as: "\(real)/\(name)")
            }
        }
    }

    /// Does not follow a link. Returns nil for a file that has gone, or whose name is not UTF-8.
    static func type(of path: String) throws(InputError) -> mode_t? {
        var status = stat()
        guard unsafe lstat(path, &status) != 0 else { return status.st_mode & S_IFMT }
        let error = FileError("read", path)
        guard error.code == ENOENT else { throw InputError(error) }
        return nil
    }
}
