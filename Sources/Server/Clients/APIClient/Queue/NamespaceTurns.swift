import DequeModule

/// A queue in which namespaces take turns. The elements of one namespace keep their order. Each operation is O(1).
struct NamespaceTurns<Element: Sendable>: Sendable {
    /// The first element of each namespace.
    private var heads: Deque<(namespace: String, element: Element)> = []
    /// The further elements of each namespace in `heads`.
    private var tails: [String: Deque<Element>] = [:]
    private(set) var count: Int = 0

    mutating func append(_ element: Element, in namespace: String) {
        count += 1
        if let index = tails.index(forKey: namespace) {
            tails.values[index].append(element)
        } else {
            tails[namespace] = Deque()
            heads.append((namespace, element))
        }
    }

    mutating func popFirst() -> Element? {
        guard let (namespace, element) = heads.popFirst() else { return nil }
        count -= 1
        if let next = tails[namespace]?.popFirst() { heads.append((namespace, next)) } else { tails[namespace] = nil }
        return element
    }
}
