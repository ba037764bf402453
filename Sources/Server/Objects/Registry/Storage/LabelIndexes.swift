import Store
import StoreCore
import Synchronization
import Wire

/// Indexes of the labels by which clients list objects, each for one namespace or for a whole resource.
///
/// The first list by a label builds its index, so other labels take no memory. The least recently used indexes are dropped.
final class LabelIndexes: Sendable {
    /// So few objects are searched faster than an index is.
    static let objectsMin: Int = 32
    /// For each prefix. Every change reads these labels.
    private static let labelsMax: Int = 8
    /// For each selector.
    private static let requirementsMax: Int = 4
    private static let pageObjects: Int = 256

    private struct Slot {
        let id: Int
        let prefix: [UInt8]
        let label: String
        var lastUse: Int
        /// Nil while a list builds it.
        var index: LabelIndex?
        /// The changes since the build began.
        var pending: [LabelIndex.Change] = []

        var size: Int { LabelIndexes.objectsMin + (index?.count ?? 0) }
    }

    private struct State {
        /// By the fingerprint of their prefix.
        var slots: [UInt64: [Slot]] = [:]
        var size: Int = 0
        var useCount: Int = 0

        mutating func nextUse() -> Int {
            useCount += 1
            return useCount
        }

        func position(of label: String, below prefix: [UInt8]) -> Int? {
            slots[prefix.fingerprint]?.firstIndex { $0.label == label && $0.prefix.hasSameBytes(as: prefix) }
        }

        mutating func remove(_ id: Int, at place: UInt64) -> Slot? {
            guard let position = slots[place]?.firstIndex(where: { $0.id == id }),
                let slot = slots[place]?.remove(at: position)
            else { return nil }
            if slots[place]?.isEmpty == true { slots[place] = nil }
            size -= slot.size
            return slot
        }

        mutating func add(_ slot: Slot, at place: UInt64) {
            if let others = slots[place], others.count >= LabelIndexes.labelsMax { removeOldest(of: others) }
            slots[place, default: []].append(slot)
            size += slot.size
        }

        mutating func shrink(to sizeMax: Int) {
            guard size > sizeMax else { return }
            for slot in slots.values.joined().sorted(by: { $0.lastUse < $1.lastUse }) where size > sizeMax {
                _ = remove(slot.id, at: slot.prefix.fingerprint)
            }
        }

        private mutating func removeOldest(of others: [Slot]) {
            if let slot = others.min(by: { $0.lastUse < $1.lastUse }) {
                _ = remove(slot.id, at: slot.prefix.fingerprint)
            }
        }
    }

    private let store: Store
    private let layout: KeyLayout
    private let sizeMax: Int
    private let state: Mutex<State> = Mutex(State())

    /// - Parameter sizeMax: The names in all indexes together.
    init(_ store: Store, _ layout: KeyLayout, sizeMax: Int = 250_000) {
        self.store = store
        self.layout = layout
        self.sizeMax = sizeMax
    }

    var size: Int { state.withLock { $0.size } }

    /// Must get every change of an object, in order.
    func apply(_ changes: [WatchEvent]) {
        state.withLock { state in
            guard !state.slots.isEmpty else { return }
            for change in changes {
                let key: [UInt8] = change.entry.key
                let resource: Int = key.withRawSpan {
                    $0.offset(afterSlashFrom: $0.offset(afterSlashFrom: layout.prefix.count))
                }
                let namespace: Int = key.withRawSpan { $0.offset(afterSlashFrom: resource) }
                for end in [resource, namespace] where end < key.count {
                    guard let place = state.slots.index(forKey: key.fingerprint(of: 0..<end)) else { continue }
                    state.size += Self.apply(change, key, prefixCount: end, to: &state.slots.values[place])
                }
            }
            state.shrink(to: sizeMax)
        }
    }

    /// Returns by how much the slots have grown.
    private static func apply(_ event: WatchEvent, _ key: [UInt8], prefixCount: Int, to slots: inout [Slot]) -> Int {
        var growth: Int = 0
        for position in slots.indices {
            let label: String = slots[position].label
            let before: String? = event.previous?.withValue { ObjectHeader.label(label, in: $0) }
            let after: String? = event.isDelete ? nil : event.entry.withValue { ObjectHeader.label(label, in: $0) }
            guard before != after, key[..<prefixCount] == slots[position].prefix[...] else { continue }
            let change = LabelIndex.Change(
                name: Array(key[prefixCount...]), before: before, after: after, revision: event.revision)
            growth -= slots[position].size
            if slots[position].index == nil { slots[position].pending.append(change) }
            slots[position].index?.apply(change)
            growth += slots[position].size
        }
        return growth
    }

