/// Numbers as parts of sentences.
package enum Phrase {
    package static func count(_ count: some BinaryInteger, _ noun: String) -> String {
        "\(count) \(noun)\(count == 1 ? "" : "s")"
    }

    package static func bytes(_ bytes: Int64) -> String {
        for (unit, shift) in [("TiB", 40), ("GiB", 30), ("MiB", 20), ("KiB", 10)] where bytes >> shift > 0 {
            let tenths = (bytes * 10) >> shift
            return "\(tenths / 10).\(tenths % 10) \(unit)"
        }
        return "\(bytes) B"
    }

    static func duration(seconds: Int64) -> String {
        for (unit, length) in [("day", 86_400), ("hour", 3_600), ("minute", 60)] where seconds >= 2 * length {
            return count(seconds / Int64(length), unit)
        }
        return count(max(0, seconds), "second")
    }

    static func build(_ version: String, commit: String) -> String {
        // A suffix after the hash marks modified sources.
        commit.isEmpty ? version : "\(version) (\(commit.prefix(8))\(commit.dropFirst(40)))"
    }
}
