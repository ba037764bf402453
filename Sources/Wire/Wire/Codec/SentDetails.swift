/// What a body has said, and its decoded object does not show: an object has no empty lists or maps, and its times have
/// no fractions.
public struct SentDetails: Sendable {
    /// The lists and maps without elements that are not inside another list or map.
    var emptyPaths: [[String]] = []
    /// The names of the fields whose times had a fraction of a second.
    var fractionalFields: [String] = []
    /// The parsed body of a patch, which is searched only when it is asked.
    private var patch: ObjectPatch?

    public init() {}

    public init(_ patch: ObjectPatch) { self.patch = patch }

    public init(applied configuration: ValueMap) { patch = .merge(MergePatch(configuration)) }

    /// Whether the body has `[]` or `{}` for a list or a map.
    public func hasEmptyValue(at path: [String]) -> Bool {
        emptyPaths.contains(path)
            || parts.contains { part in
                guard path.starts(with: part.path) else { return false }
                let value: Value = path.dropFirst(part.path.count).reduce(part.value) { $0.asMap?[$1] ?? .null }
                return value == .list([]) || value == .map(ValueMap())
            }
    }

    /// Whether any time in a field of this name has a fraction of a second.
    public func hasFraction(in field: String) -> Bool {
        fractionalFields.contains(field) || parts.contains { $0.value.hasFraction(in: field, below: $0.path.last) }
    }

    /// The values that the patch sets, with their paths.
    private var parts: [(path: [String], value: Value)] {
        switch patch {
        case nil: []
        case .merge(let patch): [([], .map(patch.document))]
        case .strategic(let patch): [([], .map(patch.document))]
        case .json(let patch):
            patch.operations.compactMap { operation in
                switch operation {
                case .add(let pointer, let value), .replace(let pointer, let value):
                    (pointer.split(separator: "/").map(String.init), value)
                default: nil
                }
            }
        }
    }
}

extension Value {
    fileprivate func hasFraction(in field: String, below key: String?) -> Bool {
        switch self {
        case .string(let time): key == field && Timestamp.hasFraction(time)
        case .list(let list): list.contains { $0.hasFraction(in: field, below: nil) }
        case .map(let map): map.entries.contains { $0.value.hasFraction(in: field, below: $0.key) }
        default: false
        }
    }
}

extension Timestamp {
    /// False for an invalid time, which the decoder reports.
    static func hasFraction(_ text: String) -> Bool {
        text.utf8.contains(UInt8(ascii: ".")) && (try? Timestamp(parsing: text))?.nanoseconds ?? 0 > 0
    }
}
