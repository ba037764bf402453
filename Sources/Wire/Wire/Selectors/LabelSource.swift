/// Labels in any representation.
public protocol LabelSource {
    associatedtype Text: Collection<UInt8>
    /// The value of a label in UTF-8, or nil if there is no such label.
    func value(ofLabel key: String) -> Text?
}

extension Dictionary: LabelSource where Key == String, Value == String {
    public func value(ofLabel key: String) -> String.UTF8View? { self[key]?.utf8 }
}

extension ValueMap: LabelSource {
    public func value(ofLabel key: String) -> String.UTF8View? {
        guard case .string(let text)? = self[key] else { return nil }
        return text.utf8
    }
}

extension Message: LabelSource {
    /// The labels of an object of any kind, or of an ObjectMeta.
    public func value(ofLabel key: String) -> String.UTF8View? {
        if case .message(let metadata)? = self["metadata"] {
            return metadata.value(ofLabel: key)
        }
        guard case .map(let labels)? = self["labels"] else { return nil }
        return labels.value(ofLabel: key)
    }
}
