/// The permutation of Salsa20 (D. J. Bernstein, "Salsa20 specification"), which OpenSSL does not have.
enum Salsa20 {
    private static let doubleRounds = 10
    private static let blockBytes = 64
    /// `expand 32-byte k`
    private static let constants = SIMD4<UInt32>(0x6170_7865, 0x3320_646e, 0x7962_2d32, 0x6b20_6574)

    /// Applies 20 rounds to a matrix of 4 by 4 words.
    ///
    /// Each of its diagonals is a vector, so that the operations on all four columns, or rows, are one.
    static func permuted(_ x: SIMD16<UInt32>) -> SIMD16<UInt32> {
        var a = SIMD4(x[0], x[5], x[10], x[15])
        var b = SIMD4(x[4], x[9], x[14], x[3])
        var c = SIMD4(x[8], x[13], x[2], x[7])
        var d = SIMD4(x[12], x[1], x[6], x[11])
        for _ in 0..<doubleRounds {
            quarterRounds(&a, &b, &c, &d)
            var (row1, row2, row3) = (d.rotated(by: 1), c.rotated(by: 2), b.rotated(by: 3))
            quarterRounds(&a, &row1, &row2, &row3)
            (d, c, b) = (row1.rotated(by: 3), row2.rotated(by: 2), row3.rotated(by: 1))
        }
        return SIMD16(
            a[0], d[1], c[2], b[3], b[0], a[1], d[2], c[3], c[0], b[1], a[2], d[3], d[0], c[1], b[2], a[3])
    }

    private static func quarterRounds(
        _ a: inout SIMD4<UInt32>, _ b: inout SIMD4<UInt32>, _ c: inout SIMD4<UInt32>, _ d: inout SIMD4<UInt32>
    ) {
        b ^= (a &+ d).bitsRotated(by: 7)
        c ^= (b &+ a).bitsRotated(by: 9)
        d ^= (c &+ b).bitsRotated(by: 13)
        a ^= (d &+ c).bitsRotated(by: 18)
    }

    /// Returns the matrix of a key of 32 bytes and an input of 16, given as words.
    private static func matrix(_ key: SIMD8<UInt32>, _ input: SIMD4<UInt32>) -> SIMD16<UInt32> {
        SIMD16(
            constants[0], key[0], key[1], key[2], key[3], constants[1], input[0], input[1], input[2], input[3],
            constants[2], key[4], key[5], key[6], key[7], constants[3])
    }

    /// Encrypts or decrypts with XSalsa20 ("Extending the Salsa20 nonce"): the bytes XOR the stream of key and nonce.
    static func xsalsa20(_ bytes: [UInt8], key: [UInt8], nonce: [UInt8]) -> [UInt8] {
        precondition(key.count == 32 && nonce.count == 24, "a key or nonce of another size")
        let words = key.littleEndianWords
        let head = Array(nonce[..<16]).littleEndianWords
        let mixed = permuted(matrix(SIMD8(words), SIMD4(head)))
        let subkey = SIMD8(mixed[0], mixed[5], mixed[10], mixed[15], mixed[6], mixed[7], mixed[8], mixed[9])
        let tail = Array(nonce[16...]).littleEndianWords
        var output = bytes
        for (block, start) in stride(from: 0, to: bytes.count, by: blockBytes).enumerated() {
            let counter = UInt64(block)
            let input = SIMD4(tail[0], tail[1], UInt32(truncatingIfNeeded: counter), UInt32(counter >> 32))
            let matrix = matrix(subkey, input)
            let stream = permuted(matrix) &+ matrix
            for index in start..<min(start + blockBytes, bytes.count) {
                let offset = index - start
                output[index] ^= UInt8(truncatingIfNeeded: stream[offset / 4] >> UInt32(offset % 4 * 8))
            }
        }
        return output
    }
}

extension SIMD4<UInt32> {
    /// Moves the element at `count` to the front, and those before it to the end.
    fileprivate func rotated(by count: Int) -> Self {
        Self(self[count], self[(count + 1) % 4], self[(count + 2) % 4], self[(count + 3) % 4])
    }

    fileprivate func bitsRotated(by count: UInt32) -> Self {
        (self &<< Self(repeating: count)) | (self &>> Self(repeating: 32 - count))
    }
}

extension [UInt8] {
    fileprivate var littleEndianWords: [UInt32] {
        stride(from: 0, to: count, by: 4).map { start in
            self[start..<start + 4].reversed().reduce(0) { $0 << 8 | UInt32($1) }
        }
    }
}
