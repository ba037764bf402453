import Foundation
import Fuzzing
import SeededRandomness
import Testing

/// A short run without sanitizers. A target traps if it finds a fault. MARTLET_MUTATIONS sets the runs for each seed.
@Suite("Readers with mutated seeds")
struct MutationTests {
    private static let tokens = [
        "\n", "\r", "\n---\n", "\n- ", "items:", "\"", "\\", "{", "}", "[", "]", ",", ":", "null", "&a ", "*a", "<<: ",
        "\\u0000", "\\ud800", "\u{feff}", "\u{2028}", "\0", "? ", "|", "!!binary ", "99999999999999999999",
    ]

    @Test(
        "keep their invariants",
        arguments: [Target.skeleton, .metrics, .manifest, .repository, .dump, .undelete, .certificate])
    func mutations(_ target: Target) throws {
        let directory = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .appendingPathComponent("Fuzzing/Seeds/\(target.rawValue)")
        let names = try FileManager.default.contentsOfDirectory(atPath: directory.path).sorted()
        try #require(!names.isEmpty)
        let runs = try #require(Int(ProcessInfo.processInfo.environment["MARTLET_MUTATIONS"] ?? "\(Seeds.count(300))"))
        var random = SeededRandom(seed: Seeds.one(1))
        for name in names {
            let file = try Data(contentsOf: directory.appendingPathComponent(name))
            let data = name.hasSuffix(".base64") ? Data(base64Encoded: file, options: .ignoreUnknownCharacters) : file
            let seed = [UInt8](try #require(data))
            for _ in 0..<runs {
                var input = seed
                for _ in 0...random.below(3) { mutate(&input, using: &random) }
                target.feed(input)
            }
        }
    }

    private func mutate(_ bytes: inout [UInt8], using random: inout SeededRandom) {
        guard !bytes.isEmpty else { return }
        let index = random.below(bytes.count)
        let range = index..<min(bytes.count, index + 1 + random.below(24))
        switch random.below(7) {
        case 0: bytes.removeSubrange(range)
        case 1: bytes.removeSubrange(index...)
        case 2: bytes.insert(contentsOf: Array(bytes[range]), at: random.below(bytes.count))
        case 3: bytes.insert(contentsOf: random.pick(Self.tokens).utf8, at: index)
        case 4: bytes[index] = random.pick(bytes)
        case 5: bytes[index] ^= 1 << UInt8(random.below(8))
        default: bytes[index] = UInt8(random.below(256))
        }
    }
}
