import Glibc

extension Double {
    /// A finite number with so many decimals: `1234.50`.
    func printed(decimals: Int) -> String { printed("%.*f", decimals) }

    /// The number as in American English: `1,234.50`.
    func localized(decimals: Int) -> String {
        withSign {
            let text: [UInt8] = Array($0.printed(decimals: decimals).utf8)
            let wholeCount: Int = text.firstIndex(of: UInt8(ascii: ".")) ?? text.count
            var grouped: [UInt8] = []
            for (index, byte) in text.enumerated() {
                if index > 0, index < wholeCount, (wholeCount - index) % 3 == 0 { grouped.append(UInt8(ascii: ",")) }
                grouped.append(byte)
            }
            return String(decoding: grouped, as: UTF8.self)
        }
    }

    /// The number as in American English, with six decimals and an exponent: `1.234500×10⁰³`.
    var localizedWithExponent: String {
        withSign {
            let text = $0.printed("%.*e", 6).unicodeScalars
            let exponent = text.drop { $0 != "e" }.compactMap { Self.superscripts[$0] }
            return "\(String(text.prefix { $0 != "e" }))×10\(String(String.UnicodeScalarView(exponent)))"
        }
    }

    private static let superscripts: [Unicode.Scalar: Unicode.Scalar] = Dictionary(
        uniqueKeysWithValues: zip("-0123456789".unicodeScalars, "⁻⁰¹²³⁴⁵⁶⁷⁸⁹".unicodeScalars))

    private func withSign(_ finiteMagnitude: (Double) -> String) -> String {
        if isNaN { return "NaN" }
        return (self < 0 ? "-" : "") + (isInfinite ? "∞" : finiteMagnitude(magnitude))
    }

    /// The C library rounds the exact binary value, as Go does.
    private func printed(_ format: String, _ decimals: Int) -> String {
        let wholeBytesMax = 312
        var bytes = [CChar](repeating: 0, count: wholeBytesMax + decimals)
        let capacity: Int = bytes.count
        _ = unsafe withVaList([Int32(decimals), self]) { unsafe vsnprintf(&bytes, capacity, format, $0) }
        return String(decoding: bytes.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    }
}
