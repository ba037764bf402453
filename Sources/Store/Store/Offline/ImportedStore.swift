internal import Raft
package import StoreCore

/// Creates a store from the entries of another one. They keep their revisions.
///
/// The store is that of a new cluster with one member. Its directory appears when all of it is on disk.
package struct ImportedStore {
    private let directory: String
    private let working: String
    private let disk: any Disk
    private let lock: Directory
    private var log: RestoredLog

    /// - Parameters:
    ///   - revision: The new store's. History before it is compacted.
    ///   - liveBytes: How much will be added, about.
    /// - Throws: ``LogProblem``, if there is a store already, above all.
    package init(
        in directory: String, revision: Revision, liveBytes: Int, disk: any Disk = PosixDisk()
    ) throws(LogProblem) {
        try Restoration.checkIsFree(directory)
        working = Restoration.workingPath(for: directory)
        (self.directory, self.disk) = (directory, disk)
        let member = MemberID(.random(in: 1 ... .max))
        let identity = IdentityFile(
            member: member,
            initialMembers: ClusterMembers(
                cluster: .random(in: 1 ... .max), membership: Membership(voters: [member])))
        do throws(StoreError) {
            try Restoration.remove(working, disk)
            lock = try Directory(working)
            log = try RestoredLog(lock, disk, identity, revision: revision, liveBytes: liveBytes)
        } catch { throw LogProblem(error, in: working) }
    }

    /// Adds an entry that is not deleted. Each key comes once, in any order.
    package mutating func add(_ entry: ReceivedChange) throws(LogProblem) {
        do throws(StoreError) { try log.append(change: entry.logForm.raw) } catch {
            throw LogProblem(error, in: working)
        }
    }

    /// Returns when the store can be opened. Nothing can be added any more.
    package mutating func finish() throws(LogProblem) -> Restoration.Made {
        let made: Restoration.Made
        do throws(StoreError) { made = try log.finish() } catch { throw LogProblem(error, in: working) }
        try Restoration.show(working, as: directory, disk)
        lock.unlock()
        return made
    }
}
