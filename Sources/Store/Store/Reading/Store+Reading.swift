public import StoreCore
internal import Synchronization

/// The revisions and the version of a visited entry.
public struct EntryVersion: Sendable {
    public let createRevision: Revision
    public let modRevision: Revision
    /// How many times the key was put since it was created.
    public let version: Int64
}

/// What a visit of a range has to say besides the entries.
public struct RangeSummary: Sendable, Equatable {
    /// Entries visited.
    public let visited: Int
    /// Whether there are entries beyond the limit; ``Store/count(_:at:)`` returns their number.
    public let hasMore: Bool
    /// The revision at which it was read.
    public let revision: Revision
}

extension Store {
    /// Returns `key` as it was at `revision` (nil: as it is); nil if it was not there.
    ///
    /// - Throws: ``StoreError/compacted(requested:oldest:)``,
    ///   ``StoreError/future(requested:current:)``.
    public func get(_ key: [UInt8], at revision: Revision? = nil) throws(StoreError) -> StoredEntry? {
        let entry = try storedForm(of: key, at: revision)
        guard let encryption else { return entry }
        return entry?.decrypted(by: encryption)
    }

    /// Returns the revision of the newest version of `key`, without decrypting it; nil if it is not there.
    package func modRevision(of key: [UInt8]) throws(StoreError) -> Revision? {
        try storedForm(of: key, at: nil)?.modRevision
    }

    /// Returns the revision and size of a version without checking its value, for a caller that may already know it.
    package func uncheckedHead(
        of key: [UInt8], at revision: Revision? = nil
    ) throws(StoreError) -> (revision: Revision, storedBytes: Int)? {
        let (place, segments) = try self.place(of: key, at: revision)
        guard let place else { return nil }
        guard let change = segments[place.segment]?.withBytes({ Change(at: Int(place.offset), in: $0) }) else {
            // This read reports the damage.
            return try storedForm(of: key, at: revision).map { ($0.modRevision, $0.valueBytes) }
        }
        countRead(0, segments)
        return (change.modRevision, change.valueBytes)
    }

    private func place(of key: [UInt8], at revision: Revision?) throws(StoreError) -> (Place?, SegmentSet) {
        try shared.state.withLock { state throws(StoreError) in
            let revision = revision ?? state.durable
            try state.core.checkReadable(revision, current: state.durable)
            return (state.core.place(of: key, at: revision), state.segments)
        }
    }

    /// As ``get(_:at:)``, with the value as it is in the log.
    func storedForm(of key: [UInt8], at revision: Revision?) throws(StoreError) -> StoredEntry? {
        let (place, segments) = try self.place(of: key, at: revision)
        guard let place else { return nil }
        let entry = try reportingDamage { () throws(StoreError) in try StoredEntry(place, in: segments) }
        countRead(entry.valueBytes, segments)
        return entry
    }

    /// Returns the entries that `query` asks for.
    ///
    /// - Throws: As ``get(_:at:)``.
    public func range(_ query: RangeQuery) throws(StoreError) -> RangeResult {
        while true {
            let found = try find(query.range, at: query.revision, limit: query.collectedMax)
            let entries = query.sorted(
                try reportingDamage { () throws(StoreError) in
                    try found.segments.entries(found.matches.places)
                })
            var count = found.matches.places.count
            do throws(StoreError) {
                if found.matches.hasMore { count = try self.count(query.range, at: found.revision) }
            } catch .compacted where query.revision == nil {
                continue  // A compaction overtook a read of the newest: begin again, newer.
            }
            let result = RangeResult(entries: entries, count: count, revision: found.revision)
            return encryption.map { result.decrypted(by: $0) } ?? result
        }
    }

    /// Returns how many keys `range` had at `revision`.
    ///
    /// - Throws: As ``get(_:at:)``.
    /// - Complexity: A step for about a hundred neighboring keys that have not changed since, and
    ///   for each other key.
    public func count(_ range: KeyRange, at revision: Revision) throws(StoreError) -> Int {
        var count = StoreState.Count()
        var goesOn = true
        while goesOn {
            goesOn = try shared.state.withLock { state throws(StoreError) in
                try state.core.checkReadable(revision, current: state.durable)
                return state.core.count(range, at: revision, stepsMax: Self.stepsMax, into: &count)
            }
        }
        return count.keys
    }

    /// Keys that reads of ranges have looked at since the store was opened: what they cost.
    public var keysExamined: Int { examinedKeys.load(ordering: .relaxed) }

