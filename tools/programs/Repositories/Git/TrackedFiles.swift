/// The files that git stores as they are. Whoever reads the repository knows their values, so these may be printed.
struct TrackedFiles: Sendable {
    /// Also has the directories above the files.
    private var paths: Set<Substring> = []
    /// The work trees and their copies.
    private var places: Set<Path> = []
    /// The files that git has encrypted in any version, relative to their place. They may be decrypted in place.
    private var encrypted: Set<String> = []
    /// Set if the earlier version may be outside of git.
    var trees: Trees?

    /// What SOPS, eyaml, Ansible Vault, age, GnuPG, OpenSSL and git-crypt write.
    private static let ciphertextMarks: [String] = [
        "ENC[AES256_GCM,", "ENC[PKCS7,", "$ANSIBLE_VAULT;", "age-encryption.org/v1", "-----BEGIN AGE ENCRYPTED FILE",
        "-----BEGIN PGP MESSAGE", "Salted__", "U2FsdGVkX1", "GITCRYPT",
    ]

    /// Adds the files of a work tree.
    ///
    /// - Parameter place: The work tree, or a copy of it.
    mutating func add(from git: Git, at place: Path) async {
        guard let found = await git.files(containing: Self.ciphertextMarks) else { return }
        encrypted.formUnion(found)
        places.insert(place)
        // git-crypt and similar tools encrypt through a filter.
        for entry in await git.files("-v", "--recurse-submodules", "--", ":(attr:!filter)") {
            let file = "\(place)/\(String(decoding: entry.utf8.dropFirst(2), as: UTF8.self))"
            var path = Substring(file)
            while paths.insert(path).inserted, let slash = path.lastIndex(of: "/") { path = path[..<slash] }
            // With skip-worktree or assume-unchanged, git does not look at the content.
            if entry.first == "S" || entry.first?.isLowercase == true { paths.remove(file[...]) }
        }
    }

    /// Adds the files of the repositories that have the paths.
    mutating func add(around places: [String], environment: [String: String]) async {
        for root in Set(places.compactMap { Path(resolving: $0).gitRoot }) {
            await add(from: Git(root: root, environment: environment), at: root)
        }
    }

    func contains(_ path: Path) -> Bool {
        paths.contains(path.description[...])
            && (encrypted.isEmpty
                || !places.contains { $0.contains(path) && encrypted.contains(path.relative(to: $0)) })
    }

    /// Whether a path or its current version is a part of the repository, which says nothing about its values.
    func knows(_ path: Path) -> Bool {
        paths.contains(path.description[...]) || trees.map { paths.contains($0.current(path).description[...]) } == true
    }

    /// Returns a file that the rendering of a unit can read, and that git does not track.
    func untrackedInput(of unit: Unit, _ charts: LocalCharts) -> Path? {
        var inputs: [Path] = unit.inputs + unit.kustomizations.map(\.file)
        if let deployment = unit.deployment { inputs.append(deployment.file) }
        if let found = untracked(at: inputs).first { return found }
        let all: [Chart] = unit.chart.map(charts.closure) ?? []
        return untracked(at: all.map(\.directory)).first { file in
            !all.contains { $0.directory.contains(file) && !$0.hasStandardPart(file) }
                || all.contains(where: \.mayReadAnyFile)
        }
    }

    /// Follows links. A downloaded dependency is as public as the chart that names it.
    private func untracked(at places: [Path]) -> [Path] {
        var pending: [Path] = places
        var seen: Set<Path> = []
        var found: [Path] = []
        while let path = pending.popLast() {
            guard path.name != ".git", seen.insert(path).inserted else { continue }
            let real: Path = path.resolved
            if real != path {
                if contains(real) { pending.append(real) } else if real.exists { found.append(path) }
            } else if path.isDirectory {
                pending += path.entries
            } else if path.exists, !contains(path), !Chart.isDownload(path) {
                found.append(path)
            }
        }
        return found
    }
}
