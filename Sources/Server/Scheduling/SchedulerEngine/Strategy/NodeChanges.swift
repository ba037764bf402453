/// The nodes whose numbers in `martlet_nodes` have changed, for whoever keeps a copy of that struct.
///
/// While inputs have the same object, their sizes, names, labels and mix are the same. Devices are not tracked.
public final class NodeChanges {
    /// Oldest first. Only grows, and may name a node several times.
    public private(set) var nodes: [Int] = []
    private let shape: Int
    private let inputsVersion: UInt64
    private let slotCount: Int
    /// The position of the first change in ``NodeTable/changes``.
    private let start: UInt64

    init(_ table: borrowing NodeTable, inputsVersion: UInt64) {
        shape = table.shape
        slotCount = table.slotCount
        start = table.changes.position
        self.inputsVersion = inputsVersion
    }

    /// Appends the table's new changes. Returns false if a new object must replace this one.
    func update(_ table: borrowing NodeTable, inputsVersion: UInt64) -> Bool {
        guard shape == table.shape, slotCount == table.slotCount, inputsVersion == self.inputsVersion,
            let positions = table.changes.positions(since: start)
        else { return false }
        for position in positions.dropFirst(nodes.count) { nodes.append(table.changes[position]) }
        return true
    }
}
