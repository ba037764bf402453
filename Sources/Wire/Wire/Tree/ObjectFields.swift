/// A set of fields of an object's metadata, spec and status, to compare two states of the object without decoding it.
public struct ObjectFields: Sendable {
    private static let spec: Int = 2
    private static let status: Int = 3

    private var ofMetadata: FieldNumbers = FieldNumbers()
    private var ofSpec: FieldNumbers = FieldNumbers()
    private var ofStatus: FieldNumbers = FieldNumbers()

    public static let labels: ObjectFields = ObjectFields(metadata: ObjectMetaNumbers.labels)
    public static let ownerReferences: ObjectFields = ObjectFields(metadata: ObjectMetaNumbers.ownerReferences)

    public init() {}

    private init(metadata number: Int) { ofMetadata.insert(number) }

    /// - Parameter paths: Such as `spec.nodeName`. An unknown path is a programming error, and traps.
    public init(_ paths: String..., of type: MessageType) {
        for path in paths {
            let names: [String] = path.split(separator: ".").map(String.init)
            guard names.count == 2, let part = type.field(names[0]), let field = part.type?.field(names[1]) else {
                preconditionFailure("\(type.name) has no field \(path)")
            }
            switch part.number {
            case ObjectMetaNumbers.metadata: ofMetadata.insert(field.number)
            case Self.spec: ofSpec.insert(field.number)
            case Self.status: ofStatus.insert(field.number)
            default: preconditionFailure("\(path) is not in the metadata, spec or status of \(type.name)")
            }
        }
    }

    public func union(_ other: ObjectFields) -> ObjectFields {
        var both: ObjectFields = self
        both.ofMetadata = ofMetadata.union(other.ofMetadata)
        both.ofSpec = ofSpec.union(other.ofSpec)
        both.ofStatus = ofStatus.union(other.ofStatus)
        return both
    }

    public func isDisjoint(with other: ObjectFields) -> Bool {
        ofMetadata.isDisjoint(with: other.ofMetadata) && ofSpec.isDisjoint(with: other.ofSpec)
            && ofStatus.isDisjoint(with: other.ofStatus)
    }

    /// Returns the fields of this set whose values differ between two objects of a type.
    public func differing(in one: Message, _ other: Message) -> ObjectFields {
        func differing(_ numbers: FieldNumbers, in part: Int) -> FieldNumbers {
            guard numbers.count > 0 else { return numbers }
            switch (one[part], other[part]) {
            case (.message(let a)?, .message(let b)?): return a.fields(numbers, differingFrom: b)
            case (.message(let only)?, _), (_, .message(let only)?):
                return only.fields(numbers, differingFrom: Message(only.type))
            default: return FieldNumbers()
            }
        }
        var result: ObjectFields = ObjectFields()
        result.ofMetadata = differing(ofMetadata, in: ObjectMetaNumbers.metadata)
        result.ofSpec = differing(ofSpec, in: Self.spec)
        result.ofStatus = differing(ofStatus, in: Self.status)
        return result
    }

    /// Whether two objects of a type have the same values in all these fields.
    public func isSame(in one: Message, _ other: Message) -> Bool { isDisjoint(with: differing(in: one, other)) }
}

extension Message {
    /// Returns those of some fields that differ in another message of the type. Reads each message's bytes once.
    fileprivate func fields(_ numbers: FieldNumbers, differingFrom other: Message) -> FieldNumbers {
        guard case .encoded(let bytes, let part) = storage, case .encoded(let others, let otherPart) = other.storage
        else {
            return numbers.reduce(into: FieldNumbers()) { if !hasSame($1, as: other) { $0.insert($1) } }
        }
        return bytes.withCursor { one in
            others.withCursor { one.subrange(part.range).fields(numbers, differingFrom: $0.subrange(otherPart.range)) }
        }
    }
}
