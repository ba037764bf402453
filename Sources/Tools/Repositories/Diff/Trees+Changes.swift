import Posix

extension Trees {
    /// Finds out what a directory is the earlier version of: the repository, the working directory, or the paths.
    init(of paths: [Path], previous: Path) {
        let base: Path = Self.directory(of: paths)
        let above: [Path] = [base.gitRoot, Path(resolving: ".")].compactMap(\.self).filter { $0.contains(base) }
        let match: Path? = above.first { root in
            root == base.gitRoot && previous.gitRoot == previous
                || paths.contains { $0 != root && previous.appending($0.relative(to: root)).exists }
        }
        let trees = Trees(current: match ?? base, previous: previous)
        // The same directory of another checkout.
        if let root = trees.current.gitRoot, let other = previous.gitRoot, other != root, trees.previous(root) == other
        {
            self = Trees(current: root, previous: other)
        } else {
            self = trees
        }
    }

    /// Returns the directory that contains all paths.
    static func directory(of paths: [Path]) -> Path {
        let directories: [Path] = paths.map { $0.isDirectory ? $0 : $0.parent }
        return directories.dropFirst().reduce(directories[0]) { $0.commonAncestor(with: $1) }
    }

    /// Returns the current paths of what differs. A directory that only one version has stands for its content.
    func changedPaths() -> [Path] { changedPaths(at: current) }

    private func changedPaths(at path: Path) -> [Path] {
        let old: Path = previous(path)
        if path.isLink || old.isLink {
            return path.isLink == old.isLink && path.resolved == current(old.resolved) ? [] : [path]
        }
        guard path.isDirectory, old.isDirectory else {
            // What cannot be read counts as changed, and is reported if a unit needs it.
            guard path.isFile, old.isFile, let bytes = try? Files.read(path.description) else { return [path] }
            return bytes == (try? Files.read(old.description)) ? [] : [path]
        }
        let names: Set<String> = Set((path.entries + old.entries).map(\.name))
        // Both versions are rendered with the current settings.
        return names.subtracting([".git", RepositorySettings.fileName]).sorted().map(path.appending)
            .filter { $0 != previous }.flatMap(changedPaths)
    }
}
