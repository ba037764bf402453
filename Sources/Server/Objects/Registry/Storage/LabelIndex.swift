import StoreCore
import Wire

/// The objects below one key prefix by their values of one label. Has no lock, and does not read the store.
struct LabelIndex: Sendable {
    /// A change of the label's value, which is nil for an object without the label, and for none.
    struct Change: Sendable {
        /// The key without the prefix.
        let name: [UInt8]
        let before: String?
        let after: String?
        let revision: Revision
    }

    /// The most names of several values that are sorted for one list.
    private static let mergedMax: Int = 4096

    /// The revision at which the existing objects were read.
    private let start: Revision
    /// The index may lack objects that had a value before this revision.
    private(set) var completeFrom: Revision
    private(set) var count: Int
    /// By value, in order.
    private var names: [String: [[UInt8]]]

    /// - Parameter names: By value, in order.
    init(_ names: [String: [[UInt8]]], at revision: Revision) {
        self.names = names
        start = revision
        completeFrom = revision
        count = names.values.reduce(0) { $0 + $1.count }
    }

    /// Changes must come in order. Those that the index began with are ignored.
    mutating func apply(_ change: Change) {
        guard change.revision > start else { return }
        if let before = change.before, let place = names[before]?.place(of: change.name), place.isTaken {
            names[before]?.remove(at: place.index)
            if names[before]?.isEmpty == true { names[before] = nil }
            count -= 1
            completeFrom = change.revision
        }
        if let after = change.after, names[after, default: []].insertInOrder(change.name) { count += 1 }
    }

    /// Returns the names with each of the values; nil if they are too many to merge.
    ///
    /// - Parameter values: Empty for all.
    func names(with values: [String]) -> [[[UInt8]]]? {
        guard !values.isEmpty else { return count <= Self.mergedMax ? Array(names.values) : nil }
        let lists: [[[UInt8]]] = values.compactMap { names[$0] }
        return lists.count == 1 || lists.reduce(0) { $0 + $1.count } <= Self.mergedMax ? lists : nil
    }
}

extension [[UInt8]] {
    /// Returns where a name is or belongs in a sorted array.
    func place(of name: [UInt8]) -> (index: Int, isTaken: Bool) {
        var low: Int = 0
        var high: Int = count
        while low < high {
            let middle: Int = (low + high) / 2
            if self[middle].lexicographicallyPrecedes(name) { low = middle + 1 } else { high = middle }
        }
        return (low, low < count && self[low] == name)
    }

    /// Adds a name to a sorted array. Returns false if it has the name already.
    @discardableResult
    mutating func insertInOrder(_ name: [UInt8]) -> Bool {
        let (index, isTaken) = place(of: name)
        if !isTaken { insert(name, at: index) }
        return !isTaken
    }
}
