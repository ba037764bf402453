import VolumeMatching

/// The volumes that a claim can take when its pod gets a node.
struct FreeVolumes {
    private(set) var byName: [String: FreeVolume] = [:]
    /// Has those that no placed pod has taken.
    private var index: VolumeIndex = VolumeIndex()
    private var taken: Set<String> = []
    /// How often each key of a node's label occurs in the volumes' tags.
    private var nodeKeys: [String: Int] = [:]

    /// - Parameter volume: nil if it is no longer free.
    mutating func update(_ volume: FreeVolume?, named name: String) {
        if let old = byName[name] { count(old, -1) }
        if let volume { count(volume, 1) }
        byName[name] = volume
        set(name, isTaken: taken.contains(name))
    }

    mutating func set(_ name: String, isTaken: Bool) {
        if isTaken { taken.insert(name) } else { taken.remove(name) }
        guard !isTaken, let volume = byName[name] else { return index.remove(name) }
        let labels: [VolumeIndex.Tag] = volume.labels.sorted.map { .label($0.key, $0.value) }
        index.insert(name, volume.traits, tags: labels + volume.nodeTags)
    }

    private mutating func count(_ volume: FreeVolume, _ sign: Int) {
        for case .nodeLabel(let key, _) in volume.nodeTags {
            let count: Int = nodeKeys[key, default: 0] + sign
            nodeKeys[key] = count == 0 ? nil : count
        }
    }

    /// False if no volume is large enough and has the rarest label that the request requires.
    func mayMatch(_ request: MissingVolume.Request) -> Bool {
        index.best(for: request.traits, hints: request.hints) { _ in true } != nil
    }

    /// Returns the best volume that a node reaches.
    func best(for request: MissingVolume.Request, on node: NodeDescription, except: [String?]) -> String? {
        guard !byName.isEmpty else { return nil }
        var near: [VolumeIndex.Tag] = [.anyNode]
        for key in nodeKeys.keys { if let value = node.labels[key] { near.append(.nodeLabel(key, value)) } }
        return index.best(for: request.traits, hints: [near] + request.hints) { name in
            guard let volume = byName[name], !except.contains(name) else { return false }
            return request.selector.accepts(volume.labels) && volume.nodes?.matches(node) ?? true
        }
    }
}

extension MissingVolume.Request {
    fileprivate var hints: [[VolumeIndex.Tag]] {
        selector.requirements.compactMap { requirement in
            requirement.operator == .in ? requirement.values.map { .label(requirement.key, $0) } : nil
        }
    }
}

extension FreeVolume {
    /// Each node that reaches the volume has one of these.
    fileprivate var nodeTags: [VolumeIndex.Tag] {
        guard let nodes else { return [.anyNode] }
        return nodes.flatMap { term -> [VolumeIndex.Tag] in
            let lists: [LabelRequirement] = term.expressions.filter { $0.operator == .in }
            guard let list = lists.first(where: { $0.key == NodeDescription.hostnameLabel }) ?? lists.last else {
                return [.anyNode]
            }
            return list.values.map { .nodeLabel(list.key, $0) }
        }
    }
}
