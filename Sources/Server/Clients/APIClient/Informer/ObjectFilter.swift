public import Wire

/// A test that selects the objects that concern an index or a handler, such as pods with volume claims.
///
/// An informer runs it once for all its users, and again only when one of its inputs changes.
public struct ObjectFilter: Sendable {
    /// Identifies the filter among those of an informer.
    public let name: String
    public let passes: @Sendable (Message) -> Bool
    let inputs: ObjectFields

    /// - Parameter inputs: All fields that `passes` reads, except name and namespace.
    public init(_ name: String, reading inputs: ObjectFields, passes: @escaping @Sendable (Message) -> Bool) {
        self.name = name
        self.inputs = inputs
        self.passes = passes
    }
}

/// Some of the filters of one cache, by their position.
struct FilterSet: OptionSet, Sendable {
    let rawValue: UInt32

    /// Stands for the absence of a filter: every object passes it.
    static let unfiltered: FilterSet = FilterSet(rawValue: 1)
}

/// The filters of a cache, and the filters that each of its objects passes.
struct FilterResults: Sendable {
    private var filters: [ObjectFilter] = []
    private var bySlot: [FilterSet] = []

    subscript(slot: Int32) -> FilterSet {
        get { Int(slot) < bySlot.count ? bySlot[Int(slot)] : .unfiltered }
        set {
            guard !filters.isEmpty else { return }
            while bySlot.count <= slot { bySlot.append(.unfiltered) }
            bySlot[Int(slot)] = newValue
        }
    }

    /// Returns nil if the filter has not been added.
    func member(_ filter: ObjectFilter) -> FilterSet? { filters.firstIndex { $0.name == filter.name }.map(member(at:)) }

    /// The caller must update the results of the existing objects.
    mutating func add(_ filter: ObjectFilter) -> FilterSet {
        precondition(filters.count < UInt32.bitWidth - 1, "the filters of one resource fit into a FilterSet")
        filters.append(filter)
        return member(at: filters.count - 1)
    }

    private func member(at position: Int) -> FilterSet { FilterSet(rawValue: 2 << position) }

    /// Returns the filters that a new object passes.
    func passed(by object: Message) -> FilterSet {
        var passed: FilterSet = .unfiltered
        for position in filters.indices where filters[position].passes(object) { passed.insert(member(at: position)) }
        return passed
    }

    /// Returns the filters that the next version of the object in a slot passes.
    func passed(by object: Message, replacing slot: Int32, changed: ObjectFields) -> FilterSet {
        var result: FilterSet = self[slot]
        for position in filters.indices where !filters[position].inputs.isDisjoint(with: changed) {
            result.remove(member(at: position))
            if filters[position].passes(object) { result.insert(member(at: position)) }
        }
        assert(result == passed(by: object), "a filter reads a field that is not among its inputs")
        return result
    }
}
