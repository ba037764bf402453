/// Text as the key of a dictionary, which would normalize a `String`.
///
/// Names that validation limits to ASCII need neither this type nor ``TextSet``.
public struct TextKey: Hashable, Sendable {
    public let text: String

    public init(_ text: String) { self.text = text }

    public static func == (a: TextKey, b: TextKey) -> Bool { a.text == b.text }
}

extension Dictionary where Key == TextKey {
    @inlinable
    public subscript(text: String) -> Value? {
        get { self[TextKey(text)] }
        _modify { yield &self[TextKey(text)] }
    }
}

/// A set of texts that differ in their bytes.
public struct TextSet: Hashable, Sendable, ExpressibleByArrayLiteral {
    private var keys: Set<TextKey>

    public init(_ texts: [String] = []) { keys = Set(texts.lazy.map(TextKey.init)) }

    public init(arrayLiteral texts: String...) { self.init(texts) }

    public var isEmpty: Bool { keys.isEmpty }

    public func contains(_ text: String) -> Bool { keys.contains(TextKey(text)) }

    public func isSubset(of other: TextSet) -> Bool { keys.isSubset(of: other.keys) }

    @discardableResult
    public mutating func insert(_ text: String) -> (inserted: Bool, memberAfterInsert: String) {
        (keys.insert(TextKey(text)).inserted, text)
    }
}
