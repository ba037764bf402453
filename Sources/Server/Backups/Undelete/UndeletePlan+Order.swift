import Registry

extension UndeletePlan {
    private enum Stage: Comparable {
        case definitions, namespaces
        /// What pods use, and what limits them.
        case configuration
        /// They limit the pods of workloads. Until its usage is known, a new quota limits nothing.
        case quotas
        /// Families with configuration, which other workloads may use, and a workload or a custom resource.
        case mixed
        case workloads
        /// Their webhooks may be among the workloads.
        case customResources
        /// What would reject the other objects.
        case gates

        init(_ key: EntryKey) {
            let group = key.collection.prefix { $0 != "/" }
            switch key.collection {
            case EntryKey.definitions: self = .definitions
            case EntryKey.namespaces: self = .namespaces
            case EntryKey.quotas: self = .quotas
            case "apiregistration.k8s.io/apiservices": self = .gates
            case "core/replicationcontrollers": self = .workloads
            case _ where group == "admissionregistration.k8s.io": self = .gates
            case _ where group == "apps" || group == "batch": self = .workloads
            default: self = key.builtInType == nil ? .customResources : .configuration
            }
        }

        init(of family: [EntryKey]) {
            let own: [Stage] = family.map { Stage($0) }
            let first: Stage = own.min() ?? .gates
            let last: Stage = own.max() ?? .gates
            // Other objects wait for a family with a definition or a namespace.
            if first < .configuration {
                self = first
            } else {
                self = first < .mixed && last > .mixed && last != .gates ? .mixed : last
            }
        }
    }

    /// Whether an object is among those that workloads use, or that limit them.
    static func isConfiguration(_ key: EntryKey) -> Bool { [.configuration, .quotas].contains(Stage(key)) }

    /// Whether an object makes something run or act, which may use any configuration of its namespace.
    static func usesConfiguration(_ key: EntryKey) -> Bool { Stage(key) >= .workloads }

    /// Whether one of the ``nextFamilies()`` may use the configuration of another.
    static func mayNeedEachOther(_ families: [[EntryKey]]) -> Bool {
        families.count > 1 && Stage(of: families[0]) == .mixed
    }

    /// Returns the families to create next, which are independent of each other; none if nothing more can be created.
    ///
    /// A family is an owner with its dependents, owners first. It is created atomically: the garbage collector would
    /// delete a dependent without its owner, and an owner's controller would replace a missing dependent.
    func nextFamilies() -> [[EntryKey]] {
        var parents: [EntryKey: [EntryKey]] = [:]
        var children: [EntryKey: [EntryKey]] = [:]
        for key in pending.sorted() {
            let own = self.parents(of: key).filter(pending.contains)
            parents[key] = own
            for parent in own { children[parent, default: []].append(key) }
        }
        let waiting = pending.filter { key in
            key.containers.contains { pending.contains($0) && parents[key]?.contains($0) == false }
        }
        var seen: Set<EntryKey> = []
        _ = Self.walk(from: Array(waiting), &seen) { children[$0] ?? [] }
        var stages: [Stage: [[EntryKey]]] = [:]
        for key in pending.sorted() where !seen.contains(key) {
            let members = Self.walk(from: [key], &seen) { parents[$0, default: []] + children[$0, default: []] }
            var placed: Set<EntryKey> = []
            let family = Self.walk(from: members.sorted(), &placed) { parents[$0] ?? [] }
            stages[Stage(of: family), default: []].append(family)
        }
        return stages.min { $0.key < $1.key }?.value ?? []
    }

    /// The objects that precede this one in its family.
    private func parents(of key: EntryKey) -> [EntryKey] {
        // A controller creates this account in each new namespace, and it would lack its image pull secrets.
        let isDefaultAccount = key.collection == EntryKey.accounts && key.name == "default"
        let others = [volume(of: key), account(of: key), isDefaultAccount ? key.namespaceKey : nil]
        return owners(of: key) + others.compactMap { $0 }
    }

    /// Returns the unseen keys that are reachable from `starts`, each after those that it leads to.
    private static func walk(
        from starts: [EntryKey], _ seen: inout Set<EntryKey>, next: (EntryKey) -> [EntryKey]
    ) -> [EntryKey] {
        var order: [EntryKey] = []
        var stack = starts.reversed().map { (key: $0, isExpanded: false) }
        while let (key, isExpanded) = stack.popLast() {
            if isExpanded {
                order.append(key)
            } else if seen.insert(key).inserted {
                stack.append((key, true))
                stack += next(key).map { (key: $0, isExpanded: false) }
            }
        }
        return order
    }
}
