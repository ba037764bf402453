/// What an API server knows about the other members of its cluster.
package protocol OtherMembers: Sendable {
    /// Why this member's keys contradict those of the others; nil if they do not.
    var keyConflict: String? { get }

    /// Whether any member runs another build than this one, as during an upgrade.
    var haveOtherBuilds: Bool { get }

    /// Returns the names of the members that would erase a field of the SchedulingPolicy, such as `spec.rebalance`.
    func names(lacking field: String) -> [String]
}
