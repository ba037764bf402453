/// Waiting pods that are nominated to a node, from which others are being removed. Less important pods leave them the
/// resources that they request.
struct Nominations {
    private var byNode: [String: [PodEntry]] = [:]
    /// Increases with each change.
    private(set) var version: UInt64 = 0

    var isEmpty: Bool { byNode.isEmpty }
    var nodes: some Collection<String> { byNode.keys }

    mutating func add(_ pod: PodEntry) {
        guard let node = pod.nominatedNode else { return }
        byNode[node, default: []].append(pod)
        version += 1
    }

    mutating func remove(_ pod: PodEntry) {
        guard let node = pod.nominatedNode, let index = byNode[node]?.firstIndex(where: { $0 === pod }) else { return }
        byNode[node]?.remove(at: index)
        version += 1
        if byNode[node]?.isEmpty == true { byNode[node] = nil }
    }

    /// The nominated pods that count on a node for a pod of this priority.
    func pods(on node: String, from priority: Int32, except pod: PodEntry? = nil) -> [PodEntry] {
        (byNode[node] ?? []).filter { $0.description.priority >= priority && $0 !== pod }
    }

    /// The pods that lose their nomination to a more important pod.
    func pods(on node: String, below priority: Int32) -> [PodEntry] {
        (byNode[node] ?? []).filter { $0.description.priority < priority }
    }
}
