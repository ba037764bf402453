import Saturating

/// The names of free volumes, arranged so that a claim finds its best volume without reading the others.
public struct VolumeIndex: Sendable {
    /// A set of volumes that a search can be limited to.
    public enum Tag: Hashable, Sendable {
        case all
        /// Volumes with this label.
        case label(String, String)
        /// Volumes that nodes with this label may reach.
        case nodeLabel(String, String)
        /// Volumes that need no particular label on their node.
        case anyNode
    }

    private struct Item: Comparable {
        let bytes: SaturatingInt
        let name: String

        static func < (one: Item, other: Item) -> Bool { (one.bytes, one.name) < (other.bytes, other.name) }
    }

    /// Volumes whose traits differ only in size, the smallest first.
    private struct Shelf {
        let shape: VolumeTraits
        var items: [Item] = []

        /// The position of the first item that is not less than `item`.
        func position(of item: Item) -> Int {
            var range: Range<Int> = items.indices
            while !range.isEmpty {
                let middle: Int = range.lowerBound + range.count / 2
                range = items[middle] < item ? middle + 1..<range.upperBound : range.lowerBound..<middle
            }
            return range.lowerBound
        }
    }

    private var entries: [String: (traits: VolumeTraits, tags: Set<Tag>)] = [:]
    private var shelves: [Tag: [Shelf]] = [:]

    public init() {}

    /// Adds or replaces a volume. Every volume also has the tag ``Tag/all``.
    public mutating func insert(_ name: String, _ traits: VolumeTraits, tags: [Tag]) {
        remove(name)
        let tags: Set<Tag> = Set(tags + [.all])
        entries[name] = (traits, tags)
        for tag in tags {
            change(tag, traits) { shelf in
                let item = Item(bytes: traits.bytes, name: name)
                shelf.items.insert(item, at: shelf.position(of: item))
            }
        }
    }

    /// Removes a volume, if it is there.
    public mutating func remove(_ name: String) {
        guard let (traits, tags) = entries.removeValue(forKey: name) else { return }
        for tag in tags {
            change(tag, traits) { $0.items.remove(at: $0.position(of: Item(bytes: traits.bytes, name: name))) }
        }
    }

    private mutating func change(_ tag: Tag, _ traits: VolumeTraits, _ body: (inout Shelf) -> Void) {
        var list: [Shelf] = shelves.removeValue(forKey: tag) ?? []
        var shape: VolumeTraits = traits
        shape.bytes = .max
        let place: Int = list.firstIndex { $0.shape == shape } ?? list.count
        if place == list.count { list.append(Shelf(shape: shape)) }
        body(&list[place])
        if list[place].items.isEmpty { list.remove(at: place) }
        if !list.isEmpty { shelves[tag] = list }
    }

    /// Returns the volume with the lowest rank, and then name, that satisfies `request` and is accepted.
    ///
    /// - Parameter hints: Each is a list of tags, one of which every accepted volume has. The rarest one is searched.
    public func best(for request: VolumeTraits, hints: [[Tag]], where isAccepted: (String) -> Bool) -> String? {
        let choices: [[Shelf]] = (hints.isEmpty ? [[.all]] : hints).map { $0.flatMap { shelves[$0] ?? [] } }
        func size(_ choice: [Shelf]) -> Int { choice.reduce(0) { $0 + $1.items.count } }
        var best: (accessModeCount: Int, item: Item)?
        for shelf in choices.min(by: { size($0) < size($1) }) ?? [] where shelf.shape.satisfies(request) {
            let largeEnough: ArraySlice<Item> = shelf.items[shelf.position(of: Item(bytes: request.bytes, name: ""))...]
            guard let item = largeEnough.first(where: { isAccepted($0.name) }) else { continue }
            let found: (Int, Item) = (shelf.shape.rank.accessModeCount, item)
            if best.map({ found < $0 }) ?? true { best = found }
        }
        return best?.item.name
    }
}
