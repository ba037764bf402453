internal import Raft
internal import Replica
package import StoreCore

#if canImport(Glibc)
    internal import Glibc
#else
    internal import Musl
#endif

/// Creates the store of a new cluster from a backup.
///
/// The new log has what was alive at the backup's revision, copied change by change, and nothing
/// else of the old one: no history, no members, no votes. Its revisions go on above all that
/// clients of the old cluster may have seen, and history before is given up, so that whoever
/// watches or lists from an old revision is told to begin anew.
package struct Restoration: Sendable {
    /// What no client has seen: 10,000 writes a second for a day after the backup are fewer.
    private static let revisionsSkippedFixed: Int64 = 1_000_000_000

    /// Since 1970.
    package static var microsecondsNow: Int64 {
        var now = timespec()
        unsafe clock_gettime(CLOCK_REALTIME, &now)
        return Int64(now.tv_sec) * 1_000_000 + Int64(now.tv_nsec) / 1_000
    }

    /// Returns how many revisions a new history skips by default.
    ///
    /// It begins at the number of microseconds since 2025. No cluster averages a million writes per second, so that is
    /// above all revisions of the old cluster and of earlier restores. It has at most 15 digits until 2056, and so fits
    /// into a double and a small string.
    package static func revisionsSkipped(after revision: Revision, now: Int64 = microsecondsNow) -> Int64 {
        let first = now - 1_735_689_600_000_000
        guard first > max(revision.number, revisionsSkippedFixed * 1_000) else {
            // This clock or an earlier one is wrong. Attempts still differ.
            return revisionsSkippedFixed + now % (revisionsSkippedFixed * 1_000)
        }
        return first - max(0, revision.number)
    }

    /// Members of the new cluster; empty for one member that expects no others.
    package var initialMembers: [ClusterOptions.InitialMember]
    /// The name of the one whose store this is.
    package var name: String
    /// Distinguishes clusters that are made from the same backup with the same members.
    package var token: String
    /// Revisions that are left out after the backup's; nil to derive them from the time.
    package var revisionsSkipped: Int64?

    package init(
        initialMembers: [ClusterOptions.InitialMember] = [], name: String = "", token: String = "",
        revisionsSkipped: Int64? = nil
    ) {
        precondition(revisionsSkipped ?? 0 >= 0, "revisions go up")
        (self.initialMembers, self.name) = (initialMembers, name)
        (self.token, self.revisionsSkipped) = (token, revisionsSkipped)
    }

    /// What was made.
    package struct Made: Sendable {
        package var cluster: UInt64
        package var member: UInt64
        package var keys: Int
        package var revision: Revision
        package var bytes: Int
    }

    /// Makes the store's directory, which appears when all of it is on disk.
    ///
    /// - Parameter progress: Told now and then how many keys are done, of how many.
    /// - Throws: ``LogProblem``, if there is a store already, above all; or the backup is damaged.
    package func run(
        from backup: OfflineLog, to directory: String, disk: any Disk = PosixDisk(),
        progress: (_ done: Int, _ of: Int) -> Void = { _, _ in }
    ) throws(LogProblem) -> Made {
        try Self.checkIsFree(directory)
        let found = try backup.replayed()
        try backup.checkChecksum()
        let isMarked = revisionsSkipped == nil && initialMembers.count > 1
        let revision = try found.core.revision.skipping(
            isMarked ? Self.revisionsSkippedFixed : revisionsSkipped, in: backup.path)
        let identity = identity(of: backup.fingerprint, revision: revision)
        let working = Self.workingPath(for: directory)
        let restoring: RestoredDirectory
        do throws(StoreError) {
            try Self.remove(working, disk)
            restoring = RestoredDirectory(
                directory: try Directory(working), disk: disk, identity: identity,
                revision: revision, isMarked: isMarked)
        } catch {
            throw LogProblem(error, in: working)
        }
        let made = try restoring.run(backup, found.core, progress)
        try Self.show(working, as: directory, disk)
        return made
    }

    /// Moves a whole store to the directory that it is for.
    static func show(_ working: String, as directory: String, _ disk: any Disk) throws(LogProblem) {
        guard working != directory + "/" + workingName else { return try moveUp(working, into: directory, disk) }
        do throws(StoreError) {
            try OfflineFiles.removeEmptyDirectory(directory)
            try disk.rename(working, to: directory)
            try disk.syncDirectory(Directory.parent(of: directory))
        } catch {
            throw LogProblem(error, in: directory)
        }
    }

    private static func moveUp(_ working: String, into directory: String, _ disk: any Disk) throws(LogProblem) {
        let locked: Directory
        do throws(StoreError) { locked = try Directory(directory) } catch { throw LogProblem(error, in: directory) }
        defer { locked.unlock() }
        // A server may have started meanwhile.
        try checkIsFree(directory)
        do throws(StoreError) { try SalvageFolders(directory: locked, disk: disk).adopt(working) } catch {
            throw LogProblem(error, in: directory)
        }
    }

    private static let workingName: String = "restoring"

    /// Where a store is until all of it is on disk. An existing directory is not replaced, as it may be a mount point.
    static func workingPath(for directory: String) -> String {
        directory + (OfflineFiles.exists(directory) ? "/" : ".") + workingName
    }

    static func checkIsFree(_ directory: String) throws(LogProblem) {
        guard OfflineFiles.exists(directory) else { return }
        do throws(StoreError) {
            let harmless = [workingName, "lock", "lost+found"]
            guard try !Directory.names(in: directory).allSatisfy(harmless.contains) else { return }
        } catch {
            throw LogProblem(error, in: directory)
        }
        throw LogProblem(
            .unusable, directory, "there is a store in it already",
            remedy: "Name another --data-dir, or move this one away")
    }

    /// Removes what an interrupted attempt has left.
    static func remove(_ directory: String, _ disk: any Disk) throws(StoreError) {
        guard OfflineFiles.exists(directory) else { return }
        for name in try Directory.names(in: directory) { try disk.remove(directory + "/" + name) }
        try OfflineFiles.removeEmptyDirectory(directory)
    }

    /// The new cluster. Several initial members have to agree on IDs without communication, so that these are computed
    /// from the flags.
    private func identity(of backup: UInt64, revision: Revision) -> IdentityFile {
        guard !initialMembers.isEmpty else {
            let member = MemberID(.random(in: 1 ... .max))
            return IdentityFile(
                member: member,
                initialMembers: ClusterMembers(
                    cluster: .random(in: 1 ... .max), membership: Membership(voters: [member])))
        }
        let list = initialMembers.map { "\($0.name)=\($0.peerAddress)" }.sorted().joined(separator: ",")
        let cluster = ClusterOptions.number(of: "restored \(backup) \(revision) \(token) \(list)")
        let numbers = initialMembers.map { ClusterOptions.memberID(of: $0.name, cluster: cluster) }
        let addresses = initialMembers.map {
            ClusterMembers.Address(name: $0.name, peer: $0.peerAddress)
        }
        var identity = IdentityFile(
            member: ClusterOptions.memberID(of: name, cluster: cluster),
            initialMembers: ClusterMembers(
                cluster: cluster, membership: Membership(voters: numbers),
                addresses: Dictionary(uniqueKeysWithValues: zip(numbers, addresses))))
        if numbers.count > 1 { identity.markRestored(as: .random(in: 1 ... .max)) }
        return identity
    }
}

