import Encodings
import Testing

@Suite("Base64")
struct Base64Tests {
    @Test(
        "Base64 is what RFC 4648 says",
        arguments: [
            ("", ""), ("f", "Zg=="), ("fo", "Zm8="), ("foo", "Zm9v"), ("foob", "Zm9vYg=="),
            ("fooba", "Zm9vYmE="), ("foobar", "Zm9vYmFy"),
        ])
    func base64(text: String, encoded: String) {
        #expect(Base64.encode(Array(text.utf8)) == encoded)
        #expect(Base64.decode(encoded) == Array(text.utf8))
        let unpadded = String(encoded.prefix { $0 != "=" })
        #expect(Base64.encodeForURL(Array(text.utf8)) == unpadded)
        #expect(Base64.decodeFromURL(unpadded) == Array(text.utf8))
    }

    @Test("has each digit at each place of a block, for all lengths of the last block")
    func everyDigit() {
        let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/")
        for count in 0...18 {
            for first in 0...255 {
                let bytes = (0..<count).map { UInt8(truncatingIfNeeded: first + $0 * 37) }
                let bits = bytes.flatMap { byte in (0..<8).reversed().map { Int(byte) >> $0 & 1 } } + [0, 0, 0, 0]
                let digits = stride(from: 0, to: count * 8, by: 6).map { start in
                    alphabet[bits[start..<start + 6].reduce(0) { $0 << 1 | $1 }]
                }
                let text = String(digits) + String(repeating: "=", count: (3 - count % 3) % 3)
                #expect(Base64.encode(bytes) == text)
                #expect(Base64.decode(text) == bytes)
            }
        }
    }

    @Test(
        "Base64 that is not canonical is refused",
        arguments: ["Zg", "Zh==", "Zg=", "Z===", "====", "Zg==Zg==", "Z-8=", "Zm9v ", "=Zg="])
    func notCanonical(text: String) {
        #expect(Base64.decode(text) == nil)
    }

    @Test("has two other digits in URLs, and no padding")
    func forURLs() {
        #expect(Base64.encode([0xfb, 0xff]) == "+/8=")
        #expect(Base64.encodeForURL([0xfb, 0xff]) == "-_8")
        #expect(Base64.decodeFromURL("-_8") == [0xfb, 0xff])
        for text in ["+/8", "-_8=", "-_9", "Z", "Zm9v\n", "Zg\n", "Z\u{e9}"] {
            #expect(Base64.decodeFromURL(text) == nil)
        }
    }

    @Test("in objects may have line ends, and an error has Go's offset")
    func asGo() throws {
        #expect(try Base64.decode(utf8: "Zm9v\r\nYmFy\n".utf8).get() == Array("foobar".utf8))
        #expect(Base64.decode("Zm9v\r\nYmFy\n") == nil)
        let error = #expect(throws: Base64.Corrupt.self) { try Base64.decode(utf8: "Zm9v!mFy".utf8).get() }
        #expect(error?.offset == 4)
    }
}
