internal import Raft
internal import Replica
import SeededRandomness
internal import StoreCore
internal import StoreHistory
internal import StoreSimulator

/// The process of one member. It replaces the server's edge, with simulated files and no threads.
final class ReplicaProcess {
    typealias Effects = ReplicaEffects

    /// The running member. A class, as reading a part of an optional value would copy all of it.
    final class Running {
        var replica: Replica
        var loop: MemberLoop
        init(_ replica: consuming Replica, _ loop: MemberLoop) {
            self.loop = loop
            self.replica = replica
        }
    }

    /// A class, as effects are expensive to copy.
    private final class FilledEffects { var effects = Effects() }

    /// An input, and the frame in it if it is a message.
    struct Waiting {
        var input: Input
        var frame: MemberFrame?
    }

    /// A pending proposal or read.
    enum Question: Sendable {
        case transact(RequestNumber)
        case compact(RequestNumber)
        case read(RequestNumber, RangeQuery)
        /// Live entries up to this offset are copied; nil: the segment's retirement is in the log.
        case copied(resume: Int?)
        case checkpoint(Int)
    }

    let boot: Boot<SimulatedReplica.Defect>
    let member: MemberID
    var random: SeededRandom
    let randomSettings: RandomSettings
    var now: Moment
    /// The effects for the world.
    var out = StoreSimulator.Effects()
    var isHalted = false
    /// Whether it was asked to stop. It then accepts no more inputs but those of its disk.
    var isStopping: Bool = false

    var identity: IdentityFile
    var identityWork = IdentityWork()
    var files: SimulatedFiles
    /// Nil until its files exist.
    var running: Running?
    /// Proposals without a response from the replica.
    var questions: [ProposalTicket: Question] = [:]
    private(set) var questionCount = 0
    var core = StoreState()
    /// The recovered content of its files, until it is known to be durable.
    var found: RecoveredFiles?
    private var filled = FilledEffects()
    /// The effects that are being executed.
    private var carried = FilledEffects()
    var effects: Effects {
        _read { yield filled.effects }
        _modify { yield &filled.effects }
    }

    /// Inputs that wait for space in the log or for a write.
    var inputs: [Waiting] = []
    /// The number of ticks among them.
    private var ticksWaiting = 0
    /// Whether they wait for space.
    var lacksSpace = false
    /// Whether neither the disk nor a reserve had space for the next segment. Inputs do not wait for it then.
    var isOutOfSpace = false
    /// Whether a sync is done but not recorded yet.
    var isSynced = false
    /// The newest entry that is being written. ``durable`` is the newest one on disk, whatever the member's own
    /// state, and ``durableBefore`` the one before that write.
    var writing = EntryID.zero
    /// The last vote that it sent, and its term. The candidate may be the member itself.
    var vote: (term: Term, candidate: MemberID)?
    var durable = EntryID.zero
    var durableBefore = EntryID.zero
    /// Whether its disk has lost a write to the log: no later entry counts as durable.
    var hasLostEntries = false
    var lastTick: Moment?
    var tickCount = 0
    /// The number of ticks until a checkpoint is made without another reason.
    var ticksToCheckpoint: Int?

    // Disk
    var commands: [(ticket: DiskTicket, done: DiskDone?, isRemoval: Bool)] = []
    var ticketCount: UInt64 = 0
    /// Files that could not be created because the disk was full.
    var blocked: [FileJob] = []
    var isDiskFull = false
    var reserves: Set<String> = []
    var spareFile: String?

    // Segments
    var newest: UInt32 = 1
    /// The next segment, once created, or its size while it is being created.
    var next: SegmentHeader?
    var nextBytes: Int?
    var looksForVictim = true
    /// The published index at the last search for a segment to reclaim.
    var seenByMaintenance: LogIndex?
    var reclaim: Reclaim?
    var pruneStart: [UInt8]?
    var checkpoint = CheckpointWork()

    // Clients
    var watches: [Watch] = []
    var newestSent = Revision.start
    var changes: [(number: RequestNumber, change: MemberChange)] = []
    var contents = PublishedContents()

    // Snapshots
    var snapshot = SnapshotWork()

    var scrub = ScrubWork()

    // Comparing
    /// Whether it has detected that members' states differ.
    var hasReportedDifference = false
    /// The last damage that was detected, for reports.
    var lastDamage = "its log"

