/// Labels in any representation.
public protocol LabelSource {
    associatedtype Text: Collection<UInt8>
    /// The value of a label in UTF-8, or nil if there is no such label.
    func value(ofLabel key: String) -> Text?
    func allLabelsSatisfy(_ predicate: (_ key: String, _ value: String) -> Bool) -> Bool
}

extension Dictionary: LabelSource where Key == String, Value == String {
    public func value(ofLabel key: String) -> String.UTF8View? { self[key]?.utf8 }

    public func allLabelsSatisfy(_ predicate: (String, String) -> Bool) -> Bool {
        allSatisfy { predicate($0.key, $0.value) }
    }
}

extension ValueMap: LabelSource {
    public func value(ofLabel key: String) -> String.UTF8View? {
        guard case .string(let text)? = self[key] else { return nil }
        return text.utf8
    }

    public func allLabelsSatisfy(_ predicate: (String, String) -> Bool) -> Bool {
        entries.allSatisfy { if case .string(let text) = $0.value { predicate($0.key, text) } else { true } }
    }
}

extension Message: LabelSource {
    public func value(ofLabel key: String) -> String.UTF8View? { labelMap.value(ofLabel: key) }

    public func allLabelsSatisfy(_ predicate: (String, String) -> Bool) -> Bool { labelMap.allLabelsSatisfy(predicate) }

    /// The labels of an object of any kind, or of an ObjectMeta.
    var labelMap: ValueMap {
        if case .message(let metadata)? = self["metadata"] { return metadata.labelMap }
        guard case .map(let labels)? = self["labels"] else { return ValueMap() }
        return labels
    }
}
