internal import Wire

/// The name of a container image: `[REGISTRY/]PATH[:TAG][@DIGEST]`.
///
/// - Source: the grammar of github.com/distribution/reference.
struct ImageReference {
    private static let nameBytesMax: Int = 255
    private static let digestDigits: [Substring: Int] = ["sha256": 64, "sha384": 96, "sha512": 128]

    private let name: Substring
    private let tag: Substring?
    private let digest: Substring?

    init(_ text: String) {
        let bytes: String.UTF8View = text.utf8
        let end: String.Index = bytes.firstIndex(of: UInt8(ascii: "@")) ?? bytes.endIndex
        digest = end == bytes.endIndex ? nil : Substring(bytes[end...].dropFirst())
        // A colon before the last slash is part of the registry's port.
        let mark: String.Index? = bytes[..<end].lastIndex { $0 == UInt8(ascii: ":") || $0 == UInt8(ascii: "/") }
        let colon: String.Index? = mark.flatMap { bytes[$0] == UInt8(ascii: ":") ? $0 : nil }
        name = Substring(bytes[..<(colon ?? end)])
        tag = colon.map { Substring(bytes[$0..<end].dropFirst()) }
    }

    /// Whether it is valid, and has the tag `latest` or neither a tag nor a digest.
    var isLatest: Bool { (tag == "latest" || tag == nil && digest == nil) && hasValidName && hasValidDigest }

    private var hasValidName: Bool {
        let parts: [Substring] = name.split(separator: "/", omittingEmptySubsequences: false)
        let hasRegistry: Bool = parts.count > 1 && Self.isRegistry(parts[0])
        let isImageID: Bool = tag == nil && Self.isHexadecimal(name, count: 64)
        return !isImageID && name.utf8.count <= Self.nameBytesMax
            && parts.dropFirst(hasRegistry ? 1 : 0).allSatisfy(Self.isPathComponent)
    }

    private var hasValidDigest: Bool {
        guard let parts = digest?.split(separator: ":", omittingEmptySubsequences: false) else { return true }
        guard parts.count == 2, let count = Self.digestDigits[parts[0]] else { return false }
        return Self.isHexadecimal(parts[1], count: count)
    }

    private static func isHexadecimal(_ text: Substring, count: Int) -> Bool {
        text.utf8.count == count && text.utf8.allSatisfy("0123456789abcdef".utf8.contains)
    }

    private static func isRegistry(_ text: Substring) -> Bool {
        var host: Substring = text
        if let colon = text.lastIndex(of: ":"), UInt(text[colon...].dropFirst()) != nil { host = text[..<colon] }
        if host.hasPrefix("["), host.hasSuffix("]") { return IPAddress(host.dropFirst().dropLast()) != nil }
        return Syntax.isSubdomain(host.lowercased())
    }

    /// Lowercase letters and digits, separated by a dot, one or two underscores, or any number of dashes.
    private static func isPathComponent(_ text: Substring) -> Bool {
        func isPlain(_ byte: UInt8) -> Bool {
            Syntax.isDigit(byte) || (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte)
        }
        guard let first = text.utf8.first, let last = text.utf8.last, isPlain(first), isPlain(last) else {
            return false
        }
        return text.utf8.split(whereSeparator: isPlain).allSatisfy { separator in
            [".", "_", "__"].contains(Substring(separator)) || separator.allSatisfy { $0 == UInt8(ascii: "-") }
        }
    }
}
