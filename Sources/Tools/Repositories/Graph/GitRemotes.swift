/// The remotes and the branch of a checkout, from git's own files.
struct GitRemotes {
    /// The host and the path of each remote.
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
        var isRemote = false
        for line in lines(common.appending("config")).map({ $0.trimmed }) {
            // A submodule has a URL too.
            if line.hasPrefix("[") { isRemote = line.hasPrefix("[remote ") }
            let sides: [Substring] = line.split(separator: "=", maxSplits: 1)
            guard isRemote, sides.count == 2, sides[0].trimmed.hasSuffix("url") else { continue }
            remotes.append(Self.hostAndPath(String(sides[1].trimmed)))
        }
    }

    func has(_ url: String) -> Bool { remotes.contains(Self.hostAndPath(url)) }

    /// Whether the URL may be that of this repository: the checkout has no remote, or may be a fork or a mirror.
    func mayHave(_ url: String) -> Bool {
        remotes.isEmpty || Placeholder.isIn(url) || remotes.contains { $0.last == Self.hostAndPath(url).last }
    }

    /// Whether the checkout is, or will be merged into, a revision. A tag or a commit has other paths.
    func follows(_ revision: String) -> Bool {
        ["", "HEAD", "main", "master", branch].contains(String(revision.trimmingPrefix("refs/heads/")))
    }

    /// Reads `SCHEME://USER@HOST:PORT/PATH.git` and `USER@HOST:PATH.git`.
    private static func hostAndPath(_ url: String) -> [String] {
        let scheme: Range<String.Index>? = url.firstRange(of: "://")
        let rest: String = url[(scheme?.upperBound ?? url.startIndex)...].lowercased()
        let authority: Substring = rest.prefix { $0 != "/" && (scheme != nil || $0 != ":") }
        let host: Substring = authority.split(separator: "@").last?.prefix { $0 != ":" } ?? ""
        let path: [Substring] = rest[authority.endIndex...].dropFirst().split(separator: "/")
        return [String(host)] + path.map { String($0.hasSuffix(".git") ? $0.dropLast(4) : $0) }
    }
}
