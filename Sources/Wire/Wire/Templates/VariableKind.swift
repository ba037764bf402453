/// A set of values that the rules of a field treat alike. Only their equality with other values of the kind matters.
///
/// A value outside its field's set is not a variable, but a fixed part of a ``Skeleton``. All values are ASCII, and none
/// is empty.
public enum VariableKind: UInt8, Sendable, BitwiseCopyable, CaseIterable {
    /// A DNS label.
    case name
    /// A `generateName` that is used without being shortened.
    case prefix
    /// The random end of a name. No field has this kind.
    case suffix
    case uid
    /// A resourceVersion. No field has this kind.
    case version
    case labelValue
    /// An image with a digest, or with a tag other than `latest`.
    case image
    case text
    /// A text without a reference such as `$(NAME)`.
    case environmentValue
    /// The time of the write, as its protobuf message. No field has this kind.
    case time

    /// Whether no value needs an escape, so that it can be a part of another text or of JSON.
    var isPlain: Bool { rawValue < Self.text.rawValue }

    /// Whether a text is one of its values.
    public func accepts(_ text: String) -> Bool {
        text.withBytes { !$0.isEmpty && $0.allSatisfy { $0 < 0x7f } && accepts($0) }
    }

    /// - Parameter text: ASCII, and not empty.
    func accepts(_ text: TextBytes) -> Bool {
        switch self {
        case .name: text.count <= 63 && Syntax.isLabel(text)
        case .prefix:
            text.count <= 58 && text.first != UInt8(ascii: "-")
                && text.allSatisfy { Syntax.isLowerCaseOrDigit($0) || $0 == UInt8(ascii: "-") }
        case .uid: text.count <= 36 && Syntax.isLabel(text)
        case .version: text.count <= 18 && text.first != UInt8(ascii: "0") && text.allSatisfy(Syntax.isDigit)
        case .labelValue: text.count <= 63 && Syntax.isName(text)
        case .image: Self.isPinnedImage(text)
        case .text: true
        case .environmentValue: !text.contains(UInt8(ascii: "$"))
        case .suffix, .time: false
        }
    }

    private static func isPinnedImage(_ text: TextBytes) -> Bool {
        var tag: Int?
        var end: Int = text.endIndex
        for index in text.indices {
            switch text[index] {
            case UInt8(ascii: "@"): end = min(end, index)
            case UInt8(ascii: ":"): if index < end { tag = index + 1 }
            case UInt8(ascii: "/"): if index < end { tag = nil }
            case let byte: guard Syntax.isAlphanumeric(byte) || Syntax.isDashDotOrUnderscore(byte) else { return false }
            }
        }
        return tag.map { !text.cursor.equals($0..<end, "latest") } ?? (end < text.endIndex)
    }

    /// Returns a value that is unlikely to occur by chance, and the longest one if lengths are limited: what is valid
    /// with it is valid with all.
    ///
    /// - Parameters:
    ///   - index: Below 256. Different indices give different values.
    ///   - seed: Random bits.
    func marker(_ index: Int, seed: UInt64) -> String {
        let digits: String = "\(100_000_000 + seed % 900_000_000)\(100 + index)"
        func padded(_ count: Int) -> String { "e" + digits + String(repeating: "a", count: count - 13) }
        switch self {
        case .name, .labelValue: return padded(63)
        case .prefix: return padded(58)
        case .uid: return padded(36)
        case .version: return digits
        case .image: return padded(14) + ":1"
        case .text, .environmentValue, .suffix, .time: return padded(14)
        }
    }
}
