internal import Raft
internal import Replica
internal import StoreCore
internal import StoreSimulator

// The identity of a member, and its start before it opens its log, as in the server.

/// The pending writes of the identity files.
struct IdentityWork {
    /// The action after the files are written.
    enum Next {
        case start, begin
        /// The member's loop requested the write.
        case loop
        case restart(AbandonCause)
    }
    /// The actions after the current write, and those after the next one.
    var underway: [Next] = []
    var waiting: [Next] = []
    /// Whether the member never sent a promise based on the recovered log.
    var isFresh = false
    /// The member has a new ID: this process sends no more messages.
    var isEnding = false
    /// Whether it has read its identity.
    var isKnown = false
}

extension ClusterMembers.Address {
    init(place: Int) { self.init(name: "n\(place)", peer: "\(place)") }
}

extension ReplicaProcess {
    var isEnding: Bool { identityWork.isEnding || running?.loop.isEnding == true }

    static func addresses(
        _ boot: Boot<SimulatedReplica.Defect>
    ) -> [MemberID: ClusterMembers.Address] {
        var addresses: [MemberID: ClusterMembers.Address] = [:]
        for (place, initialMember) in boot.initialMembers.enumerated() {
            addresses[MemberID(initialMember.number)] = .init(place: place)
        }
        for contact in boot.contacts {
            addresses[MemberID(contact.member.number)] = .init(place: contact.place)
        }
        return addresses
    }

    /// Starts with the content of the disk.
    func start() throws(StoreError) {
        let texts = SimulatedFiles.identities.map { name -> [UInt8]? in
            guard let size = disk.byteCount(of: name), size > 0 else { return nil }
            return disk.read(name, 0..<size)
        }
        let found = texts.map { $0.flatMap { IdentityFile($0.raw) } }
        let file = SimulatedFiles.identities[0]
        if let read = found[0] ?? found[1] {
            identity = read
            if found[0] == nil || found[0] != found[1] { return writeIdentity(.start) }
            guard read.member == member else {
                guard read.replaced.contains(member) else {
                    throw .damaged(file: file, LogDamage(offset: 0, reason: .contents))
                }
                // The process ended after it abandoned its ID, before others were notified.
                return end(as: .earlier)
            }
            identityWork.isKnown = true
            return try open()
        }
        guard texts.allSatisfy({ $0 == nil }) else {
            throw .damaged(file: file, LogDamage(offset: 0, reason: .contents))
        }
        guard files.sequences.isEmpty else {
            throw .damaged(file: file, LogDamage(offset: 0, reason: .missing))
        }
        writeIdentity(.start)
    }

    private func open() throws(StoreError) {
        if identity.log == .removed { return (isHalted, out.halt) = (true, .removed) }
        if identity.log == .abandoned { return setAside() }
        if try finishInstallation() { return }
        removeStrays()
        guard files.sequences.isEmpty else { return try recover() }
        guard identity.log == .awaited else {
            throw .damaged(file: files.name(of: 1), LogDamage(offset: 0, reason: .missing))
        }
        makeSegment(1, bytes: boot.segmentBytes)
    }

    /// Renames the log of an earlier member ID. Can be repeated after an interruption.
    private func setAside() {
        let commands = disk.names.filter(SimulatedFiles.isOfLog).map {
            DiskCommand.rename($0, to: SimulatedFiles.setAside + $0)
        }
        issue(commands + [.syncDirectory], .setAside)
    }

    func recordSetAside() {
        identity.log = .awaited
        files = SimulatedFiles(disk)
        writeIdentity(.start)
    }

    func recordFresh(_ begun: consuming RecoveredFiles) {
        identityWork.isFresh = true
        found = consume begun
        guard recordBegun() else { return }
        // There is no file that must be read.
        do throws(StoreError) { try startReplica() } catch { halt(error) }
    }

    /// Once a member has sent a message, a missing log counts as lost. An initial member's first message also
    /// identifies its disk. Returns whether the identity file already records this.
    func recordBegun() -> Bool {
        let hasToFound =
            identity.initialMembers.membership.voters.count > 1 && identityWork.isFresh
        guard identity.log == .awaited else { return true }
        if hasToFound {
            guard identity.incarnation == 0 else { return true }
            identity.incarnation = random.next() | 1
        } else {
            identity.log = .begun
        }
        writeIdentity(.begin)
        return false
    }

    // MARK: Writing

    /// Writes both files, one after the other, and then continues.
    func writeIdentity(_ next: IdentityWork.Next) {
        identityWork.waiting.append(next)
        guard identityWork.underway.isEmpty else { return }
        beginIdentity()
    }

    private func beginIdentity() {
        (identityWork.underway, identityWork.waiting) = (identityWork.waiting, [])
        make(
            FileJob(
                name: SimulatedFiles.identities[0], contents: identity.encoded(),
                .identity(isCopy: false)))
    }

    func recordIdentity(_ job: FileJob, isCopy: Bool) throws(StoreError) {
        guard isCopy else {
            return make(
                FileJob(
                    name: SimulatedFiles.identities[1], contents: job.contents,
                    .identity(isCopy: true)))
        }
        let done = identityWork.underway
        identityWork.underway = []
        if !identityWork.waiting.isEmpty { beginIdentity() }
        for next in done { try perform(next) }
    }

    private func perform(_ next: IdentityWork.Next) throws(StoreError) {
        switch next {
        case .restart(let cause): end(as: cause)
        case .loop:
            guard let running else { return }
            running.loop.identityWritten(running.replica)
            try performActions()
        case _ where isEnding: break
        case .start: try start()
        case .begin: try startReplica()
        }
    }

    func end(as cause: AbandonCause) {
        isHalted = true
        out.halt = .givenUp(MemberNumber(identity.member.number), cause)
    }
}
