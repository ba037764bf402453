/// The blocks of a PEM text, as Go's package `encoding/pem` finds them. Their contents are not parsed.
public struct PEMText: Sendable {
    /// From `-----BEGIN LABEL-----` to `-----END LABEL-----`.
    public struct Block: Sendable {
        /// `CERTIFICATE`, `RSA PRIVATE KEY`.
        public let label: String
        /// The line of its beginning, from 1.
        public let line: Int
        public fileprivate(set) var hasHeaders: Bool = false
        /// Empty if the block is damaged.
        public fileprivate(set) var bytes: [UInt8] = []
    }

    private typealias Line = ArraySlice<UInt8>

    public private(set) var blocks: [Block] = []
    /// Blocks that Go skips: without their end, with invalid Base64, or not at the start of a line. One that follows
    /// other text, such as `# `, is commented out and not listed.
    public private(set) var damaged: [Block] = []

    private static let dashes: [UInt8] = Array("-----".utf8)
    private static let begin: [UInt8] = Array("-----BEGIN ".utf8)
    private static let byteOrderMark: [UInt8] = [0xef, 0xbb, 0xbf]

    /// - Parameter isLenient: Whether to accept, as OpenSSL does, a byte order mark before a line, and control
    ///   characters and non-ASCII bytes after it. This is for keys and certificates that Martlet itself uses.
    public init(_ text: [UInt8], isLenient: Bool) {
        var open: Block?
        var base64: [UInt8] = []
        var rest: Line = text[...]
        var number: Int = 0
        while !rest.isEmpty {
            let whole: Line = rest.prefix { $0 != 0x0a }
            rest = rest[whole.endIndex...].dropFirst()
            number += 1
            let line: Line = Self.trimmed(whole, isLenient: isLenient)
            if let start = Self.beginning(in: line) {
                if let block = open.take() { damaged.append(block) }
                let label: Line = line[start...].dropFirst(Self.begin.count).dropLast(Self.dashes.count)
                let block = Block(label: String(decoding: label, as: UTF8.self), line: number)
                if start == line.startIndex { open = block } else { damaged.append(block) }
                base64 = []
            } else if line.starts(with: "-----END ".utf8), let block = open.take() {
                add(block, base64: base64, end: line)
            } else if open != nil, base64.isEmpty, line.contains(UInt8(ascii: ":")) {
                open?.hasHeaders = true
            } else if open != nil {
                base64 += line.filter { $0 != 0x20 && $0 != 0x09 }
                base64.append(0x0a)
            }
        }
        if let open { damaged.append(open) }
    }

    private mutating func add(_ block: Block, base64: [UInt8], end: Line) {
        guard end.elementsEqual("-----END \(block.label)-----".utf8),
            case .success(let bytes) = Base64.decode(utf8: String(decoding: base64, as: UTF8.self).utf8)
        else { return damaged.append(block) }
        var whole: Block = block
        whole.bytes = bytes
        blocks.append(whole)
    }

    private static func trimmed(_ whole: Line, isLenient: Bool) -> Line {
        var line: Line = whole.last == 0x0d ? whole.dropLast() : whole
        if isLenient, line.starts(with: byteOrderMark) { line.removeFirst(byteOrderMark.count) }
        while let last = line.last, isLenient ? last <= 0x20 || last >= 0x80 : last == 0x20 || last == 0x09 {
            line.removeLast()
        }
        return line
    }

    /// Returns where a line has `-----BEGIN `: at its start, after indentation, or after the end of another block.
    private static func beginning(in line: Line) -> Int? {
        guard line.drop(while: { $0 <= 0x20 }).starts(with: dashes), line.reversed().starts(with: dashes) else {
            return nil
        }
        return line.indices.last { line[$0...].starts(with: begin) }
    }
}

extension PEMText {
    public var labels: [String] { blocks.map(\.label) }

    /// The blocks that Go's TLS presents as a certificate chain.
    public var chain: [Block] { blocks.filter { $0.isCertificate && !$0.bytes.isEmpty } }

    /// The blocks that Go trusts as CAs.
    public var authorities: [Block] { chain.filter { !$0.hasHeaders } }

    /// Returns a block in lines of 64 digits, with its final newline.
    public static func encode(_ bytes: [UInt8], label: String) -> String {
        let lineBytes: Int = 48
        let lines: [String] = stride(from: 0, to: bytes.count, by: lineBytes).map { start in
            Base64.encode(Array(bytes[start...].prefix(lineBytes))) + "\n"
        }
        return "-----BEGIN \(label)-----\n\(lines.joined())-----END \(label)-----\n"
    }
}

extension PEMText.Block {
    /// OpenSSL's old label counts too.
    public var isCertificate: Bool { label == "CERTIFICATE" || label == "X509 CERTIFICATE" }
    public var isPrivateKey: Bool { label == "PRIVATE KEY" || label.hasSuffix(" PRIVATE KEY") }
}