extension Revision {
    /// The revision so many after this one; nil for ``Restoration/revisionsSkipped(after:now:)``.
    func skipping(_ count: Int64?, in path: String) throws(LogProblem) -> Revision {
        let count = count ?? Restoration.revisionsSkipped(after: self)
        let (sum, isTooFar) = number.addingReportingOverflow(count)
        guard !isTooFar else {
            throw LogProblem(.unusable, path, "revision \(self) cannot go up by \(count)", remedy: "Skip fewer")
        }
        return Revision(sum)
    }
}

/// A store's directory in the making.
struct RestoredDirectory {
    let directory: Directory
    let disk: any Disk
    let identity: IdentityFile
    let revision: Revision
    /// Whether it gets ``Store/restoredMark``.
    var isMarked: Bool = false

    private static let keysBetweenReports = 8192

    func run(
        _ backup: some LentSegments, _ core: borrowing StoreState,
        _ progress: (_ done: Int, _ of: Int) -> Void
    ) throws(LogProblem) -> Restoration.Made {
        let live = core.segmentUses.values.reduce(0) { $0 + $1.liveBytes }
        var log = try reporting { () throws(StoreError) in
            try RestoredLog(directory, disk, identity, revision: revision, liveBytes: live)
        }
        try backup.forEachChange(in: .all, at: core.revision, of: core) {
            change, bytes throws(LogProblem) in
            try reporting { () throws(StoreError) in
                try log.append(change: bytes.extracting(change.offset..<change.offset + change.stride))
            }
            if log.keys % Self.keysBetweenReports == 0 { progress(log.keys, core.keyCount) }
        }
        let keys = log.keys
        var needsMark = isMarked
        try backup.forEachChange(in: .key(Store.restoredMark), at: core.revision, of: core) { _, _ in needsMark = false
        }
        if needsMark {
            let mark = ReceivedChange(
                key: Store.restoredMark, value: [], createRevision: revision, modRevision: revision, version: 1
            ).logForm
            try reporting { () throws(StoreError) in try log.append(change: mark.raw) }
        }
        var made = try reporting { () throws(StoreError) in try log.finish() }
        made.keys = keys
        progress(made.keys, made.keys)
        return made
    }

