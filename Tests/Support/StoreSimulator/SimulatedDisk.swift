import SeededRandomness
internal import StoreCore
internal import StoreHistory

/// One member's disk: files in one directory, which parts of them are durable, and what a crash may lose.
///
/// A write reaches the cache in sectors of 512 bytes. Until the file is synced, a loss of power may leave each sector
/// as it was before or after any write since the last sync. Changes of names are lost from the newest on.
package final class SimulatedDisk {
    static let sectorBytes = 512

    final class File {
        var bytes: [UInt8]
        /// Sectors written since the last sync, in order, with their content before each write.
        var unsynced: [(sector: Int, before: [UInt8])] = []
        /// Sectors whose sync failed. Later syncs do not write them to the disk.
        var stale: [Int: [UInt8]] = [:]
        var isSizeDurable = false
        /// The end of all writes so far.
        var writtenEnd = 0
        /// The last write since the file got its name, and the last synced one.
        var lastWrite = 0..<0
        var lastSynced = 0..<0

        init(bytes: Int) { self.bytes = [UInt8](repeating: 0, count: bytes) }
    }

    /// The data that a crash loses.
    enum Loss {
        /// Only the process ends: the cache is kept.
        case nothing
        /// Everything that was not synced.
        case unsynced
        /// Some of the sectors that were not synced.
        case torn
    }

    private var files: [String: File] = [:] {
        didSet { recent.removeAll(keepingCapacity: true) }
    }
    /// Recently read files, as a few names are read repeatedly.
    private var recent: [(name: String, file: File)] = []
    private var recentNext = 0
    private static let recentMax = 8
    private var durableFiles: [String: File] = [:]
    private var unsyncedNames: [NameChange] = []
    /// The name of the file that was written last.
    private var newest: String?
    private enum NameChange {
        case add(String, File)
        /// Immediately durable, as with a file system's journal.
        case move(String, to: String, File)
        case remove(String)
    }

    // The current faults, set by the world.
    var isFull = false
    var failsNextWrite = false
    var failsNextSync = false
    var losesNextWrite = false
    var misdirectsNextWrite = false
    /// The member whose log was damaged after a clean stop.
    var memberWithLostEnd: MemberNumber?

    /// A write that can already be read, as from a system's cache, but has not been executed.
    private var shown: (file: File, offset: Int, before: [UInt8])?

    package init() {}

    // MARK: Reading

    /// Makes the bytes of a pending write readable until it is executed or the process ends. One at a time.
    package func show(_ name: String, _ offset: Int, _ bytes: [UInt8]) {
        hide()
        guard let file = file(name), offset + bytes.count <= file.bytes.count else { return }
        let place = offset..<offset + bytes.count
        shown = (file, offset, Array(file.bytes[place]))
        file.bytes.replaceSubrange(place, with: bytes)
    }

    /// Undoes ``show(_:_:_:)``.
    func hide() {
        guard let (file, offset, before) = shown else { return }
        shown = nil
        file.bytes.replaceSubrange(offset..<offset + before.count, with: before)
    }

    /// The work of a directory's sync: none, or to make names durable, of new files or of renamed ones.
    var unsyncedNamesKind: UnsyncedNames {
        let isMoved = unsyncedNames.contains { change in
            guard case .move(_, _, let file) = change else { return false }
            return durableFiles.contains { $0.value === file }
        }
        return isMoved ? .moved : unsyncedNames.isEmpty ? .none : .new
    }
    enum UnsyncedNames { case none, new, moved }

    package var names: [String] { files.keys.sorted() }

    private func file(_ name: String) -> File? {
        for place in recent.indices where recent[place].name == name {
            return recent[place].file
        }
        guard let file = files[name] else { return nil }
        if recent.count < Self.recentMax {
            recent.append((name, file))
        } else {
            recent[recentNext] = (name, file)
            recentNext = (recentNext + 1) % Self.recentMax
        }
        return file
    }

    package func byteCount(of name: String) -> Int? { file(name)?.bytes.count }

    /// Passes a file's bytes to a closure. Do not keep a copy, as the next write would have to copy the whole file.
    package func withBytes<Result, Failure: Error>(
        of name: String, _ body: ([UInt8]) throws(Failure) -> Result
    ) throws(Failure) -> Result? {
        guard let file = file(name) else { return nil }
        return try body(file.bytes)
    }

    /// A part of a file; nil if the range is not in the file.
    package func read(_ name: String, _ range: Range<Int>) -> [UInt8]? {
        guard let file = file(name), range.upperBound <= file.bytes.count else { return nil }
        return Array(file.bytes[range])
    }

    /// Whether a part of a file exists and equals these bytes.
    package func holds(_ bytes: [UInt8], in name: String, at offset: Int) -> Bool {
        file(name)?.bytes.holds(bytes, at: offset) ?? false
    }

    // MARK: Commands

    /// Returns the result of a command, and the planned fault that affected it.
    func execute(
        _ command: DiskCommand, _ random: inout SeededRandom
    ) -> (result: DiskResult, struck: FaultKind?) {
        switch command {
        case .create(let name, let bytes):
            guard !isFull else { return (.failed(.noSpace), .diskFull) }
            let file = File(bytes: bytes)
            files[name] = file
            unsyncedNames.append(.add(name, file))
        case .write(let name, let offset, let bytes):
            if let shown, shown.file === file(name), shown.offset == offset { hide() }
            return write(name, offset, bytes, &random)
        case .sync(let name): return sync(name)
        case .rename(let name, let new):
            guard let file = files.removeValue(forKey: name) else {
                return (.failed(.missing), nil)
            }
            files[new] = file
            (file.lastWrite, file.lastSynced) = (0..<0, 0..<0)
            unsyncedNames.append(.move(name, to: new, file))
        case .remove(let name):
            guard files.removeValue(forKey: name) != nil else { return (.failed(.missing), nil) }
            unsyncedNames.append(.remove(name))
        case .syncDirectory:
            durableFiles = files
            unsyncedNames.removeAll()
        }
        return (.done, nil)
    }

    private func write(
        _ name: String, _ offset: Int, _ bytes: [UInt8], _ random: inout SeededRandom
    ) -> (result: DiskResult, struck: FaultKind?) {
        guard let file = file(name), offset >= 0, offset + bytes.count <= file.bytes.count else {
            return (.failed(.missing), nil)
        }
        if failsNextWrite {
            failsNextWrite = false
            file.put(bytes.prefix(random.below(bytes.count + 1)), at: offset)
            return (.failed(.io), .writeFails)
        }
        if losesNextWrite {
            losesNextWrite = false
            return (.done, .lostWrite)
        }
        if misdirectsNextWrite {
            let places = (-16...16).map { offset + $0 * Self.sectorBytes }.filter {
                $0 != offset && $0 >= 0 && $0 + bytes.count <= file.bytes.count
            }
            if !places.isEmpty {
                misdirectsNextWrite = false
                let place = random.pick(places)
                file.put(bytes[...], at: place)
                return (.done, .misdirectedWrite)
            }
        }
        file.put(bytes[...], at: offset)
        newest = name
        return (.done, nil)
    }

    private func sync(_ name: String) -> (result: DiskResult, struck: FaultKind?) {
        guard let file = file(name) else { return (.failed(.missing), nil) }
        if failsNextSync {
            failsNextSync = false
            for (sector, before) in file.unsynced where file.stale[sector] == nil {
                file.stale[sector] = before
            }
            file.unsynced.removeAll()
            return (.failed(.io), .syncFails)
        }
        file.unsynced.removeAll(keepingCapacity: true)
        file.lastSynced = file.lastWrite
        file.isSizeDurable = true
        return (.done, nil)
    }

    // MARK: Faults

    /// Applies a crash while `underway` was being executed. Returns whether one write or several were torn: some of
    /// their sectors are on the disk and others are not.
    func crash(_ loss: Loss, underway: DiskCommand?, _ random: inout SeededRandom) -> Bool {
        (failsNextWrite, failsNextSync) = (false, false)
        hide()
        if case .write(let name, let offset, let bytes)? = underway, let file = files[name],
            offset >= 0, offset + bytes.count <= file.bytes.count
        {
            // A crash of the process alone may also interrupt a write.
            let kept = loss == .nothing ? random.below(bytes.count + 1) : bytes.count
            file.put(bytes.prefix(kept), at: offset)
        }
        guard loss != .nothing else { return false }
        loseNames(loss, &random)
        var isTorn = false
        for name in files.keys.sorted() {
            guard let file = files[name] else { continue }
            isTorn = file.crash(loss, &random) || isTorn
        }
        return isTorn
    }

    private func loseNames(_ loss: Loss, _ random: inout SeededRandom) {
        let kept = loss == .torn ? random.below(unsyncedNames.count + 1) : 0
        files = durableFiles
        for change in unsyncedNames.prefix(kept) {
            switch change {
            case .add(let name, let file): files[name] = file
            case .move(let name, let new, let file): (files[name], files[new]) = (nil, file)
            case .remove(let name): files[name] = nil
            }
        }
        durableFiles = files
        unsyncedNames.removeAll()
    }

    func wipe() {
        shown = nil
        memberWithLostEnd = nil
        (files, durableFiles) = ([:], [:])
        unsyncedNames.removeAll()
        (losesNextWrite, misdirectsNextWrite) = (false, false)
    }

    /// Cuts, zeroes, overwrites or deletes the end of a log, or flips a bit there. Returns whether the log has changed.
    func damage(_ log: StoppedLog, _ random: inout SeededRandom) -> Bool {
        guard let file = files[log.file] else { return false }
        let start = log.bytes - 1 - random.below(min(log.bytes, random.pick([50, 2000, log.bytes])))
        var bytes = file.bytes
        switch random.below(5) {
        case 0: bytes.removeLast(bytes.count - start)
        case 1: bytes.replaceSubrange(start..., with: repeatElement(0, count: bytes.count - start))
        case 2: for place in start..<min(log.bytes + 64, bytes.count) { bytes[place] = UInt8(random.below(256)) }
        case 3: bytes[start] ^= 1 << UInt8(random.below(8))
        default:
            files[log.file] = nil
            durableFiles[log.file] = nil
            return true
        }
        guard bytes.prefix(log.bytes) != file.bytes.prefix(log.bytes) else { return false }
        file.bytes = bytes
        file.stale.removeAll()
        file.writtenEnd = min(file.writtenEnd, bytes.count)
        return true
    }

    /// Flips a bit of synced data. Returns its position, if there is any data.
    ///
    /// Excludes the last write to a file, unless the file has no other: damage in the last batch of a crashed member
    /// looks like a torn write (decision 7), so members cannot detect it.
    func flipBits(_ random: inout SeededRandom) -> (file: String, offset: Int)? {
        let names = files.keys.sorted().filter { (files[$0]?.writtenEnd ?? 0) > 0 }
        guard !names.isEmpty else { return nil }
        var name = random.pick(names)
        var depth = Int.max
        if let newest, (files[newest]?.writtenEnd ?? 0) > 0, random.chance(permille: 500) {
            (name, depth) = (newest, 16 * 1024)
        }
        guard let file = files[name] else { return nil }
        let offset = file.writtenEnd - 1 - random.below(min(depth, file.writtenEnd))
        let sector = offset / Self.sectorBytes
        guard !file.unsynced.contains(where: { $0.sector == sector }),
            !file.lastWrite.contains(offset), !file.lastSynced.contains(offset)
        else { return nil }
        file.bytes[offset] ^= 1 << UInt8(random.below(8))
        return (name, offset)
    }
}

