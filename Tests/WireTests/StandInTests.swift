import SeededRandomness
import Testing
import Wire

@Suite("Strings with any bytes")
struct StandInTests {
    /// Valid characters, their parts, and stand-ins as characters of their own.
    private static let valid: [[UInt8]] = ["a", "\"", "é", "\u{fffd}", "😀", "\u{ddc80}", "\u{ddcff}", "\u{ddd00}"].map {
        (text: String) in Array(text.utf8)
    }
    private static let invalid: [[UInt8]] = [[0xff], [0x80], [0xb2], [0xc3], [0xf3, 0x9d], [0xed, 0xa0, 0x80]]

    private func text(of pieces: [[UInt8]], _ random: inout SeededRandom) -> [UInt8] {
        (0..<Int.random(in: 1...8, using: &random)).flatMap { _ in pieces.randomElement(using: &random) ?? [] }
    }

    private func field(_ number: UInt8, _ content: [UInt8]) -> [UInt8] {
        [number << 3 | 2, UInt8(content.count)] + content
    }

    private func configMap(key: [UInt8], value: [UInt8]) -> [UInt8] { field(2, field(1, key) + field(2, value)) }

    @Test("are written as they were read, and shown in JSON as without a tree")
    func protobuf() throws {
        let type = try #require(Schema.kind("v1", "ConfigMap"))
        var random = SeededRandom(seed: Seeds.one(1))
        for _ in 0..<500 {
            let value: [UInt8] = text(of: Self.valid + Self.invalid, &random)
            let bytes: [UInt8] = configMap(key: text(of: Self.valid + Self.invalid, &random), value: value)
            var copy = Message(type)
            copy["data"] = try ObjectCodec.message(bytes, as: type)["data"]
            let stored = ObjectCodec.storedBytes(copy)
            #expect(stored.bytes == bytes)
            #expect(try stored.isCanonical == bytes.withRawSpan { try ObjectCodec.check($0, as: type) })
            guard case .map(let data)? = copy["data"], case .string(let decoded)? = data.entries.first?.value else {
                Issue.record("the data is missing")
                return
            }
            #expect(decoded.wireBytes == value && decoded.wireCount == value.count)
            let shown: Value = try Value(json: Value.string(decoded).json)
            #expect((shown == .string(decoded)) == (String(validating: value, as: UTF8.self) != nil))
        }
    }

    @Test("that are valid stay the same in each format", arguments: [MediaType.json, .yaml, .protobuf])
    func formats(format: MediaType) throws {
        let type = try #require(Schema.kind("v1", "ConfigMap"))
        var random = SeededRandom(seed: Seeds.one(1))
        for _ in 0..<200 {
            let bytes: [UInt8] = configMap(key: [0x6b], value: text(of: Self.valid, &random))
            let encoded: [UInt8] = ObjectCodec.encode(try ObjectCodec.message(bytes, as: type), format)
            #expect(ObjectCodec.bytes(try ObjectCodec.decode(encoded, format).object) == bytes)
        }
    }
}
