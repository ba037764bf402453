/// A field of the metadata, to compare two states of an object without decoding it.
public struct MetadataField: Sendable {
    private let number: Int

    public static let labels = MetadataField(number: ObjectMetaNumbers.labels)
    public static let ownerReferences = MetadataField(number: ObjectMetaNumbers.ownerReferences)

    /// Whether two objects have the same value here.
    public func isSame(in one: Message, _ other: Message) -> Bool {
        switch (one[ObjectMetaNumbers.metadata], other[ObjectMetaNumbers.metadata]) {
        case (.message(let a)?, .message(let b)?): a.hasSame(number, as: b)
        case (.message(let only)?, _), (_, .message(let only)?): !only.fieldNumbers.contains(number)
        default: true
        }
    }
}
