import Store
import StoreCore
import Wire

/// The stored objects among which a list selects.
struct ListSource: Sendable {
    /// What an index has found. The list still checks each object.
    struct Candidates {
        /// Keys without the list's prefix, in order.
        var names: [[UInt8]]
        /// They may lack objects that were selected before this revision.
        let completeFrom: Revision
    }

    let storage: ObjectStorage
    /// The beginning of all keys and ranges of the list.
    let prefix: [UInt8]
    /// The rest of the only keys that can be selected, in order; nil if any can.
    var names: [[UInt8]]?

    /// As ``ObjectStorage/page(of:at:limit:_:)``. With ``names``, the rest of a range may turn out to be empty.
    ///
    /// - Parameter preview: Not called for the objects of a batch.
    func page(
        of range: KeyRange, at revision: Revision, limit: Int, previewing preview: Store.Preview,
        _ visit: ObjectStorage.Visitor
    ) throws(StoreError) -> Bool {
        guard case .store(let store) = storage else {
            return try storage.page(of: range, at: revision, limit: limit, visit)
        }
        try PendingWrites.check(reading: range)
        guard let names else {
            return try store.withPage(of: range, at: revision, limit: limit, previewing: preview) {
                (key, value, version) throws(StoreError) in try visit(key, value, version.modRevision)
            }.hasMore
        }
        var left: Int = limit
        var goesOn: Bool = true
        var key: [UInt8] = prefix
        for name in names[names.place(of: Array(range.start.dropFirst(prefix.count))).index...] {
            key.replaceSubrange(prefix.count..<key.count, with: name)
            guard range.contains(key) else { break }
            guard left > 0, goesOn else { return true }
            guard let head = try store.uncheckedHead(of: key, at: revision) else { continue }
            left -= 1
            if let continues = key.withRawSpan({ preview($0, head.revision, head.storedBytes) }) {
                goesOn = continues
                continue
            }
            guard let entry = try store.get(key, at: revision) else { continue }
            goesOn = try key.withRawSpan { (key) throws(StoreError) in
                try entry.withValue { (value) throws(StoreError) in try visit(key, value, entry.modRevision) }
            }
        }
        return false
    }
}

extension ListSource.Candidates {
    init(unsorted names: Set<[UInt8]>, completeFrom: Revision) {
        self.init(names: names.sorted { $0.lexicographicallyPrecedes($1) }, completeFrom: completeFrom)
    }
}

extension Registry {
    /// The most revisions between an index and a list for which it is used. Their changes are read from the log.
    private static let indexDistanceMax: Int = 5000

    /// Returns the source of a list at a revision. For the objects of one node or with a label, it has their keys.
    func source(of operation: Operation, _ selection: Selection, below prefix: [UInt8], at revision: Revision)
        -> ListSource
    {
        var source: ListSource = ListSource(storage: storage, prefix: prefix)
        guard case .store(let store) = storage, !selection.isEverything else { return source }
        let offered: Revision = hub.progress.offered
        guard !hub.mayHaveUnreadable(below: prefix) else { return source }
        do throws(StoreError) {
            guard var found = try candidates(of: operation, selection, below: prefix) else { return source }
            if offered < revision { hub.requestProgress() }
            // The index may lack what has changed between these revisions.
            let first: Revision = min(offered, revision)
            let last: Revision = max(found.completeFrom, revision)
            guard last.number - first.number <= Self.indexDistanceMax else { return source }
            if first < last {
                let changes = try store.events(
                    in: .prefix(prefix), after: first, through: last, limit: Self.indexDistanceMax)
                guard changes.through >= last else { return source }
                for change in changes.events {
                    found.names.insertInOrder(Array(change.entry.key.dropFirst(prefix.count)))
                }
            }
            source.names = found.names
        } catch { return source }  // A search of all objects reports what is wrong.
        return source
    }

    private func candidates(
        of operation: Operation, _ selection: Selection, below prefix: [UInt8]
    ) throws(StoreError) -> ListSource.Candidates? {
        if let node = selection.onlyNode, !node.isEmpty, let index = nodes.byNode(operation.type) {
            var names: Set<[UInt8]> = []
            for name in index.candidates(node) {
                let namespace: String? = operation.resource.isNamespaced ? name.namespace : nil
                let key: [UInt8] = layout.key(operation.type, operation.resource, namespace: namespace, name: name.name)
                if key.starts(with: prefix) { names.insert(Array(key.dropFirst(prefix.count))) }
            }
            return ListSource.Candidates(unsorted: names, completeFrom: hub.progress.begun)
        }
        guard selection.onlyName == nil else { return nil }
        let known: Readability = hub.readability
        return try hub.labels.candidates(for: selection.labels, below: prefix) { bytes, revision in
            known.problem(of: bytes, as: operation.type, revision) == nil
        }
    }
}
