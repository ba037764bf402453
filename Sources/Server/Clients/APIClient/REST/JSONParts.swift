/// Finds where JSON values begin and end, so that each object of a long list or a watch is decoded on its own.
///
/// Only brackets and strings are examined. The decoder of a part finds all other errors.
package enum JSONParts {
    /// The state of a scan, which can continue when more bytes have arrived.
    package struct Scanner: Sendable {
        private(set) var depth: Int = 0
        private var isInString: Bool = false
        private var isEscaped: Bool = false

        package init() {}

        /// Takes the next byte. Returns whether it is outside of strings.
        package mutating func take(_ byte: UInt8) -> Bool {
            guard !isInString else {
                isInString = isEscaped || byte != UInt8(ascii: "\"")
                isEscaped = !isEscaped && byte == UInt8(ascii: "\\")
                return false
            }
            switch byte {
            case UInt8(ascii: "\""): isInString = true
            case UInt8(ascii: "{"), UInt8(ascii: "["): depth += 1
            case UInt8(ascii: "}"), UInt8(ascii: "]"): depth -= 1
            default: break
            }
            return !isInString
        }
    }

    /// Returns the elements of an array, or the names and values of an object in turn. Nil if the value is neither, or
    /// is cut off.
    package static func children(of value: ArraySlice<UInt8>) -> [ArraySlice<UInt8>]? {
        var scanner = Scanner()
        var parts: [ArraySlice<UInt8>] = []
        var start: Int?
        for index in value.indices where scanner.take(value[index]) {
            let byte: UInt8 = value[index]
            guard let first = start else {
                if scanner.depth == 1 { start = index + 1 }
                continue
            }
            let isSeparator: Bool = scanner.depth == 1 && (byte == UInt8(ascii: ",") || byte == UInt8(ascii: ":"))
            guard isSeparator || scanner.depth == 0 else { continue }
            let part: ArraySlice<UInt8> = value[first..<index].drop { $0 <= UInt8(ascii: " ") }
            if !part.isEmpty { parts.append(part) }
            if scanner.depth == 0 { return parts }
            start = index + 1
        }
        return nil
    }

    /// Returns the values of an object by their names, which are not unescaped.
    package static func members(of value: ArraySlice<UInt8>) -> [String: ArraySlice<UInt8>]? {
        guard let parts = children(of: value), parts.count.isMultiple(of: 2) else { return nil }
        let pairs = stride(from: 0, to: parts.count, by: 2).map { (text(parts[$0]), parts[$0 + 1]) }
        return Dictionary(pairs) { _, last in last }
    }

    /// Returns the content of a string without escapes.
    package static func text(_ value: ArraySlice<UInt8>) -> String {
        String(decoding: value.dropFirst().prefix { $0 != UInt8(ascii: "\"") }, as: UTF8.self)
    }
}

extension JSONParts {
    /// `NAMESPACE/NAME` of an object that cannot be decoded.
    package static func name(ofObject bytes: ArraySlice<UInt8>) -> String {
        guard let metadata = members(of: bytes)?["metadata"].flatMap(members), let name = metadata["name"] else {
            return "without a name"
        }
        return metadata["namespace"].map { "\(text($0))/\(text(name))" } ?? text(name)
    }
}
