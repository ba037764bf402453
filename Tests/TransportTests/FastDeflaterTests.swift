import SeededRandomness
import Testing

@testable import Transport

@Suite("The compressor of responses")
struct FastDeflaterTests {
    @Test("writes one gzip stream that zlib reads, however the input is cut", arguments: Seeds.of(0..<12))
    func roundTrip(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let deflater = try #require(FastDeflater(), "ISA-L is not installed")
        // Bytes that do not compress fill the output, and repeated ones refer to earlier pieces.
        let noise = (0..<Deflater.pieceBytesMax).map { _ in UInt8(random.below(256)) }
        var input: [UInt8] = []
        var output: [UInt8] = []
        for _ in 0..<seed * 3 {
            let piece = noise.suffix(random.pick([0, 1, 300, 20_000, noise.count, noise.count]))
            input += piece
            output += deflater.push(piece)
        }
        output += deflater.finish()
        #expect(try GzippedMessage.expand(output, upTo: input.count) == input)
    }
}
