/// Generates names as Kubernetes does: a prefix and five characters.
package enum GeneratedName {
    /// Has no vowels and no easily confused characters, so that suffixes contain no words.
    private static let alphabet = Array("bcdfghjklmnpqrstvwxz2456789".utf8)
    private static let suffixCount = 5
    /// A longer prefix is truncated, so that the name is a valid DNS label.
    private static let prefixBytesMax = 58

    package static func make(prefix: String, random: UInt64) -> String {
        String(prefix.prefix(prefixBytesMax)) + suffix(random)
    }

    /// Returns five characters of the alphabet, selected by random bits.
    static func suffix(_ random: UInt64) -> String {
        var rest = random
        var bytes: [UInt8] = []
        for _ in 0..<suffixCount {
            bytes.append(alphabet[Int(rest % UInt64(alphabet.count))])
            rest /= UInt64(alphabet.count)
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
