import Etcd
import FoundationEssentials
public import Store
import StoreCore

// How the copy begins, and how it goes on if etcd has given up the history in between.

extension EtcdFollower {
    /// Opens the copy of an earlier start, or makes one of everything that etcd has.
    ///
    /// - Parameters:
    ///   - directory: Has the copies. There is one for each etcd, by the number of its cluster.
    ///   - options: `upstream` is set.
    /// - Throws: ``EtcdError``; ``StoreError`` and ``LogProblem`` of the copy's disk.
    public func open(in directory: String, options: StoreOptions) async throws -> Store {
        var options = options
        options.upstream = self
        let first = try await client.page(of: .prefix(objects.keys.prefix), limit: Self.pageEntries)
        let name =
            String(first.cluster, radix: 16)
            + String(decoding: objects.keys.prefix, as: UTF8.self)
            .replacing("/", with: "-")
        let path = "\(directory)/\(name)"
        if FileManager.default.fileExists(atPath: path) {
            do {
                let copy = try Store.open(directory: path, options: options)
                if copy.revision.number <= first.revision {
                    use(copy)
                    try learnKinds()
                    return copy
                }
                copy.close()
            } catch let error as StoreError {
                if case .locked = error { throw error }
                settings.report("the copy of etcd is made anew: \(error)")
            }
        }
        // Another etcd's copy is of no use any more.
        if FileManager.default.fileExists(atPath: directory) { try FileManager.default.removeItem(atPath: directory) }
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        var made = try ImportedStore(
            in: path, revision: Revision(first.revision), liveBytes: Self.segmentsAimedAt, disk: options.disk)
        try await forEachPage(after: first) { page in
            for entry in page.entries {
                for change in received(entry, isDeletion: false) where change.value != nil { try made.add(change) }
            }
        }
        _ = try made.finish()
        let copy = try Store.open(directory: path, options: options)
        use(copy)
        return copy
    }

    private static let pageEntries = 500
    /// How much there will be is not known. Files for as much are neither many nor large.
    private static let segmentsAimedAt = 64 * 1024 * 1024

    /// Passes a page and all that follow it, at its revision.
    private func forEachPage(after first: EtcdPage, _ body: (EtcdPage) throws -> Void) async throws {
        var page = first
        await objects.learnKeys(of: page.entries.lazy.map { .init(key: $0.key, value: $0.value) })
        try body(page)
        while page.hasMore, let last = page.entries.last {
            let rest = EtcdRange.prefix(objects.keys.prefix).after(last.key)
            page = try await client.page(of: rest, at: first.revision, limit: Self.pageEntries)
            await objects.learnKeys(of: page.entries.lazy.map { .init(key: $0.key, value: $0.value) })
            try body(page)
        }
    }

    /// The kinds of custom objects are known from their definitions.
    private func learnKinds() throws {
        let definitions = Array("/registry/\(settings.cluster)/apiextensions.k8s.io/customresourcedefinitions/".utf8)
        try copy.withRange(.prefix(definitions)) { key, value, _ in
            // One that cannot be read has no objects that can be written.
            do { _ = try objects.entry(.init(key: [UInt8](key), value: [UInt8](value))) } catch {}
        }
    }

    /// Brings the copy up to date by comparing it with everything that etcd has.
    ///
    /// Each key gets its newest version only. An object that was made anew is deleted before.
    func catchUp() async throws(EtcdError) {
        var changes: [ReceivedChange] = []
        var there: Set<[UInt8]> = []
        let revision: Revision
        do {
            let first = try await client.page(of: .prefix(objects.keys.prefix), limit: Self.pageEntries)
            revision = Revision(first.revision)
            try await forEachPage(after: first) { page in
                for entry in page.entries {
                    for change in received(entry, isDeletion: false) where change.value != nil {
                        there.insert(change.key)
                        let known = try copy.get(change.key)
                        guard known?.modRevision != change.modRevision else { continue }
                        if let known, known.createRevision != change.createRevision {
                            let deletion = Revision(change.createRevision.number - 1)
                            changes.append(ReceivedChange(deletionOf: change.key, at: deletion))
                        }
                        changes.append(change)
                    }
                }
            }
            try copy.withRange(.all) { key, _, _ in
                let key = [UInt8](key)
                if !there.contains(key) { changes.append(ReceivedChange(deletionOf: key, at: revision)) }
            }
        } catch let error as EtcdError { throw error } catch { throw .other("\(error)") }
        changes.sort { $0.modRevision < $1.modRevision }
        guard await add(changes, through: revision) else { throw .other("the copy does not accept the changes") }
        settings.report("etcd had given up history: the copy was compared with it at revision \(revision)")
    }
}
