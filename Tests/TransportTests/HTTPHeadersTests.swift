import Testing
import Transport

@Suite("Header fields")
struct HTTPHeadersTests {
    @Test("have lower-case names and no control characters, wherever these are", arguments: [1, 7, 8, 9, 16, 21])
    func cleaning(length: Int) {
        func text(_ byte: UInt8, at index: Int) -> String {
            String(decoding: (0..<length).map { $0 == index ? byte : UInt8(ascii: "a") }, as: UTF8.self)
        }
        for index in 0..<length {
            for byte in UInt8(0)...127 {
                let isControl = byte < 0x20 && byte != 0x09 || byte == 0x7f
                let headers: HTTPHeaders = ["name": text(byte, at: index)]
                #expect(headers.map(\.value) == [text(isControl ? 0x20 : byte, at: index)])
            }
            for byte in UInt8(ascii: "A")...UInt8(ascii: "Z") {
                let headers: HTTPHeaders = [text(byte, at: index): "value"]
                #expect(headers.map(\.name) == [text(byte + 32, at: index)])
            }
        }
    }
}
