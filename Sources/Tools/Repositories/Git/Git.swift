import Glibc
import Posix
import Wire

/// Runs git in a work tree, without changing it or its index.
///
/// Listing runs no program that a repository configures. ``checkOut(_:to:)`` runs smudge filters, such as git-crypt's,
/// and fetches what a partial clone lacks.
struct Git {
    let root: Path
    let environment: [String: String]
    /// Replaces the index of the repository.
    var index: Path?

    private static let settings: [String] = [
        "core.hooksPath=/dev/null", "core.fsmonitor=false", "core.sparseCheckout=false", "core.splitIndex=false",
    ]

    /// Returns the paths that `git ls-files` lists, relative to the root. Nil if git is missing or fails.
    func files(_ options: String...) async -> [String]? { await names(["ls-files", "-z"] + options) }

    /// Whether a pattern ignores every new file in a directory.
    func ignoresContent(of directory: Path) async -> Bool {
        // No pattern but a wildcard matches this name.
        await names(["check-ignore", "--no-index", "--", "\(directory)/\u{1}.yaml"]) != nil
    }

    private func names(_ words: [String]) async -> [String]? {
        let errors: Int32 = unsafe open("/dev/null", O_WRONLY | O_CLOEXEC)
        defer { close(errors) }
        let listing: [UInt8]? = try? await output(words, errors: errors, mayFetch: false)
        return listing?.split(separator: 0).map { String(decoding: $0, as: UTF8.self) }
    }

    /// Writes the files of a revision to a new directory, and their list to ``index``.
    func checkOut(_ revision: String, to copy: Path) async throws {
        guard let tree = try await line("rev-parse", "--verify", "-q", "--end-of-options", "\(revision)^{tree}") else {
            throw RepositoryError(
                .settings, "--base: git does not know \(revision): name a commit or a branch, and fetch it first")
        }
        try Files.makeDirectory(copy.description, sync: .skipped)
        guard let directory = try await line("rev-parse", "--absolute-git-dir"),
            try await line("read-tree", tree) != nil,
            try await line("checkout-index", "--all", "--prefix=\(copy)/") != nil
        else {
            throw RepositoryError(.unreadable, "--base: git cannot check out \(revision): pass a copy with --previous")
        }
        try Self.link(copy, to: Path(resolving: directory))
    }

    /// Makes a copy a work tree of a git directory.
    static func link(_ copy: Path, to directory: Path) throws(FileError) {
        try Files.write(Array("gitdir: \(directory)\n".utf8), to: copy.appending(".git").description, sync: .skipped)
    }

    /// Returns the first line of the output, or nil if git fails.
    private func line(_ words: String...) async throws(RepositoryError) -> String? {
        do throws(FileError) { return try await output(words, mayFetch: true).map { $0.textLines.first ?? "" } } catch {
            throw RepositoryError(
                .unreadable, "--base needs git (\(error)): install it, or pass a copy with --previous")
        }
    }

    private func output(_ words: [String], errors: Int32? = nil, mayFetch: Bool) async throws(FileError) -> [UInt8]? {
        var variables: [String: String] = environment
        // A hook has these for its own repository, whose index is what will be committed.
        variables["GIT_DIR"] = nil
        variables["GIT_WORK_TREE"] = root.description
        if index != nil || root != Path(resolving: ".").gitRoot { variables["GIT_INDEX_FILE"] = index?.description }
        variables["GIT_LFS_SKIP_SMUDGE"] = "1"
        // A partial clone would fetch missing files with its own commands, such as core.sshCommand.
        if !mayFetch { variables["GIT_ALLOW_PROTOCOL"] = "" }
        let (status, output) = try await ChildProcess.output(
            of: ["git", "-C", root.description] + Self.settings.flatMap { ["-c", $0] } + words,
            environment: variables.map { "\($0)=\($1)" }, readsInput: false, errors: errors, bytesMax: 1 << 30,
            timeout: .seconds(3_600))
        return status == 0 ? output : nil
    }
}