    /// Passes each entry of `range` to `visit`, in order, without copying its bytes. Other callers are not delayed:
    /// the index is searched first, in short steps, and the bytes are read from the log.
    ///
    /// - Parameter limit: How many entries at most; nil for all.
    /// - Parameter visit: Gets key, value and the numbers of each; what it throws ends the visit.
    /// - Throws: As ``get(_:at:)``; ``StoreError/damaged(file:_:)`` if an entry does not match the index; what `visit`
    ///   throws.
    /// - Complexity: 8 bytes of memory for each entry.
    @discardableResult
    public func withRange(
        _ range: KeyRange, at revision: Revision? = nil, limit: Int? = nil,
        _ visit: (RawSpan, RawSpan, EntryVersion) throws(StoreError) -> Void
    ) throws(StoreError) -> RangeSummary {
        try withPage(of: range, at: revision, limit: limit) { (key, value, version) throws(StoreError) in
            try visit(key, value, version)
            return true
        }
    }

    /// As ``withRange(_:at:limit:_:)``, but the entry for which `visit` returns false is the last one. So a caller can
    /// limit the bytes of a page, too.
    public func withPage(
        of range: KeyRange, at revision: Revision? = nil, limit: Int? = nil,
        _ visit: (RawSpan, RawSpan, EntryVersion) throws(StoreError) -> Bool
    ) throws(StoreError) -> RangeSummary {
        try read(find(range, at: revision, limit: limit ?? .max), previewing: { _ in nil }, visit)
    }

    /// Gets an entry before the log is read. Returns nil to have it visited, or else whether the page continues.
    /// `storedBytes` may include the key and a header.
    package typealias Preview = (_ key: RawSpan, _ modRevision: Revision, _ storedBytes: Int) -> Bool?

    /// As ``withPage(of:at:limit:_:)``, for a caller that may already know an entry.
    package func withPage(
        of range: KeyRange, at revision: Revision?, limit: Int?, previewing preview: Preview,
        _ visit: (RawSpan, RawSpan, EntryVersion) throws(StoreError) -> Bool
    ) throws(StoreError) -> RangeSummary {
        let found = try find(range, at: revision, limit: limit ?? .max, hasHeads: true)
        guard let heads = found.matches.heads else { preconditionFailure("the heads were asked for") }
        return try read(found, previewing: { heads.withHead(at: $0, preview) }, visit)
    }

    private func read(
        _ found: Found, previewing preview: (_ index: Int) -> Bool?,
        _ visit: (RawSpan, RawSpan, EntryVersion) throws(StoreError) -> Bool
    ) throws(StoreError) -> RangeSummary {
        let (visited, bytesRead) = try reportingDamage { () throws(StoreError) in
            let places = found.matches.places
            guard let encryption else { return try found.segments.visit(places, preview, visit) }
            return try found.segments.visit(places, preview) { (key, stored, version) throws(StoreError) in
                guard let value = encryption.decrypted(stored, of: key) else { return try visit(key, stored, version) }
                return try visit(key, value.raw, version)
            }
        }
        countRead(bytesRead, found.segments)
        return RangeSummary(
            visited: visited, hasMore: found.matches.hasMore || visited < found.matches.places.count,
            revision: found.revision)
    }

    /// Passes the newest values of a range as they are in the log, without decrypting them.
    package func forEachStoredValue(in range: KeyRange, _ visit: (RawSpan) -> Void) throws(StoreError) {
        let found = try find(range, at: nil, limit: .max)
        let (_, bytesRead) = try reportingDamage { () throws(StoreError) in
            try found.segments.visit(found.matches.places, { _ in nil }) { (_, stored, _) throws(StoreError) in
                visit(stored)
                return true
            }
        }
        countRead(bytesRead, found.segments)
    }

    /// Reports damage that a read finds.
    @inline(__always)
    func reportingDamage<Result>(_ read: () throws(StoreError) -> Result) throws(StoreError) -> Result {
        do throws(StoreError) { return try read() } catch {
            shared.reportDamage(error)
            throw error
        }
    }

    private struct Found {
        var matches: StoreState.Matches
        var revision: Revision
        var segments: SegmentSet
    }

