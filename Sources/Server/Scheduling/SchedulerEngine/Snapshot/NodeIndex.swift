/// The nodes by what a ``NodeDemand`` reads of them, so that a new demand does not have to read each node.
struct NodeIndex {
    /// All that the filters read of a node, except its name and labels.
    struct Restrictions: Hashable {
        let taints: [Taint]
        let isUnschedulable: Bool
        let features: Set<String>

        init(_ node: NodeDescription) {
            taints = node.taints
            isUnschedulable = node.isUnschedulable
            features = node.features
        }
    }

    private(set) var byRestrictions: [Restrictions: Set<Int32>] = [:]
    /// By key and value.
    private(set) var byLabel: [String: [String: Set<Int32>]] = [:]

    /// Either description is nil if there is no such node.
    mutating func update(_ node: Int, from old: NodeDescription?, to new: NodeDescription?) {
        let number: Int32 = Int32(node)
        if let key = old.map(Restrictions.init) { byRestrictions.remove(number, from: key) }
        if let key = new.map(Restrictions.init) { byRestrictions[key, default: []].insert(number) }
        guard old?.labels != new?.labels else { return }
        for label in old?.labels.sorted ?? [] {
            byLabel[label.key]?.remove(number, from: label.value)
            if byLabel[label.key]?.isEmpty == true { byLabel[label.key] = nil }
        }
        for label in new?.labels.sorted ?? [] {
            byLabel[label.key, default: [:]][label.value, default: []].insert(number)
        }
    }
}

extension Dictionary where Value: SetAlgebra {
    /// Keeps no empty set.
    mutating func remove(_ member: Value.Element, from key: Key) {
        guard let position = index(forKey: key) else { return }
        values[position].remove(member)
        if values[position].isEmpty { remove(at: position) }
    }
}
