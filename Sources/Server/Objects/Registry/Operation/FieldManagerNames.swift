import APIErrors
import Validation
import Wire

extension FieldManager {
    /// The maximum length of a manager's name.
    private static let nameBytesMax = 128

    /// The default name of a manager: the client's User-Agent up to the first slash.
    package static func name(userAgent: String) -> String {
        let product = userAgent.utf8.prefix { $0 != UInt8(ascii: "/") }
        if (1...nameBytesMax).contains(product.count), product.allSatisfy({ (0x20..<0x7f).contains($0) }) {
            return String(Substring(product))
        }
        var name = ""
        for character in userAgent.prefix(while: { $0 != "/" }).unicodeScalars where character.isPrintable {
            if name.utf8.count + character.utf8.count > nameBytesMax { break }
            name.unicodeScalars.append(character)
        }
        return name.isEmpty ? "unknown" : name
    }

    /// Returns the errors in a manager's name.
    static func errors(in name: String) -> [FieldError] {
        var errors: [FieldError] = []
        if name.utf8.count > nameBytesMax {
            errors.append(
                FieldError(
                    .tooLong, field: "fieldManager", detail: "may not be more than \(nameBytesMax) bytes"))
        }
        var position = 0
        for character in name.unicodeScalars {
            if !character.isPrintable {
                let code = String(character.value, radix: 16, uppercase: true)
                let padded = String(repeating: "0", count: max(0, 4 - code.count)) + code
                errors.append(
                    FieldError(
                        .invalid, field: "fieldManager", value: name,
                        detail: "invalid character U+\(padded) (at position \(position))"))
            }
            position += character.utf8.count
        }
        return errors
    }
}

extension Unicode.Scalar {
    /// As Go's unicode.IsPrint: letters, marks, numbers, punctuation, symbols and the space.
    fileprivate var isPrintable: Bool {
        if isASCII { return value >= 0x20 && value < 0x7f }
        return switch properties.generalCategory {
        case .control, .format, .surrogate, .privateUse, .unassigned, .spaceSeparator, .lineSeparator,
            .paragraphSeparator:
            false
        default: true
        }
    }
}
