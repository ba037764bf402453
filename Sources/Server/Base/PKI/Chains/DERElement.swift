/// A value in ASN.1's distinguished encoding. OpenSSL also reads other encodings, which Go rejects.
package struct DERElement: Hashable {
    enum Tag {
        static let boolean: UInt8 = 0x01
        static let integer: UInt8 = 0x02
        static let bitString: UInt8 = 0x03
        static let null: UInt8 = 0x05
        static let identifier: UInt8 = 0x06
        static let sequence: UInt8 = 0x30
        /// Set in the tag of an element that consists of others.
        static let constructed: UInt8 = 0x20

        static func field(_ number: UInt8) -> UInt8 { 0xa0 | number }
    }

    private static let lengthBytesMax: Int = 3
    private static let depthMax: Int = 16

    let tag: UInt8
    let contents: ArraySlice<UInt8>

    init(_ tag: UInt8, _ contents: ArraySlice<UInt8>) {
        self.tag = tag
        self.contents = contents
    }

    init(_ tag: UInt8, of children: [DERElement]) { self.init(tag, children.flatMap(\.encoded)[...]) }

    /// Reads exactly one element, and checks the encoding of all elements in it.
    package init(parsing bytes: ArraySlice<UInt8>) throws(CertificateDefect) {
        let all: [DERElement] = try DERElement(Tag.sequence, bytes).children()
        guard all.count == 1 else { throw .encoding }
        self = all[0]
        try check(depth: 0)
    }

    package var encoded: [UInt8] {
        let length: [UInt8] = [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: contents.count >> $0) }
        let digits: [UInt8] = Array(length.drop { $0 == 0 })
        let header: [UInt8] = contents.count < 0x80 ? [tag, length[3]] : [tag, 0x80 | UInt8(digits.count)] + digits
        return header + contents
    }

    func children(atLeast countMin: Int = 0) throws(CertificateDefect) -> [DERElement] {
        guard tag & Tag.constructed != 0 else { throw .encoding }
        var rest: ArraySlice<UInt8> = contents
        var found: [DERElement] = []
        while let tag = rest.popFirst() {
            guard tag & 0x1f != 0x1f, let first = rest.popFirst() else { throw .encoding }
            var count = Int(first)
            if first >= 0x80 {
                let width: Int = count - 0x80
                guard width <= min(Self.lengthBytesMax, rest.count), rest.first != 0 else { throw .encoding }
                count = rest.prefix(width).reduce(0) { $0 << 8 | Int($1) }
                rest.removeFirst(width)
                guard count >= 0x80 else { throw .encoding }
            }
            guard count <= rest.count else { throw .encoding }
            found.append(DERElement(tag, rest.prefix(count)))
            rest.removeFirst(count)
        }
        guard found.count >= countMin else { throw .encoding }
        return found
    }

    /// Requires an object identifier in its shortest encoding. Go has 31 bits for each number, except in policies.
    func checkIdentifier(bitsMax: Int = 31) throws(CertificateDefect) {
        guard tag == Tag.identifier, let last = contents.last, last < 0x80 else { throw .encoding }
        var bits: Int = 0
        for byte in contents {
            guard bits > 0 || byte != 0x80 else { throw .encoding }
            bits += bits > 0 ? 7 : 8 - (byte & 0x7f).leadingZeroBitCount
            guard bits <= bitsMax else {
                throw CertificateDefect("has an object identifier with a number of more than \(bitsMax) bits")
            }
            if byte < 0x80 { bits = 0 }
        }
    }

    /// Requires an integer of at most 64 bits in its shortest encoding, under any tag.
    func checkInteger() throws(CertificateDefect) {
        guard let first = contents.first, contents.count <= 8 else { throw .encoding }
        guard let second = contents.dropFirst().first else { return }
        let padding: UInt8 = second < 0x80 ? 0 : 0xff
        guard first != padding else { throw .encoding }
    }

    private func check(depth: Int) throws(CertificateDefect) {
        switch tag {
        case Tag.boolean: guard contents == [0] || contents == [0xff] else { throw .encoding }
        case Tag.bitString:
            guard let unused = contents.first, let last = contents.last, unused < 8,
                last.trailingZeroBitCount >= Int(unused)
            else { throw .encoding }
        // Strings in several pieces.
        case 0x20..<0x30, 0x32..<0x40: throw .encoding
        case _ where tag & Tag.constructed != 0:
            guard depth < Self.depthMax else { throw .encoding }
            for child in try children() { try child.check(depth: depth + 1) }
        default: break
        }
    }
}
