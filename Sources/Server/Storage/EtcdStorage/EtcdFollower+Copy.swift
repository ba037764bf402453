import Etcd
import FoundationEssentials
public import Store
import StoreCore
import Synchronization

// How the copy begins, and how it goes on if etcd has compacted the history in between. Both compare all entries.

extension EtcdFollower {
    /// Opens the copy of an earlier start if it is equal to etcd at its revision. Otherwise, makes a new one.
    ///
    /// - Parameters:
    ///   - directory: Has the copies. There is one for each etcd, by the number of its cluster.
    ///   - options: `upstream` is set.
    /// - Throws: ``EtcdError``; ``StoreError`` and ``LogProblem`` of the copy's disk.
    public func open(in directory: String, options: StoreOptions) async throws -> Store {
        var options = options
        options.upstream = self
        options.encryption = CopiedValues(objects: objects, encryption: options.encryption)
        let cluster = try await client.page(of: .key(objects.keys.markKey), isCount: true).cluster
        let prefix = String(decoding: objects.keys.prefix, as: UTF8.self)
        let path = "\(directory)/\(String(cluster, radix: 16))\(prefix.replacing("/", with: "-"))"
        options.onDamage = { [weak self] _ in self?.discardDamagedCopy(at: path) }
        if FileManager.default.fileExists(atPath: path), let copy = try await provenCopy(at: path, options) {
            return copy
        }
        try removeCopies(in: directory)
        let first = try await firstPage()
        var made = try ImportedStore(
            in: path, revision: Revision(first.revision), liveBytes: Self.segmentsAimedAt, disk: options.disk)
        let sample = try await forEachEntry(from: first, at: first.revision) { entry, translation in
            try made.add(change(entry, translation))
        }
        _ = try made.finish()
        let copy = try Store.open(directory: path, options: options)
        use(copy, sample)
        return copy
    }

    /// Returns nil if the copy cannot be used.
    private func provenCopy(at path: String, _ options: StoreOptions) async throws -> Store? {
        var reason = "it differs from etcd"
        do {
            let copy = try Store.open(directory: path, options: options)
            var isUsed = false
            defer { if !isUsed { copy.close() } }
            let comparison = try await compare(copy, at: copy.revision.number)
            if comparison.conflict == nil, comparison.changes.isEmpty {
                isUsed = true
                use(copy, comparison.sample)
                return copy
            }
        } catch let error as StoreError {
            if case .locked = error { throw error }
            reason = "\(error)"
        } catch let error as EtcdError where error == .compacted || error == .future {
            reason = "etcd does not have its revision"
        }
        settings.report("the copy of etcd is rebuilt: \(reason)")
        return nil
    }

    /// Gives up the copy, and has the next start rebuild it.
    private func discardDamagedCopy(at path: String) {
        // A copy that is not in use yet fails its comparison.
        guard state.withLock({ $0.copy != nil }) else { return }
        do { try FileManager.default.removeItem(atPath: path) } catch {
            settings.report("the damaged copy of etcd cannot be removed: \(error)")
        }
        abandonCopy(because: "its files are damaged")
    }

    /// Leaves an empty directory. Another etcd's copy is of no use either.
    private func removeCopies(in directory: String) throws {
        let files = FileManager.default
        if files.fileExists(atPath: directory) {
            for name in try files.contentsOfDirectory(atPath: directory)
            where files.fileExists(atPath: "\(directory)/\(name)/lock") {
                if try Store.isInUse(directory: "\(directory)/\(name)") {
                    throw StoreError.locked(directory: directory)
                }
            }
            try files.removeItem(atPath: directory)
        }
        try files.createDirectory(atPath: directory, withIntermediateDirectories: true)
    }

    private static let pageEntries = 500
    /// How much there will be is not known. Files for as much are neither many nor large.
    private static let segmentsAimedAt = 64 * 1024 * 1024