    init(_ boot: Boot<SimulatedReplica.Defect>, _ disk: SimulatedDisk) {
        (self.boot, now) = (boot, boot.now)
        member = MemberID(boot.member.number)
        random = SeededRandom(seed: boot.seed)
        randomSettings = RandomSettings(&random, mayTakeRounds: !boot.listensDuringSyncs)
        ticksToCheckpoint = randomSettings.ticksToCheckpoint(boot.restFactor, &random)
        files = SimulatedFiles(disk)
        identity = IdentityFile(
            member: member,
            initialMembers: ClusterMembers(
                cluster: Self.cluster,
                membership: Membership(voters: boot.initialMembers.map { MemberID($0.number) }),
                addresses: Self.addresses(boot)))
    }

    static let cluster: UInt64 = 1

    /// Records a request to the replica.
    func ticket(for question: Question) -> ProposalTicket {
        questionCount += 1
        let ticket = ProposalTicket(questionCount)
        questions[ticket] = question
        return ticket
    }

    var disk: SimulatedDisk { files.disk }

    /// Executes `body` with the effects of one step.
    func run(
        at moment: Moment, _ effects: inout StoreSimulator.Effects,
        _ body: (ReplicaProcess) throws(StoreError) -> Void
    ) {
        guard !isHalted else { return }
        now = moment
        swap(&out, &effects)
        defer { swap(&out, &effects) }
        do throws(StoreError) {
            try body(self)
            if isHalted { return }
            try writeAndMaintain()
            try updateStatus()
            continueStopping()
        } catch {
            end(after: error)
        }
    }

    func halt(_ error: StoreError) {
        isHalted = true
        guard out.halt == nil else { return }
        switch error {
        case .damaged(let file, let damage): out.halt = .damaged("\(file): \(damage)")
        case .system: out.halt = .diskFailed
        case .differs: out.halt = .differs("\(error)")
        default: out.halt = .broken("\(error)")
        }
    }

    private func updateStatus() throws(StoreError) {
        guard let running, !isEnding else { return }
        #if FAULT_INJECTION
            out.status.hasInjectedDifference = core.hasInjectedDifference
        #endif
        if core.published != contents.revision {
            let hash = try unlessDamaged { process throws(StoreError) in
                try process.contents.hash(of: process.core, process.files)
            }
            // The content is damaged, so it has no hash.
            guard let hash else { return }
            out.status.hash = hash
        }
        out.status.isParticipating = running.loop.isParticipating
        out.status.isInOwnMembership = running.replica.members.membership.contains(member)
        out.status.term = running.replica.raft.term.number
        out.status.isLeader = running.replica.raft.isLeader
        let published = running.replica.published
        out.status.applied = published.index.number
        out.status.appliedTerm = published.term.number
        out.status.revision = core.published
        out.status.isInstallingSnapshot = snapshot.isInstalling || running.loop.isFetching
        out.status.hasReportedDifference = hasReportedDifference
    }

    // MARK: Starting

    /// Deletes files that are not in use.
    func removeStrays() {
        for name in disk.names {
            // A temporary file that was incomplete at a crash is not in use.
            let isReserve = SimulatedFiles.reserves.contains(name)
            if isReserve, (disk.byteCount(of: name) ?? 0) >= boot.segmentBytes {
                reserves.insert(name)
            } else if isReserve || name.hasPrefix("spare-") || name.hasSuffix(".new") {
                issue([.remove(name)])
            }
        }
    }

    func recover() throws(StoreError) {
        let found = try LogRecovery(of: identity).run(files)
        var commands: [DiskCommand] = []
        for tail in found.tails {
            let name = files.name(of: tail.segment)
            if let bytes = disk.read(name, tail.bytes), !bytes.isEmpty {
                commands.append(.write(name, offset: tail.bytes.lowerBound, bytes))
            }
            commands.append(.sync(name))
        }
        for sequence in found.leftovers { commands.append(.remove(files.name(of: sequence))) }
        if found.leavesCheckpointOut, disk.byteCount(of: SimulatedFiles.checkpoint) != nil {
            commands.append(.remove(SimulatedFiles.checkpoint))
        }
        identityWork.isFresh = found.log.isFresh
        self.found = consume found
        issue(commands + [.syncDirectory], .recovered)
    }

    /// The recovered data is known to be durable.
    func recordRecovered() throws(StoreError) {
        guard removeLogEnd(), recordBegun() else { return }
        try startReplica()
    }

