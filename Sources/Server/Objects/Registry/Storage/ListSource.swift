import Store
import StoreCore
import Wire

/// The stored objects among which a list selects.
struct ListSource: Sendable {
    let storage: ObjectStorage
    /// The only keys that can be selected, in order; nil if any can.
    var keys: [[UInt8]]?

    /// As ``ObjectStorage/page(of:at:limit:_:)``. With ``keys``, the rest of a range may turn out to be empty.
    func page(
        of range: KeyRange, at revision: Revision, limit: Int, _ visit: ObjectStorage.Visitor
    ) throws(StoreError) -> Bool {
        guard let keys else { return try storage.page(of: range, at: revision, limit: limit, visit) }
        var left: Int = limit
        var goesOn: Bool = true
        for key in keys where range.contains(key) {
            guard left > 0, goesOn else { return true }
            try storage.page(of: .key(key), at: revision) { (key, value, revision) throws(StoreError) in
                left -= 1
                goesOn = try visit(key, value, revision)
                return true
            }
        }
        return false
    }
}

extension Registry {
    /// The most revisions between an index and a list for which it is used. Their changes are read from the log.
    private static let indexDistanceMax: Int = 5000

    /// Returns the source of a list at a revision. For the objects of one node, it has their keys.
    func source(of operation: Operation, _ selection: Selection, at revision: Revision) -> ListSource {
        var source: ListSource = ListSource(storage: storage)
        let range: KeyRange = hub.range(of: operation.type, namespace: operation.namespace)
        guard case .store(let store) = storage, let node = selection.onlyNode, !node.isEmpty,
            let index = nodes.byNode(operation.type), !hub.mayHaveUnreadable(below: range.start)
        else { return source }
        let first: Revision = min(hub.progress.offered, revision)
        let names: Set<NameIndex.Name> = index.candidates(node)
        let last: Revision = max(hub.progress.begun, revision)
        guard last.number - first.number <= Self.indexDistanceMax else { return source }
        var keys: Set<[UInt8]> = []
        for name in names {
            let namespace: String? = operation.resource.isNamespaced ? name.namespace : nil
            keys.insert(layout.key(operation.type, operation.resource, namespace: namespace, name: name.name))
        }
        if first < last {
            // The index shows some moment between both revisions.
            let changes: WatchBatch
            do throws(StoreError) {
                changes = try store.events(in: range, after: first, through: last, limit: Self.indexDistanceMax)
            } catch { return source }  // A search of all objects reports what is wrong.
            guard changes.through >= last else { return source }
            keys.formUnion(changes.events.map(\.entry.key))
        }
        source.keys = keys.sorted { $0.lexicographicallyPrecedes($1) }
        return source
    }
}
