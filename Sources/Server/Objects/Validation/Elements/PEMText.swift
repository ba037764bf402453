import APIErrors
internal import Wire

/// A parsed PEM text. The content of certificates and keys is not decoded.
struct PEMText {
    struct Block {
        /// `CERTIFICATE`, `RSA PRIVATE KEY`.
        let label: String
        var hasHeaders = false
        var base64 = ""
    }

    private(set) var blocks: [Block] = []

    init(_ bytes: [UInt8]) {
        var open: Block?
        for line in String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isNewline) {
            let isMark = line.hasPrefix("-----") && line.hasSuffix("-----") && line.utf8.count > 10
            guard isMark else {
                if line.contains(":") { open?.hasHeaders = true } else { open?.base64 += line }
                continue
            }
            let text = line.dropFirst(5).dropLast(5)
            if text.hasPrefix("BEGIN ") {
                open = Block(label: String(text.dropFirst("BEGIN ".count)))
            } else if let block = open, text == "END \(block.label)" {
                blocks.append(block)
                open = nil
            }
        }
    }

    var labels: [String] { blocks.map(\.label) }

    /// Why the text does not contain valid certificates; nil if it does.
    var certificateProblem: String? {
        for block in blocks {
            if block.label != "CERTIFICATE" {
                return "only CERTIFICATE PEM blocks are allowed, found \(block.label.goQuoted)"
            }
            if block.hasHeaders { return "no PEM block headers are permitted" }
            // The base64 text of a DER sequence with a length of more than one byte.
            if !block.base64.hasPrefix("MI") { return "x509: malformed certificate" }
        }
        return blocks.isEmpty ? "must contain at least one CERTIFICATE PEM block" : nil
    }
}