    func startReplica() throws(StoreError) {
        guard let found = found.take() else { return }
        files.sequences = found.sequences
        newest = found.sequences.last ?? 1
        if let spare = found.spare { next = try files.header(of: spare) }
        begin(found)
    }

    func begin(_ found: consuming RecoveredFiles) {
        let replica = Replica(
            configuration: Limits.configuration(boot), recovered: found.log, seed: random.next())
        let loop = MemberLoop(
            identity, at: .init(place: boot.place), replica, seed: random.next(), snapshotTicksMax: 3,
            fileName: SimulatedFiles.segment)
        running = Running(replica, loop)
        durable = running?.replica.last ?? .zero
        durableBefore = .zero
        core = found.takeCore()
        newestSent = core.published
        pruneStart = []
    }

    // MARK: Inputs

    func receive(_ input: Input) throws(StoreError) {
        switch input {
        case .disk(let ticket, let result): try finish(ticket, result)
        case .tick:
            tickCount += 1
            retryBlocked()
            guard !isEnding else { return }
            guard !isStopping else { break }
            // A process that is late executes some of the missed ticks, but not all.
            guard randomSettings.takesRounds ? ticksWaiting < boot.electionTicks / 2 : inputs.isEmpty,
                randomSettings.takesRounds || !isSynced
            else { break }
            ticksWaiting += 1
            inputs.append(Waiting(input: input))
        case .injectDifference(let number):
            #if FAULT_INJECTION
                guard running?.loop.isParticipating == true, !isEnding, !snapshot.isInstalling else { break }
                core.injectDifference(choosing: number)
            #else
                preconditionFailure("difference \(number) needs a build with FAULT_INJECTION")
            #endif
        case .stop: isStopping = true
        default:
            guard !isStopping, inputs.count < Limits.inputsMax else { break }
            inputs.append(Waiting(input: input, frame: Self.frame(input)))
        }
        try drain()
    }

    /// Processes inputs while the log has space for the entries that they may add.
    func drain() throws(StoreError) {
        guard !isEnding else { return forgetInputs() }
        guard !snapshot.isInstalling else { return continueInstalling() }
        guard running != nil else {
            // The member has no state yet; the client may use another member.
            for case .request(let number, let request) in inputs.map(\.input) {
                refuse(number, request, because: "it is starting")
            }
            return forgetInputs()
        }
        if isSynced {
            guard hasSpace(Replica.messageBytesReserved) else { return }
            isSynced = false
            running?.replica.synced(&core, &effects)
            if randomSettings.takesRounds { try publish() }
        }
        guard !randomSettings.takesRounds || running?.replica.isAtRest == true else { return }
        while let first = inputs.first, !snapshot.isInstalling, !isEnding {
            let fits = hasSpace(bytesNeeded(for: first.input, first.frame))
            guard fits || isOutOfSpace else { return }
            inputs.removeFirst()
            if case .tick = first.input { ticksWaiting -= 1 }
            if fits { try receive(first.input, first.frame) } else { try receiveWithoutSpace(first.input) }
            // In rounds, all inputs are processed before messages are sent. `writeAndMaintain` does so after the last
            // one.
            if !randomSettings.takesRounds, !inputs.isEmpty || snapshot.isInstalling, !isEnding { try publish() }
        }
    }

    private func hasSpace(_ bytes: Int) -> Bool {
        lacksSpace = !reserveSpace(bytes)
        return !lacksSpace
    }

    private func bytesNeeded(for input: Input, _ frame: MemberFrame?) -> Int {
        if let frame, let running {
            return max(running.loop.bytesNeeded(for: frame, running.replica), Replica.messageBytesReserved)
        }
        guard case .request(_, .call(let call)) = input, let proposal = Self.proposal(call) else {
            return Replica.messageBytesReserved
        }
        return max(running?.replica.bytesNeeded(for: proposal, core) ?? 0, Replica.messageBytesReserved)
    }

    private func receive(_ input: Input, _ frame: MemberFrame?) throws(StoreError) {
        recordPause()
        switch input {
        case .tick: try tick(hasSpace: true)
        case .message:
            // Invalid frames are dropped, as frames may be lost. No client's request is forwarded here.
            guard let running, let frame else { return }
            _ = running.loop.receive(frame, &running.replica, &core, &effects)
            try performActions()
        case .request(let number, let request): try receive(request, number)
        case .disk, .injectDifference, .stop: break
        }
    }

