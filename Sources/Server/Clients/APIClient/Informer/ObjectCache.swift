import APIErrors
public import Wire

/// The objects of a resource, from a list and the following watch, with indexes.
///
/// Objects are stored and returned as bytes, so that callers decode them outside of locks. Custom objects that changed
/// last are there in decoded form too. They have no managed fields. The size is not limited here: the cache holds all objects
/// of the resource.
struct ObjectCache: Sendable {
    private typealias Slot = Int32

    /// A state of an object, and the filters that it passes.
    private struct Version {
        let tree: Message
        let filters: FilterSet
    }

    /// The slots of the objects with each index value.
    private struct IndexEntries: Sendable {
        let index: ObjectIndex
        let filter: FilterSet
        var slots: [String: Set<Slot>] = [:]
        /// The values of both states in the latest change, if it had to compute them.
        var latest: [String]?

        private func values(_ version: Version) -> [String] {
            version.filters.contains(filter) ? index.values(version.tree) : []
        }

        mutating func insert(_ version: Version, _ slot: Slot) {
            let added: [String] = values(version)
            latest = added
            for value in added { slots[value, default: []].insert(slot) }
        }

        mutating func move(_ slot: Slot, from old: Version, to new: Version, changed: ObjectFields) {
            let passes: Bool = new.filters.contains(filter)
            if passes == old.filters.contains(filter), !passes || index.inputs?.isDisjoint(with: changed) == true {
                assert(Set(values(old)) == Set(values(new)), "\(index.name) lacks an input")
                latest = nil
                return
            }
            let (before, after) = (values(old), values(new))
            latest = after
            guard before != after else { return }
            // Most values stay, as when a binding adds a pod's zone to its labels.
            let head: Int = zip(before, after).prefix { $0 == $1 }.count
            let tail: Int = zip(before[head...].reversed(), after[head...].reversed()).prefix { $0 == $1 }.count
            if head + tail < before.count {
                let gone: [String] = Array(Set(before[head...].dropLast(tail)).subtracting(after))
                latest = gone + after
                remove(gone, slot)
            }
            for value in after[head...].dropLast(tail) { slots[value, default: []].insert(slot) }
        }

        mutating func remove(_ version: Version, _ slot: Slot) {
            latest = nil
            remove(values(version), slot)
        }

        private mutating func remove(_ values: [String], _ slot: Slot) {
            for value in values {
                slots[value]?.remove(slot)
                if slots[value]?.isEmpty == true { slots[value] = nil }
            }
        }
    }

    private var slots: [StoredObject?] = []
    private var free: [Slot] = []
    private var byKey: [ObjectKey: Slot] = [:]
    private var indexes: [IndexEntries] = []
    private var digests: [any DigestColumn] = []
    private var filters: FilterResults = FilterResults()
    /// The fields that filters, indexes and digests read. Each change is compared in them once.
    private var inputs: ObjectFields = ObjectFields()
    private var recent = RecentObjects()
    /// Known objects that the current list has not returned yet.
    private var unlisted: Set<ObjectKey> = []
    /// Newest revision in the cache.
    private(set) var revision = ResourceVersion(0)

    var count: Int { byKey.count }
    var keys: [ObjectKey] { Array(byKey.keys) }

    /// Adds `index`, and fills it with the existing objects.
    mutating func add(_ index: ObjectIndex) {
        guard !indexes.contains(where: { $0.index == index }) else { return }
        var entries = IndexEntries(index: index, filter: add(index.filter))
        for slot in byKey.values {
            guard let object = slots[Int(slot)] else { continue }
            entries.insert(Version(tree: object.knownTree, filters: filters[slot]), slot)
        }
        indexes.append(entries)
        inputs = inputs.union(index.inputs ?? ObjectFields())
    }

