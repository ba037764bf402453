/// The groups and their pods, whichever is known first.
struct PodGroups {
    struct Group {
        /// Nil if the group does not exist, or not yet.
        var description: PodGroupDescription?
        /// All pods that name the group, with or without a node.
        var members: [PodName: PodEntry] = [:]

        /// Whether its pods may look for nodes.
        var isComplete: Bool { description.map { members.count >= $0.minCount } ?? false }

        /// Number of pods that have a node, or will have one when their binding is written.
        var placedCount: Int { members.values.count { $0.nodeName != nil } }
    }

    /// By namespace and name.
    private var groups: [PodName: Group] = [:]

    /// The group that a pod names; nil if it names none.
    subscript(of pod: PodDescription) -> Group? {
        pod.groupName.map { groups[$0] ?? Group() }
    }

    /// Changes a group. Returns the pods that may look for nodes now, and could not before.
    mutating func change(_ name: PodName, _ body: (inout Group) -> Void) -> [PodEntry] {
        var group = groups.removeValue(forKey: name) ?? Group()
        let wasComplete = group.isComplete
        body(&group)
        if group.description != nil || !group.members.isEmpty { groups[name] = group }
        return group.isComplete && !wasComplete ? group.members.values.sorted { $0.number < $1.number } : []
    }
}

extension PodDescription {
    /// Namespace and name of its group.
    var groupName: PodName? { group.map { PodName(name.namespace, $0) } }
}
