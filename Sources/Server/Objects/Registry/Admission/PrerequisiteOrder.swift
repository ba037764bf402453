import DequeModule

/// The part that a write has in a ``PrerequisiteOrder``.
package struct OrderPlace: Hashable, Sendable {
    /// Consecutive writes with the same role run concurrently, unless they are rules.
    fileprivate enum Role: Hashable {
        case dependent
        case prerequisite(resource: String)
        case rule
    }

    fileprivate let role: Role
    /// Nil for a prerequisite of the whole cluster.
    fileprivate let namespace: String?
    /// Whether it may join waiting writes of its resource, ahead of the dependents that follow those. That keeps pairs of
    /// a service account and its pod from taking turns.
    package var mayGoAhead: Bool

    /// Follows all earlier writes, and precedes all later ones.
    package static let alone = OrderPlace(role: .rule, namespace: nil, mayGoAhead: false)

    package var isPrerequisite: Bool { role != .dependent }
}

extension OrderPlace {
    /// - Parameters:
    ///   - prerequisite: Nil for other kinds, and for subresources.
    ///   - isAddition: Whether it is a create or an apply.
    package init(_ prerequisite: Prerequisite?, namespace: String, isAddition: Bool) {
        role = prerequisite.map { $0.isRule ? .rule : .prerequisite(resource: $0.resource) } ?? .dependent
        self.namespace = prerequisite?.isNamespaced == false ? nil : namespace
        mayGoAhead = isAddition && prerequisite?.isRule == false
    }
}

/// Decides which concurrent writes wait, so that admission sees the prerequisites that it would see one write at a time.
///
/// The writes of the cluster form stages, which run one after the other. So do those of each namespace within a stage.
package struct PrerequisiteOrder {
    /// A number that the caller chooses.
    package typealias Write = Int

    private struct Stage {
        let role: OrderPlace.Role
        var unfinishedCount: Int = 0
        var waiting: [Write] = []
        var namespaces: [String: PrerequisiteOrder] = [:]
    }

    /// The first one is running.
    private var stages: Deque<Stage> = []

    package init() {}

    /// Adds a write after all earlier ones.
    ///
    /// - Parameter place: Must not go ahead if the write also waits for something else.
    /// - Returns: How often ``finish(at:)`` has to return the write before it may run.
    package mutating func add(_ write: Write, at place: OrderPlace) -> Int {
        guard let namespace = place.namespace else { return join(write, as: place.role, mayGoAhead: place.mayGoAhead) }
        let awaited = join(write, as: .dependent, mayGoAhead: false)
        return awaited
            + stages[stages.count - 1].namespaces[namespace, default: PrerequisiteOrder()]
            .join(write, as: place.role, mayGoAhead: place.mayGoAhead)
    }

    /// Ends a running write, and returns those that have waited for its stage.
    package mutating func finish(at place: OrderPlace) -> [Write] {
        guard let namespace = place.namespace else { return leave() }
        let released = stages[0].namespaces[namespace]?.leave() ?? []
        if stages[0].namespaces[namespace]?.stages.isEmpty == true { stages[0].namespaces[namespace] = nil }
        return released + leave()
    }

    private mutating func join(_ write: Write, as role: OrderPlace.Role, mayGoAhead: Bool) -> Int {
        var index = stages.count - 1
        if mayGoAhead, index >= 2, stages[index].role == .dependent, stages[index - 1].role == role {
            index -= 1
        } else if stages.last?.role != role || role == .rule {
            stages.append(Stage(role: role))
            index += 1
        }
        stages[index].unfinishedCount += 1
        guard index > 0 else { return 0 }
        stages[index].waiting.append(write)
        return 1
    }

    private mutating func leave() -> [Write] {
        stages[0].unfinishedCount -= 1
        guard stages[0].unfinishedCount == 0 else { return [] }
        stages.removeFirst()
        return stages.isEmpty ? [] : exchange(&stages[0].waiting, with: [])
    }
}
