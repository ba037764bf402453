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
        let first = try await page(at: nil, on: client.connect())
        var made = try ImportedStore(
            in: path, revision: Revision(first.page.revision), liveBytes: Self.segmentsAimedAt, disk: options.disk)
        let listing = try await forEachEntry(from: first, at: first.page.revision) { entry, translation in
            try made.add(change(entry, translation))
        }
        _ = try made.finish()
        let copy = try Store.open(directory: path, options: options)
        use(copy, listing)
        return copy
    }

    /// Returns nil if the copy cannot be used.
    private func provenCopy(at path: String, _ options: StoreOptions) async throws -> Store? {
        var reason = "it differs from etcd"
        do {
            let copy = try Store.open(directory: path, options: options)
            var isUsed = false
            defer { if !isUsed { copy.close() } }
            let (comparison, listing) = try await compare(copy, at: copy.revision.number, on: client.connect())
            if comparison.isEqual {
                isUsed = true
                use(copy, listing)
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
        send(.unusable("its files are damaged"))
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

    /// A page, and the connection on which it was requested.
    private typealias Page = (page: EtcdPage, connection: Int)

    /// All pages of a listing come over one connection, since the next one may lead to a restored etcd.
    ///
    /// - Parameter revision: Nil for the newest.
    private func page(
        after key: [UInt8]? = nil, at revision: Int64?, on connection: Int
    ) async throws(EtcdError) -> Page {
        let all = EtcdRange.prefix(objects.keys.prefix)
        let page = try await client.page(
            of: key.map(all.after) ?? all, at: revision ?? 0, limit: Self.pageEntries, onConnection: connection)
        return (page, connection)
    }

    /// Passes the entries of a page and of all that follow it.
    private func forEachEntry(
        from first: Page, at revision: Int64, _ body: (EtcdEntry, EtcdObjects.Translation) throws -> Void
    ) async throws -> EtcdListing {
        var (page, connection) = first
        var newest: EtcdEntry?
        while true {
            await learnKeys(of: page.entries)
            for entry in page.entries {
                if entry.modRevision > newest?.modRevision ?? 0 { newest = entry }
                if let translation = translation(of: entry) { try body(entry, translation) }
            }
            guard page.hasMore, let last = page.entries.last else {
                return EtcdListing(sample: HistorySample(newest: newest, at: revision), connection: connection)
            }
            (page, connection) = try await self.page(after: last.key, at: revision, on: connection)
        }
    }

    /// - Parameter asked: Nil for etcd's newest revision.
    func compare(_ copy: Store, at asked: Int64?, on connection: Int) async throws -> (CopyComparison, EtcdListing) {
        var comparison = CopyComparison(copyRevision: copy.revision)
        let first = try await page(at: asked, on: connection)
        let revision = asked ?? first.page.revision
        let listing = try await forEachEntry(from: first, at: revision) { entry, translation in
            let known = try copy.get(translation.entry.key).map {
                CopyComparison.Known(
                    createRevision: $0.createRevision, modRevision: $0.modRevision,
                    hasSameValue: $0.value == CopiedValues.shown(translation))
            }
            comparison.add(entry, key: translation.entry.key, known: known) { change(entry, translation) }
        }
        try copy.withRange(.all) { key, _, _ in comparison.add(keyOfCopy: [UInt8](key), at: revision) }
        return (comparison, listing)
    }
}
