internal import Raft
internal import Replica
internal import StoreCore
internal import StoreSimulator

/// A file that is installed atomically.
struct FileJob {
    enum Purpose {
        /// The identity file or its copy.
        case identity(isCopy: Bool)
        case segment(SegmentHeader)
        case reserve
        case checkpoint(UInt32)
        case incoming(SnapshotPart)
        case installation
    }
    var name: String
    var bytes: Int
    var contents: [UInt8]
    var purpose: Purpose
    /// An existing file to reuse.
    var source: String?

    init(name: String, bytes: Int? = nil, contents: [UInt8], _ purpose: Purpose) {
        (self.name, self.contents, self.purpose) = (name, contents, purpose)
        self.bytes = bytes ?? contents.count
    }

    var temporary: String { source ?? name + ".new" }
}

/// The action after a disk command.
enum DiskDone {
    case created(FileJob)
    case made(FileJob)
    case written(SegmentWrite)
    case synced
    case spared(String)
    /// A file of the snapshot that is being received was written or kept.
    case snapshot(SnapshotReceiver.Action)
    case installed
    case recovered
    case setAside
    case stopped(StoppedLog)
}

extension ReplicaProcess {
    /// Executes commands in order.
    func issue(_ commands: [DiskCommand], _ done: DiskDone? = nil) {
        for (place, command) in commands.enumerated() {
            ticketCount += 1
            let ticket = DiskTicket(ticketCount)
            out.disk.append((ticket, command))
            var isRemoval = false
            if case .remove = command { isRemoval = true }
            self.commands.append(
                (ticket, place == commands.count - 1 ? done : nil, isRemoval))
        }
    }

    func finish(_ ticket: DiskTicket, _ result: DiskResult) throws(StoreError) {
        let command = commands.removeFirst()
        precondition(command.ticket == ticket, "the disk does one thing after the other")
        switch result {
        case .done: if let done = command.done { try execute(done) }
        // Same as the server's disk.
        case .failed(.missing) where command.isRemoval:
            if let done = command.done { try execute(done) }
        case .failed(.noSpace):
            guard case .created(let job)? = command.done else { return failed(.noSpace) }
            recordNoSpace(job)
        case .failed(let error): failed(error)
        }
    }

    private func failed(_ error: DiskError) {
        isHalted = true
        out.halt = error == .io ? .diskFailed : .broken("the disk says \(error)")
    }

    /// Records that the disk loses the current write but reports it as done. The observer checks that the member
    /// detects the loss.
    func recordLoss() {
        if case .written? = commands.first?.done { hasLostEntries = true }
    }

    private func execute(_ done: DiskDone) throws(StoreError) {
        switch done {
        case .created(let job):
            if case .incoming(let part) = job.purpose { try recordCompleted(.make(part)) } else { fill(job) }
        case .made(let job): try recordMade(job)
        case .written(let write): try check(write)
        case .synced:
            isSynced = true
            if !hasLostEntries { (durableBefore, durable) = (durable, writing) }
        case .spared(let name):
            if spareFile == nil { spareFile = name } else { issue([.remove(name)]) }
        case .snapshot(let action): try recordCompleted(action)
        case .installed: try recordInstalled()
        case .recovered: try recordRecovered()
        case .setAside: recordSetAside()
        case .stopped(let log): recordStopped(at: log)
        }
    }

    // MARK: Files

    func make(_ job: FileJob) {
        if job.source != nil { return fill(job) }
        issue([.create(job.temporary, bytes: job.bytes)], .created(job))
    }

    private func fill(_ job: FileJob) {
        if case .reserve = job.purpose {
            return issue([.rename(job.temporary, to: job.name), .syncDirectory], .made(job))
        }
        issue(
            [
                .write(job.temporary, offset: 0, job.contents), .sync(job.temporary),
                .rename(job.temporary, to: job.name), .syncDirectory,
            ], .made(job))
    }

    private func recordMade(_ job: FileJob) throws(StoreError) {
        if case .identity(let isCopy) = job.purpose {
            recordSpace()
            return try recordIdentity(job, isCopy: isCopy)
        }
        guard job.contents.isEmpty || disk.holds(job.contents, in: job.name, at: 0) else {
            throw .damaged(file: job.name, LogDamage(offset: 0, reason: .contents))
        }
        switch job.purpose {
        case .segment(let header): recordMade(header)
        case .reserve: recordReserve(job.name)
        case .checkpoint(let segment):
            checkpoint = CheckpointWork()
            core.recordCheckpoint(at: segment)
            seenByMaintenance = nil
        case .installation: _ = try finishInstallation()
        case .incoming, .identity: break
        }
    }

    private func recordNoSpace(_ job: FileJob) {
        switch job.purpose {
        case .checkpoint: checkpoint = CheckpointWork()
        case .segment(let header):
            isDiskFull = true
            if isUrgent, let reserve = useReserve(header.fileBytes) {
                var job = job
                job.source = reserve
                make(job)
            } else {
                if isUrgent { isOutOfSpace = true }
                blocked.append(job)
            }
        case .incoming: running?.loop.cancelSnapshot()
        case .identity, .reserve, .installation:
            isDiskFull = true
            blocked.append(job)
        }
    }

