import APIErrors
import Encodings

extension PEMText {
    /// Why the text does not contain valid certificates; nil if it does.
    var certificateProblem: String? {
        for block in blocks {
            if block.label != "CERTIFICATE" {
                return "only CERTIFICATE PEM blocks are allowed, found \(block.label.goQuoted)"
            }
            if block.hasHeaders { return "no PEM block headers are permitted" }
            // A DER sequence with a length of more than one byte.
            guard block.bytes.count > 1, block.bytes[0] == 0x30, block.bytes[1] >> 4 == 0x8 else {
                return "x509: malformed certificate"
            }
        }
        return blocks.isEmpty ? "must contain at least one CERTIFICATE PEM block" : nil
    }
}
