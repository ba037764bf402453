import Encodings

/// The parameters of a request's query, percent-decoded and in their original order.
public struct QueryParameters: Sendable, Equatable {
    private var pairs: [(name: String, value: String)] = []

    public static func == (a: Self, b: Self) -> Bool { a.pairs.elementsEqual(b.pairs, by: ==) }

    /// Parses `a=1&b=2`. `+` is a space; an invalid percent sequence is unchanged.
    public init(_ query: Substring) {
        guard !query.isEmpty else { return }
        for part in query.utf8.split(separator: UInt8(ascii: "&")) {
            let equals = part.firstIndex(of: UInt8(ascii: "=")) ?? part.endIndex
            let name = PercentEncoding.decode(Substring(part[..<equals]), plusIsSpace: true)
            let value = PercentEncoding.decode(Substring(part[equals...].dropFirst()), plusIsSpace: true)
            pairs.append((name, value))
        }
    }

    /// Creates parameters that need no decoding.
    public init(_ pairs: [(name: String, value: String)]) { self.pairs = pairs }

    /// The first value of a parameter; nil if it is missing.
    public subscript(name: String) -> String? { pairs.first { $0.name == name }?.value }

    /// Returns every value of a parameter.
    public func all(_ name: String) -> [String] {
        pairs.filter { $0.name == name }.map(\.value)
    }

    /// Returns a boolean parameter with Go's rules: present, and neither `false` nor `0`.
    public func flag(_ name: String) -> Bool {
        guard let value = self[name] else { return false }
        return value.lowercased() != "false" && value != "0"
    }
}
