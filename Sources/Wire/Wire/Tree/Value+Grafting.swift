/// Code that walks a tree recursively relies on its depth being limited. Readers limit the depth of their input, and a
/// merge is no deeper than its parts. A tree gets deeper only when a value is placed inside another one.
extension Value {
    /// What a node takes in a list or a map, with its share of the allocation.
    private static let nodeBytes: Int = 48

    /// Checks that the value may be placed into a tree, and spends for it. A copy shares its storage with the original, so
    /// without this a small tree could stand for a huge one.
    ///
    /// - Parameter depth: The number of lists and maps around the new place.
    func chargeGraft(atDepth depth: Int) throws(Budget.Exceeded) {
        var nodes = 0
        var bytes = 0
        guard fits(levels: InputLimits.depthMax - depth, &nodes, &bytes) else {
            Budget.exceed(.depth)
            throw .depth
        }
        try Budget.charge(steps: nodes, bytes: nodes * Self.nodeBytes + 4 * bytes)
    }

    private func fits(levels: Int, _ nodes: inout Int, _ bytes: inout Int) -> Bool {
        nodes += 1
        switch self {
        case .list(let list): return levels > 0 && list.allSatisfy { $0.fits(levels: levels - 1, &nodes, &bytes) }
        case .map(let map):
            for entry in map.entries { bytes += entry.key.utf8.count }
            return levels > 0 && map.entries.allSatisfy { $0.value.fits(levels: levels - 1, &nodes, &bytes) }
        case .message: return opened.fits(levels: levels, &nodes, &bytes)
        case .string(let text): bytes += text.utf8.count
        case .bytes(let data): bytes += data.count
        case .null, .bool, .int, .double, .timestamp: break
        }
        return true
    }
}