    /// Returns the objects below a prefix that a selector may match; nil if all have to be searched.
    ///
    /// - Parameter isReadable: No index is built of objects that fail this check.
    func candidates(
        for selector: LabelSelector, below prefix: [UInt8], isReadable: (RawSpan, Revision) -> Bool
    ) throws(StoreError) -> ListSource.Candidates? {
        var best: ListSource.Candidates?
        for requirement in selector.requirements.filter(\.isIndexed).prefix(Self.requirementsMax) {
            if !has(requirement.key, below: prefix) {
                guard try build(requirement.key, below: prefix, isReadable) else { break }
            }
            guard let found = candidates(for: requirement, below: prefix) else { continue }
            if found.names.count < best?.names.count ?? .max { best = found }
            if found.names.count < Self.objectsMin { break }
        }
        return best
    }

    private func has(_ label: String, below prefix: [UInt8]) -> Bool {
        state.withLock { $0.position(of: label, below: prefix) != nil }
    }

    private func candidates(for requirement: LabelSelector.Requirement, below prefix: [UInt8]) -> ListSource.Candidates?
    {
        let place: UInt64 = prefix.fingerprint
        let found: (lists: [[[UInt8]]], completeFrom: Revision)? = state.withLock { state in
            guard let position = state.position(of: requirement.key, below: prefix) else { return nil }
            let use: Int = state.nextUse()
            state.slots[place]?[position].lastUse = use
            guard let index = state.slots[place]?[position].index else { return nil }
            return index.names(with: requirement.values).map { ($0, index.completeFrom) }
        }
        return found.map { lists, completeFrom in
            lists.count == 1
                ? ListSource.Candidates(names: lists[0], completeFrom: completeFrom)
                : ListSource.Candidates(unsorted: Set(lists.joined()), completeFrom: completeFrom)
        }
    }

    /// Returns false if the objects are too few or too many, or cannot be read.
    private func build(_ label: String, below prefix: [UInt8], _ isReadable: (RawSpan, Revision) -> Bool)
        throws(StoreError) -> Bool
    {
        let count: Int = try store.count(.prefix(prefix), at: store.revision)
        guard count >= Self.objectsMin, count + Self.objectsMin <= sizeMax else { return false }
        // The slot collects changes before the objects are read, so none is missed.
        let id: Int? = state.withLock { state in
            guard state.position(of: label, below: prefix) == nil else { return nil }
            let id: Int = state.nextUse()
            state.add(Slot(id: id, prefix: prefix, label: label, lastUse: id), at: prefix.fingerprint)
            return id
        }
        guard let id else { return true }
        let result = Result { () throws(StoreError) in try read(label, below: prefix, isReadable) }
        state.withLock { state in
            guard var slot = state.remove(id, at: prefix.fingerprint), case .success(var index?) = result else {
                return
            }
            for change in slot.pending { index.apply(change) }
            slot.index = index
            slot.pending = []
            state.add(slot, at: prefix.fingerprint)
            state.shrink(to: sizeMax)
        }
        return try result.get() != nil
    }

    private func read(_ label: String, below prefix: [UInt8], _ isReadable: (RawSpan, Revision) -> Bool)
        throws(StoreError) -> LabelIndex?
    {
        let revision: Revision = store.revision
        var names: [String: [[UInt8]]] = [:]
        var rest: KeyRange = .prefix(prefix)
        var hasMore: Bool = true
        // In pages, because the store unmaps what was read only between them.
        while hasMore {
            var last: [UInt8] = []
            var isComplete: Bool = true
            hasMore = try store.withPage(of: rest, at: revision, limit: Self.pageObjects) { key, bytes, version in
                last = key.extracting(droppingFirst: prefix.count).array
                if let value = ObjectHeader.label(label, in: bytes) { names[value, default: []].append(last) }
                isComplete = isReadable(bytes, version.modRevision)
                return isComplete
            }.hasMore
            guard isComplete else { return nil }
            rest = KeyRange(from: prefix + last + [0], to: rest.end)
        }
        return LabelIndex(names, at: revision)
    }
}

extension LabelSelector.Requirement {
    fileprivate var isIndexed: Bool {
        switch `operator` {
        case .equals, .doubleEquals, .isIn, .exists: true
        case .notEquals, .isNotIn, .doesNotExist, .greaterThan, .lessThan: false
        }
    }
}
