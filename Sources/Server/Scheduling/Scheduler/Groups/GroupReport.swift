import ByteText
import SchedulerEngine

/// Whether the pods of a PodGroup were placed, for its status.
struct GroupReport: Equatable, Sendable {
    var group: PodName
    var uid: String
    var isPlaced: Bool

    init(_ result: PodGroupResult) {
        (group, uid, isPlaced) = (result.group, result.uid, result.isPlaced)
    }
}

/// The reports that are not written yet, the newest one of each group. One is written at a time for each group, so that
/// the newest is the last.
struct GroupReports {
    /// Largest number of concurrent writes.
    static let writesMax = 32

    private var pending: [PodName: GroupReport] = [:]
    private var writing: Set<PodName> = []

    mutating func add(_ report: GroupReport) { pending[report.group] = report }

    /// Returns a report to write now; nil if there is none, or too many are being written.
    mutating func begin() -> GroupReport? {
        guard writing.count < Self.writesMax, let next = pending.first(where: { !writing.contains($0.key) }) else {
            return nil
        }
        writing.insert(next.key)
        return pending.removeValue(forKey: next.key)
    }

    mutating func end(_ group: PodName) { writing.remove(group) }
}