    /// Looks up a range in steps, so that writers wait for one step at most.
    private func find(_ range: KeyRange, at asked: Revision?, limit: Int, hasHeads: Bool = false) throws(StoreError)
        -> Found
    {
        while true {
            var found: Found?
            var goesOn = true
            do throws(StoreError) {
                while goesOn {
                    goesOn = try shared.state.withLock { state throws(StoreError) in
                        let revision = found?.revision ?? asked ?? state.durable
                        try state.core.checkReadable(revision, current: state.durable)
                        var now =
                            found
                            ?? Found(
                                matches: StoreState.Matches(hasHeads: hasHeads), revision: revision,
                                segments: state.segments)
                        now.segments = state.segments.merging(now.segments)
                        found = nil
                        defer { found = now }
                        return state.core.collect(
                            range, at: revision, limit: limit, stepsMax: Self.stepsMax,
                            into: &now.matches)
                    }
                }
            } catch .compacted where asked == nil {
                continue  // A compaction overtook a read of the newest: begin again, newer.
            }
            guard let found else { continue }
            examinedKeys.wrappingAdd(found.matches.keysExamined, ordering: .relaxed)
            return found
        }
    }

    /// Keys looked at before others get at the index: some 30 microseconds.
    private static let stepsMax = 1024
    /// Bytes that reading may map before the pages are given back to the system's cache.
    private static let mappedBytesMax = 64 * 1024 * 1024

    private func countRead(_ bytes: Int, _ segments: SegmentSet) {
        let sum = readBytes.wrappingAdd(max(bytes, 4096), ordering: .relaxed).newValue
        guard sum > Self.mappedBytesMax else { return }
        readBytes.store(0, ordering: .relaxed)
        for segment in segments.segments { segment.trim() }
    }
}

extension Segment {
    /// Returns how many bytes the entry has, and what `visit` returns.
    fileprivate func visit(
        _ place: Place, in bytes: RawSpan,
        _ visit: (RawSpan, RawSpan, EntryVersion) throws(StoreError) -> Bool
    ) throws(StoreError) -> (bytes: Int, goesOn: Bool) {
        guard let change = Change(checkedAt: Int(place.offset), in: bytes) else {
            throw .damaged(file: path, LogDamage(offset: Int(place.offset), reason: .contents))
        }
        let valueEnd = change.valueOffset + change.valueBytes
        let goesOn = try visit(
            bytes.extracting(change.keyOffset..<change.valueOffset),
            bytes.extracting(change.valueOffset..<valueEnd),
            EntryVersion(
                createRevision: change.createRevision, modRevision: change.modRevision,
                version: change.version))
        return (change.stride, goesOn)
    }
}

extension SegmentSet {
    /// Visits entries in the order of their places, until `visit` returns false. Returns how many it visited, and how
    /// many bytes they have.
    fileprivate func visit(
        _ places: [Place], _ preview: (_ index: Int) -> Bool?,
        _ visit: (RawSpan, RawSpan, EntryVersion) throws(StoreError) -> Bool
    ) throws(StoreError) -> (count: Int, bytes: Int) {
        var (next, bytesRead, goesOn) = (0, 0, true)
        while goesOn, next < places.count {
            guard let segment = self[places[next].segment] else {
                throw .damaged(file: "segment \(places[next].segment)", LogDamage(offset: 0, reason: .missing))
            }
            // As long as entries lie in one segment, it is looked up once.
            try segment.withBytes { bytes throws(StoreError) in
                while goesOn, next < places.count, places[next].segment == segment.sequence {
                    if let continues = preview(next) {
                        next += 1
                        goesOn = continues
                        continue
                    }
                    let entry = try segment.visit(places[next], in: bytes, visit)
                    (next, bytesRead, goesOn) = (next + 1, bytesRead + entry.bytes, entry.goesOn)
                }
            }
        }
        return (next, bytesRead)
    }

    /// The segments of both, so that places collected at two moments are all readable.
    func merging(_ earlier: SegmentSet) -> SegmentSet {
        guard self !== earlier else { return self }
        var all = segments
        for segment in earlier.segments where self[segment.sequence] == nil { all.append(segment) }
        guard all.count > segments.count else { return self }
        return SegmentSet(all.sorted { $0.sequence < $1.sequence })
    }
}

extension RangeQuery {
    /// Puts entries into the order asked for, and cuts what is beyond the limit.
    func sorted(_ entries: [StoredEntry]) -> [StoredEntry] {
        var sorted = entries
        switch order {
        case .key: break
        case .version: sorted.sort { $0.version < $1.version }
        case .createRevision: sorted.sort { $0.createRevision < $1.createRevision }
        case .modRevision: sorted.sort { $0.modRevision < $1.modRevision }
        case .value: sorted.sort { $0.value.lexicographicallyPrecedes($1.value) }
        }
        if descending { sorted.reverse() }
        guard let limit, sorted.count > limit else { return sorted }
        return Array(sorted.prefix(limit))
    }
}