    /// Retries blocked files, as there may be space again.
    func retryBlocked() {
        guard tickCount % 5 == 0 || isUrgent else { return }
        let jobs = blocked
        blocked = []
        for job in jobs { make(job) }
    }

    /// Whether an operation waits for the next segment.
    private var isUrgent: Bool { lacksSpace }

    private func useReserve(_ bytes: Int) -> String? {
        guard let name = reserves.sorted().first(where: { (disk.byteCount(of: $0) ?? 0) >= bytes })
        else { return nil }
        reserves.remove(name)
        return name
    }

    private func recordReserve(_ name: String) {
        reserves.insert(name)
        recordSpace()
    }

    /// Waits until there is space for more than the next few puts.
    private func recordSpace() {
        if reserves.count == SimulatedFiles.reserves.count, blocked.isEmpty { isDiskFull = false }
    }

    private func fillReserves() {
        for name in SimulatedFiles.reserves where !reserves.contains(name) {
            guard disk.byteCount(of: name) == nil, !isPlanned(name) else { continue }
            make(FileJob(name: name, bytes: boot.segmentBytes, contents: [], .reserve))
        }
    }

    private func isPlanned(_ name: String) -> Bool {
        blocked.contains { $0.name == name }
            || commands.contains {
                switch $0.done {
                case .created(let job), .made(let job): job.name == name
                default: false
                }
            }
    }

    // MARK: Segments

    func makeSegment(_ sequence: UInt32, bytes: Int, atLeast bytesMin: Int = 0) {
        var (bytes, source) = (bytes, String?.none)
        if let spare = spareFile {
            spareFile = nil
            if let there = disk.byteCount(of: spare), there <= bytes,
                there >= max(bytesMin, bytes / 2)
            {
                (bytes, source) = (there, spare)
            } else {
                issue([.remove(spare)])
            }
        }
        let header = SegmentHeader(salt: random.next() | 1, sequence: sequence, fileBytes: bytes)
        var job = FileJob(
            name: SimulatedFiles.segment(sequence), bytes: bytes, contents: header.encoded(),
            .segment(header))
        job.source = source
        nextBytes = bytes
        make(job)
    }

    private func recordMade(_ header: SegmentHeader) {
        nextBytes = nil
        isOutOfSpace = false
        fillReserves()
        recordSpace()
        guard running != nil else {
            files.sequences = [header.sequence]
            newest = header.sequence
            return recordFresh(LogRecovery(of: identity).begin(in: header))
        }
        next = header
    }

    func prepareNext(atLeast bytes: Int = 0) {
        guard next == nil, nextBytes == nil else { return }
        let logBytes = core.segmentUses.values.reduce(0) { $0 + $1.fileBytes }
        let planned = SegmentPlan.fileBytes(
            logBytes: logBytes, atLeast: bytes, min: boot.segmentBytes,
            max: boot.segmentBytes * Limits.segmentGrowthMax)
        makeSegment(newest + 1, bytes: planned, atLeast: bytes)
    }

    /// Ensures that this many bytes fit into the segment. Returns false if the write must wait.
    func reserveSpace(_ bytes: Int) -> Bool {
        guard let needed = running?.replica.segmentNeeded(for: bytes, core) else { return true }
        if let header = next, header.fileBytes >= needed {
            next = nil
            (newest, looksForVictim) = (header.sequence, true)
            files.sequences.append(header.sequence)
            running?.replica.endRound(&core, &effects)
            running?.replica.roll(to: header, &core)
            checkpoint.segmentsBegun += 1
            return true
        }
        if let header = next {
            // Too small: a larger one replaces it.
            next = nil
            issue([.remove(files.name(of: header.sequence))])
        }
        prepareNext(atLeast: needed)
        return false
    }

    func begin(_ write: SegmentWrite) {
        let name = files.name(of: write.segment)
        disk.show(name, write.offset, write.bytes)
        writing = write.last
        issue([.write(name, offset: write.offset, write.bytes)], .written(write))
        issue([.sync(name)], .synced)
    }

    /// Checks that the written data can be read, to detect a lost or misdirected write before it is acknowledged.
    private func check(_ write: SegmentWrite) throws(StoreError) {
        let name = files.name(of: write.segment)
        guard disk.holds(write.bytes, in: name, at: write.offset) else {
            throw .damaged(file: name, LogDamage(offset: write.offset, reason: .record))
        }
    }

    /// Removes a segment from the log. Its name must be removed before the file is reused.
    func dispose(_ sequence: UInt32) {
        core.recordRetired(sequence)
        files.sequences.removeAll { $0 == sequence }
        let spare = SimulatedFiles.spare(sequence)
        issue([.rename(files.name(of: sequence), to: spare), .syncDirectory], .spared(spare))
    }
}