    /// Adds `filter`, and applies it to the existing objects. Returns its member of ``ObjectChange/filters``.
    mutating func add(_ filter: ObjectFilter?) -> FilterSet {
        guard let filter else { return .unfiltered }
        if let known = filters.member(filter) { return known }
        let member: FilterSet = filters.add(filter)
        for slot in byKey.values {
            if let object = slots[Int(slot)], filter.passes(object.knownTree) { filters[slot].insert(member) }
        }
        inputs = inputs.union(filter.inputs)
        return member
    }

    /// Adds digests of a type. An object gets one when it is first read.
    mutating func add<Digest: ObjectDigest>(_ digest: Digest.Type) {
        guard !digests.contains(where: { $0 is Digests<Digest> }) else { return }
        digests.append(Digests<Digest>())
        inputs = inputs.union(Digest.keptFields)
    }

    func contains(_ key: ObjectKey) -> Bool { byKey[key] != nil }

    func object(_ key: ObjectKey) -> StoredObject? { byKey[key].flatMap { slots[Int($0)] } }

    func objects() -> [StoredObject] { slots.compactMap { $0 } }

    func objects(passing filter: FilterSet) -> [StoredObject] {
        slots.indices.compactMap { filters[Slot($0)].contains(filter) ? slots[$0] : nil }
    }

    /// The number of objects with `value`.
    func count(_ index: ObjectIndex, _ value: String) -> Int {
        indexes.first { $0.index == index }?.slots[value]?.count ?? 0
    }

    /// The objects with `value`, in no particular order.
    func objects(_ index: ObjectIndex, _ value: String) -> [StoredObject] {
        slots(index, value).compactMap { slots[Int($0)] }
    }

    /// The digests of the objects with `value`, in no particular order.
    mutating func digests<Digest: ObjectDigest>(_ type: Digest.Type, _ index: ObjectIndex, _ value: String) -> [Digest]
    {
        let wanted: Set<Slot> = slots(index, value)
        var absent: [Slot] = []
        var found: [Digest] = column(type).all(in: wanted, absent: &absent)
        for slot in absent { if let digest = makeDigest(type, slot) { found.append(digest) } }
        return found
    }

    mutating func digest<Digest: ObjectDigest>(_ type: Digest.Type, _ key: ObjectKey) -> Digest? {
        guard let slot = byKey[key] else { return nil }
        if let known = column(type)[slot] { return known }
        return makeDigest(type, slot)
    }

    private mutating func makeDigest<Digest: ObjectDigest>(_ type: Digest.Type, _ slot: Slot) -> Digest? {
        if let object = slots[Int(slot)], let place = digests.firstIndex(where: { $0 is Digests<Digest> }) {
            digests[place].insert(slot, object.knownTree, object)
        }
        return column(type)[slot]
    }

    private func slots(_ index: ObjectIndex, _ value: String) -> Set<Slot> { entries(of: index).slots[value] ?? [] }

    private func entries(of index: ObjectIndex) -> IndexEntries { indexes[position(of: index)] }

    func position(of index: ObjectIndex) -> Int {
        guard let position = indexes.firstIndex(where: { $0.index == index }) else {
            preconditionFailure("no index \(index.name) here")
        }
        return position
    }

    /// The values of the old and of the new state. Some may be there twice.
    ///
    /// - Parameter change: The latest one.
    func values(of change: ObjectChange, inIndexAt position: Int) -> [String] {
        guard change.filters.contains(indexes[position].filter) else { return [] }
        if let known = indexes[position].latest { return known }
        let index: ObjectIndex = indexes[position].index
        guard let changed = change.changed, let old = change.old, index.inputs?.isDisjoint(with: changed) != true else {
            return index.values(change.object)
        }
        return index.values(old) + index.values(change.object)
    }

    private func column<Digest: ObjectDigest>(_ type: Digest.Type) -> Digests<Digest> {
        for case let column as Digests<Digest> in digests { return column }
        preconditionFailure("no digests of type \(type) here")
    }

    /// Adds or updates an object. Returns the change, if there is one.
    ///
    /// - Throws: An ``APIError`` if the bytes are not a valid object.
    mutating func put(_ object: StoredObject) throws(APIError) -> ObjectChange? {
        let change = try upsert(object)
        revision = max(revision, object.resourceVersion)
        return change
    }

