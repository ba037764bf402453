import Posix
import Wire

/// Writes the files of a revision to a directory, without touching the checkout or its index.
struct GitRevision {
    let revision: String
    let root: Path
    let environment: [String: String]

    private static let settings: [String] = [
        "core.hooksPath=/dev/null", "core.fsmonitor=false", "core.sparseCheckout=false", "core.splitIndex=false",
    ]

    /// Returns the root of the copy, which is in `directory`.
    func write(in directory: Path) async throws -> Path {
        let index: Path = directory.appending("index")
        let copy: Path = directory.appending("previous")
        guard let tree = try await git(index, "rev-parse", "--verify", "-q", "--end-of-options", "\(revision)^{tree}")
        else {
            throw RepositoryError(
                .settings, "--base: git does not know \(revision): name a commit or a branch, and fetch it first")
        }
        try Files.makeDirectory(copy.description, sync: .skipped)
        guard let gitDirectory = try await git(index, "rev-parse", "--absolute-git-dir"),
            try await git(index, "read-tree", tree) != nil,
            try await git(index, "checkout-index", "--all", "--prefix=\(copy)/") != nil
        else {
            throw RepositoryError(.unreadable, "--base: git cannot check out \(revision): pass a copy with --previous")
        }
        // The copy has the remotes and the branch of the checkout.
        try Files.write(Array("gitdir: \(gitDirectory)\n".utf8), to: copy.appending(".git").description, sync: .skipped)
        try copyDownloads(Trees(current: root, previous: copy))
        return copy
    }

    /// Git ignores what `helm dependency build` has downloaded, which holds for both versions of an unchanged chart.
    private func copyDownloads(_ trees: Trees) throws(FileError) {
        for file in trees.previous.allFiles where file.name == Chart.fileName {
            let charts: Path = file.parent.appending("charts")
            let current: Path = trees.current(charts)
            let archives: [Path] = current.entries.filter { $0.name.hasSuffix(".tgz") && $0.isFile && !$0.isLink }
            guard !archives.isEmpty, !charts.isLink, current.resolved == current,
                let old = try? ConfigurationFile(at: file), let new = try? ConfigurationFile(at: trees.current(file)),
                old.maps.first?["dependencies"] == new.maps.first?["dependencies"],
                !charts.entries.contains(where: { $0.name.hasSuffix(".tgz") })
            else { continue }
            if !charts.exists { try Files.makeDirectory(charts.description, sync: .skipped) }
            for archive in archives {
                let bytes: [UInt8] = try Files.read(archive.description)
                try Files.write(bytes, to: trees.previous(archive).description, sync: .skipped)
            }
        }
    }

    /// Returns the first line of the output, or nil if git fails.
    private func git(_ index: Path, _ words: String...) async throws(RepositoryError) -> String? {
        let variables: [String: String] = environment.merging(
            ["GIT_INDEX_FILE": index.description, "GIT_LFS_SKIP_SMUDGE": "1"], uniquingKeysWith: { $1 })
        do throws(FileError) {
            let (status, output) = try await ChildProcess.output(
                of: ["git", "-C", root.description] + Self.settings.flatMap { ["-c", $0] } + words,
                environment: variables.map { "\($0)=\($1)" }, readsInput: false, bytesMax: 1 << 20,
                timeout: .seconds(3_600))
            return status == 0 ? output.textLines.first ?? "" : nil
        } catch {
            throw RepositoryError(
                .unreadable, "--base needs git (\(error)): install it, or pass a copy with --previous")
        }
    }
}
