import Manifests
import OfflineValidation

/// Finds the changed files that lead to no checked object.
struct ChangedFiles {
    /// About the files of charts and kustomizations.
    private(set) var notes: [Verdict] = []
    /// The names of all others.
    private(set) var unrelated: [String] = []
    private let repository: Repository
    private let units: [Unit]

    /// - Parameter reported: The files that already have an error, or a warning that they are not checked.
    init(_ changed: [Path], in repository: Repository, reported: Set<String>, _ settings: RepositorySettings) {
        self.repository = repository
        units = repository.units.filter(\.isSelected)
        let sources: Set<String> = reported.union(units.flatMap { $0.entries.map(\.file) })
        let known = Set(sources.map { Path(resolving: $0) })
        for file in changed where !file.isDirectory && !known.contains(file) {
            if settings.excludes(file) { unrelated.append(repository.names[file]) } else { add(file) }
        }
    }

    private mutating func add(_ file: Path) {
        let includers: Set<Path> = repository.graph.includers(of: [file])
        let users: [Unit] = units.filter {
            $0.needsRendering && (includers.contains($0.file) || $0.release?.files.contains(file) == true)
        }
        let hasError: Bool = users.flatMap(\.notes).flatMap(\.findings).contains { $0.severity == .error }
        let remedy = "name the values that you deploy under charts in \(RepositorySettings.fileName)"
        if !file.exists {
            if users.isEmpty { unrelated.append(repository.names[file]) }
        } else if repository.remoteValues.contains(file), users.isEmpty {
            warn(file, "only the syntax is checked, because the chart is not in this repository")
        } else if users.isEmpty {
            guard ValuesFiles.has(file) else { return unrelated.append(repository.names[file]) }
            warn(file, "no release uses these values", remedy)
        } else if hasError {
            return
        } else if !users.contains(where: \.isRendered) {
            let reason: String = users[0].notes.last?.findings.first?.message ?? ""
            warn(file, "\(users[0].title(repository.names)) is \(reason)")
        } else if Chart.isTemplate(file), users.allSatisfy({ $0.chart != nil }) {
            warn(file, "no release has an object from this template", remedy)
        } else if users.allSatisfy(\.entries.isEmpty) {
            warn(file, "\(users[0].title(repository.names)) has no object")
        }
    }

    private mutating func warn(_ file: Path, _ reason: String, _ remedy: String? = nil) {
        let message = "leads to no checked object: \(reason)"
        let finding = Finding(rule: .uncheckedFile, severity: .warning, line: 1, message: message, suggestion: remedy)
        notes.append(Verdict(file: repository.names[file], finding))
    }
}
