import Posix

/// Deletes directories with their contents. No other code of setup does.
package enum Deletion {
    /// Deletes files and directories, or none of them if anything is mounted at or below one.
    ///
    /// Links in the parent directories are resolved. A link at or below a path is removed, and its target stays.
    package static func delete(_ paths: [String], mounts: MountTable) async throws {
        let targets: [String] = try paths.compactMap { try resolved($0) }
        for target in targets {
            guard let point = mounts.first(in: target) else { continue }
            throw Refusal(description: "\(target) is not deleted, because \(point) is mounted: unmount it")
        }
        guard !targets.isEmpty else { return }
        // rm handles any depth and any name, and follows no link that appears meanwhile.
        let child = try ChildProcess(
            ["/bin/rm", "--recursive", "--force", "--one-file-system", "--"] + targets, environment: ["LC_ALL=C"])
        guard await child.exitStatus() == 0 else {
            throw Refusal(description: "some files cannot be deleted: correct the errors above")
        }
    }

    /// Returns nil if the parent directory does not exist.
    private static func resolved(_ path: String) throws(Refusal) -> String? {
        let names: [String] = path.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        guard path.hasPrefix("/"), names.count > 2, let name = names.last, !["", ".", ".."].contains(name) else {
            throw Refusal(description: "\(path) is not deleted: pass an absolute path below a top-level directory")
        }
        let parent: String = Files.directory(of: path)
        guard Files.isDirectory(parent) else { return nil }
        // A path that cannot be resolved comes back with its dot.
        let real: String = Files.resolved(parent + "/.")
        guard !real.hasSuffix("/."), real != "/", Files.isDirectory(real) else {
            throw Refusal(description: "\(path) is not deleted, because \(parent) leads to \(real): correct the link")
        }
        return "\(real)/\(name)"
    }
}