    /// As in the server, time passes, frames are lost and requests are rejected.
    private func receiveWithoutSpace(_ input: Input) throws(StoreError) {
        switch input {
        case .tick: try tick(hasSpace: false)
        case .request(let number, .hangUp): try receive(.hangUp, number)
        case .request(let number, let request): refuse(number, request, because: "noSpace")
        case .message, .disk, .injectDifference, .stop: break
        }
    }

    private static func frame(_ input: Input) -> MemberFrame? {
        guard case .message(_, let bytes) = input else { return nil }
        do throws(PeerFrameError) { return try MemberFrame(bytes.raw) } catch { return nil }
    }

    /// After a pause, its state of other members is outdated. A clock that jumps has the same effect.
    private func recordPause() {
        guard let last = lastTick else { return }
        let passed = now.microseconds - last.microseconds
        guard passed > boot.tickMicroseconds * Int64(boot.electionTicks) else { return }
        lastTick = now
        running?.replica.recordPause(&core, &effects)
    }

    func forgetInputs() {
        (inputs, ticksWaiting, lacksSpace) = ([], 0, false)
    }

    private func tick(hasSpace: Bool) throws(StoreError) {
        lastTick = now
        guard let running else { return }
        if running.loop.isParticipating { countDownToCheckpoint() }
        running.loop.tick(
            hasSpace: hasSpace, isDiskFull: isDiskFull, &running.replica, &core, &effects)
        try performActions()
        guard running.loop.isParticipating, !isEnding else { return }
        try tickScrub()
        if tickCount % boot.progressTicks == 0 { sendProgress() }
        if tickCount % maintenanceTicks == 0 { looksForVictim = true }
    }

    private func countDownToCheckpoint() {
        guard let left = ticksToCheckpoint else { return }
        ticksToCheckpoint = left - 1
        guard left <= 1 else { return }
        checkpoint.isWanted = true
        ticksToCheckpoint = randomSettings.ticksToCheckpoint(boot.restFactor, &random)
    }

    // MARK: Effects

    /// Publishes committed entries, and executes the member's effects.
    func publish() throws(StoreError) {
        if let running {
            running.replica.endRound(&core, &effects)
            try running.replica.publish(&core, files, &effects)
        }
        try execute()
    }

    /// Publishes committed entries, and writes new ones.
    func write() throws(StoreError) {
        try publish()
        while let write = running?.replica.beginWrite() {
            begin(write)
            try publish()
        }
    }

    /// Writes new entries, and does the maintenance.
    func writeAndMaintain() throws(StoreError) {
        guard let running, !isEnding, !snapshot.isInstalling else { return }
        try write()
        if running.replica.needsRebuild, running.replica.isWritten {
            try rebuild()
            try write()
        }
        if running.replica.isHalfFull { prepareNext() }
        try runMaintenance()
        answerChanges()
    }

    private func execute() throws(StoreError) {
        if effects.isEmpty { return try notify([]) }
        // Offering a snapshot is one effect that causes others.
        while !effects.isEmpty {
            swap(&filled, &carried)
            try execute(&carried.effects)
        }
    }

    private func execute(_ wanted: inout Effects) throws(StoreError) {
        defer { wanted.removeAll() }
        for message in wanted.messages {
            switch message.body {
            case .voteResponse(isGranted: true): vote = (message.term, message.to)
            case .vote: vote = (message.term, message.from)
            default: break
            }
            guard let running, let (frame, address) = try running.loop.frame(for: message, running.replica, files)
            else { continue }
            send(.raft(frame), to: address)
        }
        try performActions()
        try notify(wanted.changes)
        for answer in wanted.answers { try receive(answer) }
        for move in wanted.moves { try execute(move) }
        for sequence in wanted.retired { dispose(sequence) }
        if wanted.isCompacted { pruneStart = [] }
        if let running {
            (effects.snapshotsNeeded, effects.snapshotOffered) = (
                wanted.snapshotsNeeded, wanted.snapshotOffered
            )
            running.loop.handleSnapshotOffers(&running.replica, &core, &effects)
            try performActions()
        }
        // A member also receives messages for the one that it replaced.
        for (from, fault) in wanted.faults where fault != .misdirected {
            out.halt = .broken("\(from) said \(fault)")
        }
    }

