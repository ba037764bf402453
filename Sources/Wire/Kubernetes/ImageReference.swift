import Wire

/// The syntax of image references: `[HOST[:PORT]/]PATH[:TAG][@DIGEST]`.
///
/// - Source: The grammar and the messages of github.com/distribution/reference, which kubelets use.
public enum ImageReference {
    private typealias Bytes = ArraySlice<UInt8>

    private static let pathBytesMax = 255
    private static let tagBytesMax = 128
    /// The number of hexadecimal digits of a digest, by its algorithm.
    private static let digestLengths = ["sha256": 64, "sha384": 96, "sha512": 128]

    /// Whether a reference is valid, and has the tag `latest` or neither a tag nor a digest.
    public static func isLatest(_ text: String) -> Bool {
        let tagged = text.utf8.prefix { $0 != UInt8(ascii: "@") }
        // A colon before the last slash is part of the registry's port.
        guard let mark = tagged.lastIndex(where: { $0 == colon || $0 == slash }), tagged[mark] == colon else {
            return tagged.endIndex == text.endIndex && problem(text) == nil
        }
        return tagged[mark...].elementsEqual(":latest".utf8) && problem(text) == nil
    }

    /// Returns why a kubelet cannot parse a reference; nil if it can.
    public static func problem(_ text: String) -> String? {
        let all = Array(text.utf8)[...]
        if all.count == 64, all.allSatisfy(isLowercaseHex) {
            return "invalid repository name (\(text)), cannot specify 64-byte hexadecimal strings"
        }
        let (host, rest) = splitHost(all)
        let repository = cut(rest, at: ":").before
        if repository.contains(where: isUppercase) {
            return "invalid reference format: repository name (\(string(repository))) must be lowercase"
        }
        let (tagged, digest) = cut(rest, at: "@")
        let (path, tag) = cut(tagged, at: ":")
        guard path.split(separator: slash, omittingEmptySubsequences: false).allSatisfy(isPathComponent),
            host.map({ isHost($0) || isPathComponent($0) }) ?? true, tag.map(isTag) ?? true,
            digest.map(isDigest) ?? true
        else { return "invalid reference format" }
        if path.count > pathBytesMax { return "repository name must not be more than \(pathBytesMax) characters" }
        return digest.flatMap(digestProblem)
    }

    /// Separates the registry, if there is one. The official images of the default registry are in `library/`.
    private static func splitHost(_ all: Bytes) -> (host: Bytes?, rest: Bytes) {
        let official = Array("library/".utf8)[...]
        guard case (let first, let rest?) = cut(all, at: "/") else { return (nil, official + all) }
        let name = string(first)
        if name == "docker.io" || name == "index.docker.io" {
            return (nil, rest.contains(slash) ? rest : official + rest)
        }
        let isRegistry = name == "localhost" || first.contains { $0 == dot || $0 == colon || isUppercase($0) }
        return isRegistry ? (first, rest) : (nil, all)
    }

    /// Lowercase letters and digits, separated by a dot, one or two underscores, or hyphens.
    private static func isPathComponent(_ bytes: Bytes) -> Bool {
        func isWord(_ byte: UInt8) -> Bool { Syntax.isAlphanumeric(byte) && !isUppercase(byte) }
        guard let first = bytes.first, let last = bytes.last, isWord(first), isWord(last) else { return false }
        return bytes.split(whereSeparator: isWord).allSatisfy { separator in
            separator.allSatisfy { $0 == hyphen } || separator == [dot]
                || (separator.count <= 2 && separator.allSatisfy { $0 == underscore })
        }
    }

    private static func isHost(_ bytes: Bytes) -> Bool {
        var name = bytes
        if let last = bytes.lastIndex(of: colon), bytes.last != UInt8(ascii: "]") {
            let port = bytes[(last + 1)...]
            guard !port.isEmpty, port.allSatisfy(Syntax.isDigit) else { return false }
            name = bytes[..<last]
        }
        if name.count > 2, name.first == UInt8(ascii: "["), name.last == UInt8(ascii: "]") {
            return name.dropFirst().dropLast().allSatisfy { isHex($0) || $0 == colon }
        }
        return name.split(separator: dot, omittingEmptySubsequences: false).allSatisfy { label in
            !label.isEmpty && label.first != hyphen && label.last != hyphen
                && label.allSatisfy { Syntax.isAlphanumeric($0) || $0 == hyphen }
        }
    }

    private static func isTag(_ bytes: Bytes) -> Bool {
        (1...tagBytesMax).contains(bytes.count) && bytes.first != dot && bytes.first != hyphen
            && bytes.allSatisfy { Syntax.isAlphanumeric($0) || $0 == underscore || $0 == dot || $0 == hyphen }
    }

    private static func isDigest(_ bytes: Bytes) -> Bool {
        guard case (let algorithm, let digits?) = cut(bytes, at: ":"), digits.count >= 32, digits.allSatisfy(isHex)
        else { return false }
        return algorithm.split(omittingEmptySubsequences: false) { "-_+.".utf8.contains($0) }.allSatisfy { word in
            word.first.map { !Syntax.isDigit($0) } == true && word.allSatisfy(Syntax.isAlphanumeric)
        }
    }

    private static func digestProblem(_ bytes: Bytes) -> String? {
        guard case (let algorithm, let digits?) = cut(bytes, at: ":"), let length = digestLengths[string(algorithm)]
        else { return "unsupported digest algorithm" }
        guard digits.count == length else { return "invalid checksum digest length" }
        return digits.allSatisfy(isLowercaseHex) ? nil : "invalid checksum digest format"
    }

    // MARK: Bytes

    private static let slash = UInt8(ascii: "/")
    private static let dot = UInt8(ascii: ".")
    private static let colon = UInt8(ascii: ":")
    private static let hyphen = UInt8(ascii: "-")
    private static let underscore = UInt8(ascii: "_")

    /// Splits at the first separator.
    private static func cut(_ bytes: Bytes, at separator: Unicode.Scalar) -> (before: Bytes, after: Bytes?) {
        guard let index = bytes.firstIndex(of: UInt8(ascii: separator)) else { return (bytes, nil) }
        return (bytes[..<index], bytes[(index + 1)...])
    }

    private static func string(_ bytes: Bytes) -> String { String(decoding: bytes, as: UTF8.self) }

    private static func isUppercase(_ byte: UInt8) -> Bool { byte >= UInt8(ascii: "A") && byte <= UInt8(ascii: "Z") }

    private static func isLowercaseHex(_ byte: UInt8) -> Bool {
        Syntax.isDigit(byte) || (byte >= UInt8(ascii: "a") && byte <= UInt8(ascii: "f"))
    }

    private static func isHex(_ byte: UInt8) -> Bool { isLowercaseHex(isUppercase(byte) ? byte + 32 : byte) }
}