extension SimulatedDisk.File {
    private func sector(_ number: Int) -> Range<Int> {
        let start = number * SimulatedDisk.sectorBytes
        return start..<min(start + SimulatedDisk.sectorBytes, bytes.count)
    }

    fileprivate func put(_ new: ArraySlice<UInt8>, at offset: Int) {
        guard !new.isEmpty else { return }
        let first = offset / SimulatedDisk.sectorBytes
        let last = (offset + new.count - 1) / SimulatedDisk.sectorBytes
        for number in first...last {
            if !stale.isEmpty, let durable = stale.removeValue(forKey: number) {
                unsynced.append((number, durable))
            }
            unsynced.append((number, Array(bytes[sector(number)])))
        }
        bytes.replaceSubrange(offset..<offset + new.count, with: new)
        lastWrite = offset..<offset + new.count
        writtenEnd = max(writtenEnd, offset + new.count)
    }

    /// Returns whether some sectors were kept and others lost.
    fileprivate func crash(_ loss: SimulatedDisk.Loss, _ random: inout SeededRandom) -> Bool {
        for number in stale.keys.sorted() {
            guard let old = stale[number] else { continue }
            bytes.replaceSubrange(sector(number), with: old)
        }
        var (kept, lost) = (0, 0)
        let sectors = Dictionary(grouping: unsynced, by: \.sector).sorted { $0.key < $1.key }
        for (number, writes) in sectors {
            let versions = writes.map(\.before)
            let choice = loss == .torn ? random.below(versions.count + 1) : 0
            if choice == versions.count {
                kept += 1
            } else {
                lost += 1
                bytes.replaceSubrange(sector(number), with: versions[choice])
            }
        }
        stale.removeAll()
        unsynced.removeAll()
        if !isSizeDurable, loss == .unsynced || random.chance(permille: 500) { bytes.removeAll() }
        isSizeDurable = true
        writtenEnd = min(writtenEnd, bytes.count)
        return kept > 0 && lost > 0
    }
}
