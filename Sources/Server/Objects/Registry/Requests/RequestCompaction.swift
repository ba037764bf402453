package import Store
package import StoreCore

/// Limits what the store records about creates, once their history is compacted. It moves the marks of each run into
/// its ``RunRecord``, and removes the oldest records and marks of the users who have the most. A request ID or a
/// resumable run then remains as a ``ForgottenID``.
///
/// Several servers may do that at the same time.
package struct RequestCompaction: Sendable {
    package var countsMax: [RequestSeries.Kind: Int] = [.ids: 100_000, .run: 100_000, .temporaryRun: 10_000]

    private let store: Store
    /// What was written up to this revision has been handled.
    private var handled: Revision = .none

    private typealias Entry = (key: [UInt8], revision: Revision)

    package init(of store: Store) { self.store = store }

    /// Does nothing unless the store was compacted since the last success.
    package mutating func catchUp() async throws(StoreError) {
        let horizon: Revision = store.compactedRevision
        guard horizon > handled else { return }
        // A create depends on the revision of its run's record. So the records are written first, and only once.
        try await recordMarks(upTo: horizon)
        try await remove(below: RequestSeries.runMarks) { $0.revision <= horizon }
        for (kind, countMax) in countsMax { try await limit(kind, to: countMax, upTo: horizon) }
        handled = horizon
    }

    private func recordMarks(upTo horizon: Revision) async throws(StoreError) {
        var run: [UInt8] = []
        var indexes: [UInt64] = []
        var pages = Pages(below: RequestSeries.runMarks, of: store)
        while let page = try pages.next() {
            for (key, revision) in page where revision <= horizon {
                let rest: ArraySlice<UInt8> = key.dropFirst(RequestSeries.runMarks.count)
                let digits = String(decoding: rest.suffix(RequestMark.indexDigitCount), as: UTF8.self)
                guard let index = UInt64(digits, radix: 16) else { continue }
                if !run.elementsEqual(rest.dropLast(RequestMark.indexDigitCount)) {
                    try await record(exchange(&indexes, with: []), of: run)
                    run = Array(rest.dropLast(RequestMark.indexDigitCount))
                }
                indexes.append(index)
            }
        }
        try await record(indexes, of: run)
    }

    private func record(_ indexes: [UInt64], of run: [UInt8]) async throws(StoreError) {
        guard !indexes.isEmpty else { return }
        let key: [UInt8] = RequestSeries.root + run
        let found: StoredEntry? = try store.get(key)
        var record = RunRecord(found?.value ?? [])
        record.add(indexes)
        guard record.bytes != found?.value else { return }
        _ = try await store.put(key, record.bytes, expecting: found?.modRevision ?? Revision.none)
    }

    private func limit(_ kind: RequestSeries.Kind, to countMax: Int, upTo horizon: Revision) async throws(StoreError) {
        let prefix: [UInt8] = kind.prefix
        guard try store.count(.prefix(prefix), at: store.revision) > countMax else { return }
        func user(_ entry: Entry) -> [UInt8] { Array(entry.key.prefix(prefix.count + RequestSeries.userDigitCount)) }
        var revisions: [[UInt8]: [Revision]] = [:]
        var pages = Pages(below: prefix, of: store)
        while let page = try pages.next() {
            for entry in page { revisions[user(entry), default: []].append(entry.revision) }
        }
        let share: Int = Self.share(of: countMax, among: revisions.values.map(\.count))
        let newestRemoved: [[UInt8]: Revision] = revisions.compactMapValues { $0.sorted().dropLast(share).last }
        try await remove(below: prefix, forgetting: kind) {
            $0.revision <= min(horizon, newestRemoved[user($0)] ?? Revision.none)
        }
    }

    private func listAsForgotten(_ ids: [ForgottenID]) async throws(StoreError) {
        for (key, added) in Dictionary(grouping: ids, by: \.listKey) {
            let found: StoredEntry? = try store.get(key)
            var list: [UInt8] = found?.value ?? []
            for id in added { id.add(to: &list) }
            _ = try await store.put(key, list, expecting: found?.modRevision ?? Revision.none)
        }
    }

    /// Returns the most that each may keep, so that all together keep at most `total`.
    static func share(of total: Int, among counts: [Int]) -> Int {
        var left: Int = total
        for (place, count) in counts.sorted().enumerated() {
            let equal: Int = left / (counts.count - place)
            if count > equal { return equal }
            left -= count
        }
        return total
    }

    /// - Throws: ``StoreError/conflict(current:)`` if one of the entries has changed meanwhile.
    private func remove(below prefix: [UInt8], forgetting kind: RequestSeries.Kind? = nil, where isOld: (Entry) -> Bool)
        async throws(StoreError)
    {
        var pages = Pages(below: prefix, of: store)
        while let page = try pages.next() {
            let old: [Entry] = page.filter(isOld)
            guard !old.isEmpty else { continue }
            if let kind { try await listAsForgotten(old.compactMap { ForgottenID($0.key, of: kind) }) }
            let removal = Transaction(
                if: old.map { Compare($0.key, .equal, .modRevision($0.revision)) },
                then: old.map { .delete(.key($0.key)) })
            guard try await store.propose(removal).succeeded else { throw .conflict(current: store.revision) }
        }
    }

    /// Each page fits into a transaction.
    private struct Pages {
        private let store: Store
        private var rest: KeyRange

        init(below prefix: [UInt8], of store: Store) {
            self.store = store
            rest = .prefix(prefix)
        }

        mutating func next() throws(StoreError) -> [Entry]? {
            var page: [Entry] = []
            try store.withRange(rest, limit: store.isCopy ? 100 : 1_000) { key, _, version in
                page.append(([UInt8](key), version.modRevision))
            }
            guard let last = page.last else { return nil }
            rest = KeyRange(from: last.key + [0], to: rest.end)
            return page
        }
    }
}