    /// Removes the object whose final state is `last`. Returns the change, if there is one.
    mutating func remove(_ last: StoredObject) throws(APIError) -> ObjectChange? {
        let tree = try last.tree()
        revision = max(revision, last.resourceVersion)
        return remove(ObjectKey(of: tree)).map {
            ObjectChange(old: tree, new: nil, filters: $0.filters.union(filters.passed(by: tree)))
        }
    }

    /// Records that the watch has sent all changes up to `bookmark`.
    mutating func advance(to bookmark: ResourceVersion) { revision = max(revision, bookmark) }
}

// MARK: Lists

extension ObjectCache {
    /// Starts a list. Its objects are added with ``put(listed:)``.
    mutating func beginList() { unlisted = Set(byKey.keys) }

    /// Adds or updates an object of a list. ``revision`` becomes that of the list only when the list is complete.
    mutating func put(listed object: StoredObject) throws(APIError) -> ObjectChange? {
        try upsert(object)
    }

    /// Removes one object that the completed list did not return, and returns the change; nil if there is none left.
    mutating func removeUnlisted() -> ObjectChange? {
        while let key = unlisted.popFirst() {
            if let old = remove(key) { return ObjectChange(old: old.tree, new: nil, filters: old.filters) }
        }
        return nil
    }
}

// MARK: Slots

extension ObjectCache {
    private mutating func upsert(_ object: StoredObject) throws(APIError) -> ObjectChange? {
        let (object, tree, byteCount) = try object.decoded()
        let key = ObjectKey(of: tree)
        if !unlisted.isEmpty { unlisted.remove(key) }
        guard let slot = byKey[key], let stored = slots[Int(slot)] else {
            let slot = free.popLast() ?? Slot(slots.count)
            if Int(slot) == slots.count { slots.append(nil) }
            byKey[key] = slot
            let new = Version(tree: tree, filters: filters.passed(by: tree))
            for place in indexes.indices { indexes[place].insert(new, slot) }
            set(slot, object, new.filters, byteCount)
            return ObjectChange(old: nil, new: tree, filters: new.filters)
        }
        guard stored.resourceVersion < object.resourceVersion else { return nil }
        let old = Version(tree: stored.knownTree, filters: filters[slot])
        let changed: ObjectFields = inputs.differing(in: old.tree, tree)
        let new = Version(tree: tree, filters: filters.passed(by: tree, replacing: slot, changed: changed))
        for place in indexes.indices { indexes[place].move(slot, from: old, to: new, changed: changed) }
        for place in digests.indices { digests[place].update(slot, tree, object, changed: changed) }
        set(slot, object, new.filters, byteCount)
        var change = ObjectChange(old: old.tree, new: tree, filters: old.filters.union(new.filters))
        change.changed = changed
        return change
    }

    private mutating func set(_ slot: Slot, _ object: StoredObject, _ passed: FilterSet, _ byteCount: Int) {
        slots[Int(slot)] = object
        filters[slot] = passed
        guard byteCount > 0 else { return }
        for outdated in recent.record(slot, bytes: byteCount) {
            slots[Int(outdated)] = slots[Int(outdated)]?.packed
        }
    }

    private mutating func remove(_ key: ObjectKey) -> Version? {
        guard let slot = byKey.removeValue(forKey: key), let stored = slots[Int(slot)] else {
            return nil
        }
        let old = Version(tree: stored.knownTree, filters: filters[slot])
        for place in indexes.indices { indexes[place].remove(old, slot) }
        for place in digests.indices { digests[place].remove(slot) }
        slots[Int(slot)] = nil
        free.append(slot)
        return old
    }
}

extension StoredObject {
    /// The decoded object, which an informer has decoded successfully before.
    public var knownTree: Message {
        do { return try tree() } catch {
            preconditionFailure("bytes that were an object are none: \(error)")
        }
    }
}