    /// - Parameter revision: 0 for the newest.
    private func firstPage(at revision: Int64 = 0) async throws(EtcdError) -> EtcdPage {
        try await client.page(of: .prefix(objects.keys.prefix), at: revision, limit: Self.pageEntries)
    }

    /// Passes the entries of a page and of all that follow it.
    private func forEachEntry(
        from first: EtcdPage, at revision: Int64, _ body: (EtcdEntry, EtcdObjects.Translation) throws -> Void
    ) async throws -> HistorySample {
        var page = first
        var newest: EtcdEntry?
        while true {
            await learnKeys(of: page.entries)
            for entry in page.entries {
                if entry.modRevision > newest?.modRevision ?? 0 { newest = entry }
                if let translation = translation(of: entry) { try body(entry, translation) }
            }
            guard page.hasMore, let last = page.entries.last else {
                return HistorySample(newest: newest, orAbsent: objects.keys.markKey, at: revision)
            }
            let rest = EtcdRange.prefix(objects.keys.prefix).after(last.key)
            page = try await client.page(of: rest, at: revision, limit: Self.pageEntries)
            state.withLock { $0.lastProgress = .now }
        }
    }

    /// How a copy differs from etcd.
    private struct Comparison {
        /// What etcd has changed after the copy's revision, in order. Each key has its newest version only.
        var changes: [ReceivedChange]
        /// A key whose version in etcd is older than the copy's revision, and is not the copy's.
        var conflict: [UInt8]?
        var sample: HistorySample
    }

    /// - Parameter asked: 0 for etcd's newest revision.
    private func compare(_ copy: Store, at asked: Int64) async throws -> Comparison {
        var changes: [ReceivedChange] = []
        var conflict: [UInt8]?
        var there: Set<[UInt8]> = []
        let first = try await firstPage(at: asked)
        let revision = asked == 0 ? first.revision : asked
        let sample = try await forEachEntry(from: first, at: revision) { entry, translation in
            let key = translation.entry.key
            there.insert(key)
            let known = try copy.get(key)
            guard entry.modRevision > copy.revision.number else {
                if known?.modRevision.number != entry.modRevision || known?.value != CopiedValues.shown(translation) {
                    conflict = entry.key
                }
                return
            }
            // An object that was created again is deleted before.
            if let known, known.createRevision.number != entry.createRevision {
                if entry.createRevision <= copy.revision.next.number { conflict = entry.key }
                changes.append(ReceivedChange(deletionOf: key, at: Revision(max(entry.createRevision, 1) - 1)))
            }
            changes.append(change(entry, translation))
        }
        try copy.withRange(.all) { key, _, _ in
            let key = [UInt8](key)
            if !there.contains(key) { changes.append(ReceivedChange(deletionOf: key, at: Revision(revision))) }
        }
        changes.sort { $0.modRevision < $1.modRevision }
        return Comparison(changes: changes, conflict: conflict, sample: sample)
    }

    /// Brings the copy up to date by comparing it with everything that etcd has. Returns whether it is.
    func catchUp() async throws(EtcdError) -> Bool {
        let comparison: Comparison
        do { comparison = try await compare(copy, at: 0) } catch let error as EtcdError { throw error } catch {
            abandonCopy(because: "it cannot be read (\(error))")
            return false
        }
        let revision = Revision(comparison.sample.revision)
        guard comparison.conflict == nil, revision > copy.revision || comparison.changes.isEmpty,
            revision >= copy.revision
        else {
            abandonCopy(because: Self.otherHistory)
            return false
        }
        // In one part, since the copy has etcd's state only with the last change.
        guard await add(comparison.changes, after: copy.revision, through: revision, waits: true) else { return false }
        state.withLock { $0.sample = comparison.sample }
        // The revisions in between are incomplete.
        do throws(StoreError) { try await copy.compact(at: revision) } catch .compacted {} catch {
            abandonCopy(because: "its incomplete history cannot be compacted (\(error))")
            return false
        }
        settings.report("etcd had compacted history: the copy was compared with it at revision \(revision)")
        return true
    }
}