    private func execute(_ move: Decision.Move) throws(StoreError) {
        guard files.sequences.contains(move.new.segment) else { return }
        var found: (change: Change, key: [UInt8])?
        try files.withSegment(move.new.segment) { bytes throws(StoreError) in
            guard let change = Change(checkedAt: Int(move.new.offset), in: bytes) else { return }
            found = (change, [UInt8](bytes.extracting(change.keyOffset..<change.valueOffset)))
        }
        guard let found else { return }
        core.move(found.change, key: found.key.raw, from: move.old, to: move.new)
    }

    /// The state includes replaced entries, so it is rebuilt from the log.
    private func rebuild() throws(StoreError) {
        guard let through = running?.replica.rebuildThrough else { return }
        // Pending proposals still receive their response, so that a segment is not retired twice.
        if reclaim?.isInFlight == false { reclaim = nil }
        checkpoint.writer = nil
        let found = try LogRecovery(of: identity, rebuilding: through).run(files)
        let checkpoint = core.checkpointBegin
        core = found.takeCore()
        core.recordCheckpoint(at: checkpoint)
        pruneStart = []
        running?.replica.recordRebuilt()
        try publish()
    }
}

/// Limits that are small enough to be reached often.
enum Limits {
    /// The maximum size of segments in a long log, as a multiple of the world's segment size.
    static let segmentGrowthMax = 32
    /// The maximum number of chunks in which a segment is sent.
    static let chunksPerSegmentMax = 16
    static let inputsMax = 400
    /// The minimum number of ticks between two searches for segments with few live entries.
    static let maintenanceTicksMin = 10

    static func configuration(_ boot: Boot<SimulatedReplica.Defect>) -> RaftConfiguration {
        var configuration = RaftConfiguration(id: MemberID(boot.member.number))
        configuration.electionTicks = boot.electionTicks
        configuration.idleHeartbeats = 4
        configuration.appendEntriesMax = 32
        configuration.appendBytesMax = 8 * 1024
        configuration.appendsInFlightMax = 4
        configuration.bytesInFlightMax = 16 * 1024
        configuration.uncommittedEntriesMax = 200
        configuration.uncommittedBytesMax = 128 * 1024
        configuration.learnerLagEntriesMax = 20
        return configuration
    }
}

/// Settings that differ between members and between starts.
struct RandomSettings {
    /// Logs below this size are not reclaimed. Different values cause different logs.
    let logBytesMin: Int
    /// The number of new segments after which a checkpoint is made.
    let segmentsPerCheckpoint: Int
    /// The average number of ticks after which a checkpoint is also made.
    let checkpointTicks: Int?
    /// The number of bytes that are copied, or sent of a snapshot, at a time.
    let chunkBytes: Int
    /// Whether inputs wait while the log is written, and are then all processed before messages are sent, as in the
    /// server.
    let takesRounds: Bool
    /// The number of ticks after which a segment is read to detect damage.
    let ticksPerScrub: Int

    init(_ random: inout SeededRandom, mayTakeRounds: Bool) {
        logBytesMin = random.pick([96, 96, 384]) * 1024
        segmentsPerCheckpoint = random.pick([1, 2, 6, 12])
        checkpointTicks = random.pick([nil, 10, 3, 1])
        chunkBytes = random.pick([2, 8, 8]) * 1024
        takesRounds = random.chance(permille: 500) && mayTakeRounds
        ticksPerScrub = random.pick([5, 50, 500])
    }

    func ticksToCheckpoint(_ restFactor: Int, _ random: inout SeededRandom) -> Int? {
        checkpointTicks.map { 1 + random.below(2 * $0 * restFactor) }
    }
}

/// A hash of all data that clients can read.
struct PublishedContents {
    /// Of the last one.
    private(set) var revision = Revision.none

    mutating func hash(
        of core: borrowing StoreState, _ files: SimulatedFiles
    ) throws(StoreError) -> UInt64 {
        var matches = StoreState.Matches()
        _ = core.collect(
            .all, at: core.published, limit: .max, stepsMax: .max, into: &matches)
        var hash: UInt64 = 0xCBF2_9CE4_8422_2325
        for place in matches.places {
            try files.withSegment(place.segment) { bytes throws(StoreError) in
                guard let change = Change(checkedAt: Int(place.offset), in: bytes) else {
                    throw StoreError.damaged(
                        file: files.name(of: place.segment),
                        LogDamage(offset: Int(place.offset), reason: .contents))
                }
                // The entry's numbers, including the checksum of key and value, which is correct.
                let end = change.offset + Change.headerBytes
                hash = hash &* 31 &+ bytes.extracting(change.offset..<end).digest
            }
        }
        revision = core.published
        return hash
    }
}
