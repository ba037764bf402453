import SchedulerEngine

/// Whether the pods of a PodGroup were placed, for its status.
struct GroupReport: StatusWrite, Equatable {
    var group: PodName
    var uid: String
    var isPlaced: Bool

    init(_ result: PodGroupResult) {
        (group, uid, isPlaced) = (result.group, result.uid, result.isPlaced)
    }

    var object: PodName { group }

    /// A group that was placed once stays so.
    func following(_ earlier: GroupReport) -> GroupReport { earlier.uid == uid && earlier.isPlaced ? earlier : self }
}
