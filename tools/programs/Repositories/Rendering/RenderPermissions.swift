import ByteText

/// What helm and kustomize may do.
package struct RenderPermissions: Sendable {
    package var network = false
    package var plugins = false
    /// The directories whose files a unit may refer to, since a finding can quote them.
    private var readable: [Path] = []

    static let outsideRemedy = "move it into the repository, or name its directory on the command line"

    /// Permits the git repositories of directories. For a directory without one, permits the working directory too.
    mutating func permitReading(around directories: [Path]) {
        for directory in directories {
            let root: Path? = sequence(first: directory) { $0.components.isEmpty ? nil : $0.parent }
                .first { $0.appending(".git").exists }
            readable += root.map { [$0] } ?? [directory, Path(resolving: ".")]
        }
    }

    /// - Parameter directory: Of the chart or the kustomization, whose own files are permitted.
    func permitsReading(_ path: Path, from directory: Path) -> Bool {
        let real: Path = path.resolved
        // A CI system may keep its token in `.git/config`.
        return (readable + [directory]).contains { $0.contains(real) } && !real.components.contains(".git")
    }
}
