/// A set of values that the rules of a field treat alike. Only their equality with other values of the kind matters.
///
/// A value outside its field's set is not a variable, but a fixed part of a ``Skeleton``. All values are ASCII, and none
/// is empty.
public enum VariableKind: UInt8, Sendable, BitwiseCopyable, CaseIterable {
    /// A DNS label.
    case name
    case subdomain
    /// A `generateName` that is used without being shortened.
    case prefix
    /// The random end of a name. No field has this kind.
    case suffix
    case uid
    /// A resourceVersion.
    case version
    case labelValue
    /// An image with a digest, or with a tag other than `latest`.
    case image
    /// An IPv4 address without leading zeros.
    case address
    /// The name of the volume with a pod's token.
    case tokenVolume
    case text
    /// A text of at most 128 bytes.
    case shortText
    /// A text of at most 1,024 bytes.
    case note
    /// A text without a reference such as `$(NAME)`.
    case environmentValue
    case time
    case microTime
    /// The time of an entry of the managed fields. Their order matters too.
    case entryTime

    private static let tokenVolumeStart: StaticString = "kube-api-access-"

    /// The value of a time is its protobuf message.
    var isTime: Bool { self == .time || self == .microTime || self == .entryTime }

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
        case .subdomain: text.count <= 253 && Syntax.isSubdomain(text)
        case .prefix:
            text.count <= 58 && text.first != UInt8(ascii: "-")
                && text.allSatisfy { Syntax.isLowerCaseOrDigit($0) || $0 == UInt8(ascii: "-") }
        case .uid: text.count <= 36 && Syntax.isLabel(text)
        case .version: text.count <= 18 && text.first != UInt8(ascii: "0") && text.allSatisfy(Syntax.isDigit)
        case .labelValue: text.count <= 63 && Syntax.isName(text)
        case .image: Self.isPinnedImage(text)
        case .address: Self.isIPv4(text)
        case .tokenVolume:
            text.count == Self.tokenVolumeStart.utf8CodeUnitCount + 5 && Syntax.isLabel(text)
                && text.cursor.equals(text.startIndex..<text.endIndex - 5, Self.tokenVolumeStart)
        case .text: true
        case .shortText: text.count <= 128
        case .note: text.count <= 1024
        case .environmentValue: !text.contains(UInt8(ascii: "$"))
        case .suffix, .time, .microTime, .entryTime: false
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

    private static func isIPv4(_ text: TextBytes) -> Bool {
        var dots: Int = 0
        var number: Int?
        for byte in text {
            if byte == UInt8(ascii: "."), number != nil {
                dots += 1
                number = nil
                continue
            }
            guard Syntax.isDigit(byte), number != 0 else { return false }
            number = (number ?? 0) * 10 + Int(byte - UInt8(ascii: "0"))
            guard number ?? 0 < 256 else { return false }
        }
        return dots == 3 && number != nil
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
        case .subdomain: return padded(253)
        case .prefix: return padded(58)
        case .uid: return padded(36)
        case .version: return digits
        case .image: return padded(14) + ":1"
        case .address: return "198.\(100 + seed % 100).\(100 + index / 100).\(100 + index % 100)"
        case .tokenVolume: return "\(Self.tokenVolumeStart)a\(100 + index)a"
        case .shortText: return padded(128)
        case .note: return padded(1024)
        case .text, .environmentValue, .suffix, .time, .microTime, .entryTime: return padded(14)
        }
    }
}
