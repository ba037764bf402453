// A list of a typed view is converted on each access. These functions access it once, where a loop would be quadratic.
extension Array {
    /// Changes each element in place.
    package mutating func updateEach(_ change: (inout Element) -> Void) {
        for index in indices { change(&self[index]) }
    }

    /// Changes each element that has a counterpart at its index.
    mutating func updateEach(with others: [Element], _ change: (inout Element, Element) -> Void) {
        for (index, other) in zip(indices, others) { change(&self[index], other) }
    }

    /// The first element for each key.
    func indexed<Key: Hashable>(by key: (Element) -> Key) -> [Key: Element] {
        Dictionary(map { (key($0), $0) }) { first, _ in first }
    }
}
