/// A directory, and the directory with its earlier version.
struct Trees: Sendable {
    let current: Path
    let previous: Path

    /// Returns what corresponds to a path of the earlier version.
    func current(_ path: Path) -> Path { current.appending(path.relative(to: previous)) }
    func previous(_ path: Path) -> Path { previous.appending(path.relative(to: current)) }

    func current(_ id: Unit.ID) -> Unit.ID { Unit.ID(directory: current(id.directory), variant: id.variant) }
}
