import Encodings

/// The parameters of a request's query, percent-decoded and in their original order.
public struct QueryParameters: Sendable, Equatable {
    private var pairs: [(name: String, value: String)] = []

    public static func == (a: Self, b: Self) -> Bool { a.pairs.elementsEqual(b.pairs, by: ==) }

    /// Parses `a=1&b=2`. `+` is a space; an invalid percent sequence is unchanged.
    public init(_ query: Substring) {
        guard !query.isEmpty else { return }
        var query: Substring = query
        pairs = query.withUTF8 { unsafe Self.pairs(in: $0.span) }
    }

    /// Parses what follows the first question mark of a request's target.
    public init(target: String) {
        var target: String = target
        pairs = target.withUTF8 { bytes in
            guard let mark = unsafe bytes.firstIndex(of: UInt8(ascii: "?")) else { return [] }
            return unsafe Self.pairs(in: bytes.span.extracting(droppingFirst: mark + 1))
        }
    }

    private static func pairs(in query: Span<UInt8>) -> [(name: String, value: String)] {
        var pairs: [(name: String, value: String)] = []
        pairs.reserveCapacity(4)
        var start: Int = 0
        var equals: Int?
        for end in 0...query.count {
            let byte: UInt8 = end < query.count ? query[end] : UInt8(ascii: "&")
            if byte == UInt8(ascii: "="), equals == nil { equals = end }
            guard byte == UInt8(ascii: "&") else { continue }
            if start < end {
                let nameEnd: Int = equals ?? end
                pairs.append(
                    (decode(query.extracting(start..<nameEnd)), decode(query.extracting(min(nameEnd + 1, end)..<end))))
            }
            start = end + 1
            equals = nil
        }
        return pairs
    }

    private static func decode(_ bytes: Span<UInt8>) -> String {
        let text: String = unsafe bytes.withUnsafeBufferPointer { unsafe String(decoding: $0, as: UTF8.self) }
        for index in bytes.indices where bytes[index] == UInt8(ascii: "%") || bytes[index] == UInt8(ascii: "+") {
            return PercentEncoding.decode(text[...], plusIsSpace: true)
        }
        return text
    }

    /// Creates parameters that need no decoding.
    public init(_ pairs: [(name: String, value: String)]) { self.pairs = pairs }

    /// As in a URL, without the question mark.
    public var text: String {
        func escaped(_ text: String) -> String {
            PercentEncoding.encode(text) { (0x21...0x7e).contains($0) && !"#%&+=".utf8.contains($0) }
        }
        return pairs.map { "\($0.name)=\(escaped($0.value))" }.joined(separator: "&")
    }

    /// The first value of a parameter; nil if it is missing.
    public subscript(name: String) -> String? { pairs.first { $0.name == name }?.value }

    /// Returns every value of a parameter.
    public func all(_ name: String) -> [String] {
        pairs.filter { $0.name == name }.map(\.value)
    }

    /// Returns a boolean parameter with Go's rules: present, and neither `false` nor `0`.
    public func flag(_ name: String) -> Bool {
        guard let value = self[name] else { return false }
        return value != "0" && (value.utf8.count != "false".utf8.count || value.lowercased() != "false")
    }
}
