/// The paths at which a write changes an object, or a message in it. The order of a list counts.
///
/// Each level is compared when it is asked for. A part that the new message shares with the old one
/// (``Message/shareUnchangedParts(with:)``) is compared in constant time.
public struct ChangedPaths: Sendable {
    private let old: Message?
    private let new: Message

    /// - Parameter old: Of the same type; nil for a create.
    public init(from old: Message?, to new: Message) {
        self.old = old
        self.new = new
    }

    /// The numbers of the fields that differ. A create changes all fields, also absent ones.
    public var fields: FieldNumbers { old.map(new.fields(differingFrom:)) ?? FieldNumbers(bits: .max) }

    /// Whether one field differs. Compares no other.
    public func contains(field number: Int) -> Bool { old?.hasSame(number, as: new) != true }

    /// Whether anything differs at or below a path of JSON names, such as `["spec", "template"]`.
    ///
    /// The path can lead through messages, maps and the content of a custom object. A list ends it.
    public func contains(_ path: [String]) -> Bool {
        guard let old else { return true }
        return Self.differ(.message(old), .message(new), at: path[...])
    }

    private static func differ(_ old: Value?, _ new: Value?, at path: ArraySlice<String>) -> Bool {
        guard let name = path.first else { return old != new }
        switch (old, new) {
        case (.message(let old)?, .message(let new)?):
            guard let member = new.type.path(to: name) else {
                precondition(new.type.isCustom, "\(new.type.name) has no field \(name)")
                return differ(old.content[name], new.content[name], at: path.dropFirst())
            }
            if path.count == 1, member.via.isEmpty { return !old.hasSame(member.field.number, as: new) }
            return differ(old.value(member), new.value(member), at: path.dropFirst())
        case (.map(let old)?, .map(let new)?): return differ(old[name], new[name], at: path.dropFirst())
        default: return old != new
        }
    }
}

extension Message {
    /// The numbers of the fields that are not the same in another message of the type.
    fileprivate func fields(differingFrom other: Message) -> FieldNumbers {
        if isEncoded, other.isEncoded, self == other { return FieldNumbers() }
        let mine = fieldNumbers.bits
        let others = other.fieldNumbers.bits
        var differing = FieldNumbers(bits: mine ^ others)
        for number in FieldNumbers(bits: mine & others) where !hasSame(number, as: other) { differing.insert(number) }
        return differing
    }
}
