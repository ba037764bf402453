/// The path of a value within free-form JSON: `/spec/containers/0/name`.
///
/// - Source: RFC 6901, with Kubernetes' additions: negative indices count from a list's end, and text before the
///   first slash is ignored.
struct JSONPointer: Sendable {
    let tokens: [String]

    /// No tree is this deep, so a longer path does not exist.
    private static let tokensMax: Int = 16 * InputLimits.depthMax

    /// Nil if the text has no slash, as the whole document is not in a map or list.
    init?(_ text: String) {
        let parts = text.utf8.split(
            separator: UInt8(ascii: "/"), maxSplits: Self.tokensMax, omittingEmptySubsequences: false)
        guard parts.count > 1 else { return nil }
        tokens = parts.dropFirst().map { Self.unescaped(String(Substring($0))) }
    }

    /// `~1` is a slash and `~0` a tilde.
    private static func unescaped(_ token: String) -> String {
        guard token.utf8.contains(UInt8(ascii: "~")) else { return token }
        var bytes: [UInt8] = []
        var isEscaped = false
        for byte in token.utf8 {
            switch (isEscaped, byte) {
            case (false, UInt8(ascii: "~")): isEscaped = true
            case (true, UInt8(ascii: "0")), (true, UInt8(ascii: "1")):
                bytes.append(UInt8(ascii: byte == UInt8(ascii: "0") ? "~" : "/"))
                isEscaped = false
            default:
                if isEscaped { bytes.append(UInt8(ascii: "~")) }
                isEscaped = byte == UInt8(ascii: "~")
                if !isEscaped { bytes.append(byte) }
            }
        }
        if isEscaped { bytes.append(UInt8(ascii: "~")) }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Within 0..<count, or nil.
    static func index(_ token: String, count: Int) -> Int? {
        guard let number = Int(token), number >= -count, number < count else { return nil }
        return number < 0 ? number + count : number
    }
}

extension Value {
    /// Changes the map or list that holds the last element of `path`. Returns false if the path does not exist.
    ///
    /// - Parameter change: Receives the map or list and the last token. Returns false if the change is impossible.
    mutating func change(
        at path: ArraySlice<String>, _ change: (inout Value, String) -> Bool
    ) -> Bool {
        guard let token = path.first else { return false }
        self = opened
        guard path.count > 1 else { return change(&self, token) }
        switch self {
        case .map(var map):
            guard var next = map[token] else { return false }
            self = .null  // so that `map` is the only owner and changes in place
            map[token] = .null
            let isDone = next.change(at: path.dropFirst(), change)
            map[token] = next
            self = .map(map)
            return isDone
        case .list(var list):
            guard let index = JSONPointer.index(token, count: list.count) else { return false }
            self = .null
            let isDone = list[index].change(at: path.dropFirst(), change)
            self = .list(list)
            return isDone
        default: return false
        }
    }
}
