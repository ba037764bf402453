/// The remotes and the branch of a checkout, from git's own files.
struct GitRemotes {
    /// The owner and the name of each remote.
    private var remotes: [[String]] = []
    private var branch = ""

    /// A checkout whose files cannot be read has no remotes.
    init(root: Path) {
        func lines(_ file: Path) -> [String] { file.isFile ? (try? file.read())?.textLines ?? [] : [] }
        var directory: Path = root.appending(".git")
        // In a worktree or a submodule, `.git` is a file.
        if let link = lines(directory).first { directory = root.appending(String(link.trimmingPrefix("gitdir: "))) }
        branch = String(lines(directory.appending("HEAD")).first?.trimmingPrefix("ref: refs/heads/") ?? "")
        let common: Path = directory.appending(lines(directory.appending("commondir")).first ?? ".")
        remotes = lines(common.appending("config")).filter { $0.contains("url = ") }.map(Self.ownerAndName)
    }

    /// Returns nil if the URL may be that of this repository: the checkout has no remote, or may be a fork.
    func has(_ url: String) -> Bool? {
        let other: [String] = Self.ownerAndName(url)
        if remotes.contains(other) { return true }
        return remotes.isEmpty || Placeholder.isIn(url) || remotes.contains { $0.last == other.last } ? nil : false
    }

    /// Whether the checkout is, or will be merged into, a revision. A tag or a commit has other paths.
    func follows(_ revision: String) -> Bool {
        ["", "HEAD", "main", "master", branch].contains(String(revision.trimmingPrefix("refs/heads/")))
    }

    private static func ownerAndName(_ url: String) -> [String] {
        url.lowercased().split { "/:".contains($0) }.suffix(2).map {
            String($0.hasSuffix(".git") ? $0.dropLast(4) : $0)
        }
    }
}