    private func reporting<Result>(_ body: () throws(StoreError) -> Result) throws(LogProblem) -> Result {
        do throws(StoreError) { return try body() } catch {
            throw LogProblem(error, in: directory.path)
        }
    }
}

/// The log of a store in the making.
struct RestoredLog {
    private let identity: IdentityFile
    private let revision: Revision
    private let identityFiles: IdentityFiles
    private var files: RestoredFiles
    private var log: FreshLog
    /// Added so far.
    private(set) var keys = 0

    /// - Parameter liveBytes: About as much is to be added.
    init(
        _ directory: Directory, _ disk: any Disk, _ identity: IdentityFile, revision: Revision, liveBytes: Int
    ) throws(StoreError) {
        (self.identity, self.revision) = (identity, revision)
        identityFiles = IdentityFiles(directory: directory, disk: disk)
        files = try RestoredFiles(directory, disk, liveBytes: liveBytes)
        log = FreshLog(
            in: files.newest.header, of: identity.member, members: identity.initialMembers, revision: revision)
    }

    mutating func append(change bytes: RawSpan) throws(StoreError) {
        if !log.fits(changeOf: bytes.byteCount) { try files.roll(&log, for: bytes.byteCount) }
        log.append(change: bytes)
        keys += 1
        if let write = log.nextLargeWrite() { try files.execute(write) }
    }

    /// Returns when everything is on disk.
    mutating func finish() throws(StoreError) -> Restoration.Made {
        if let last = log.nextWrite() { try files.execute(last) }
        try files.sync()
        var begun = identity
        begun.log = .begun
        begun.logEnd = log.end
        try identityFiles.write(begun)
        return Restoration.Made(
            cluster: identity.initialMembers.cluster, member: identity.member.number, keys: keys, revision: revision,
            bytes: files.bytes)
    }
}

/// The segments of a store in the making.
private struct RestoredFiles {
    private let directory: Directory
    private var options = StoreOptions()
    private let segmentBytes: Int
    private var segments: [Segment] = []

    init(_ directory: Directory, _ disk: any Disk, liveBytes: Int) throws(StoreError) {
        self.directory = directory
        options.disk = disk
        segmentBytes = SegmentPlan.fileBytes(
            logBytes: liveBytes, atLeast: 0, min: options.segmentBytesMin,
            max: options.segmentBytesMax)
        try make(segmentBytes)
    }

    var newest: Segment { segments[segments.count - 1] }
    var bytes: Int { segments.reduce(0) { $0 + $1.header.fileBytes } }

    private mutating func make(_ bytes: Int) throws(StoreError) {
        let maker = SegmentMaker(directory: directory, options: options)
        segments.append(try maker.make(UInt32(segments.count + 1), bytes: bytes, isWritten: false))
    }

    /// Goes on in another segment, which has room for a change of so many bytes.
    mutating func roll(_ log: inout FreshLog, for change: Int) throws(StoreError) {
        try make(max(segmentBytes, log.segmentBytes(for: change)))
        try execute(log.roll(to: newest.header))
    }

    func execute(_ write: FreshLog.Write) throws(StoreError) {
        let segment = segments[Int(write.segment) - 1]
        try options.disk.write(write.bytes.raw, to: segment.descriptor, at: write.offset)
    }

    func sync() throws(StoreError) {
        for segment in segments { try options.disk.sync(segment.descriptor) }
        try options.disk.syncDirectory(directory.path)
    }
}
