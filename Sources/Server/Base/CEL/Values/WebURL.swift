import Encodings

/// A URL, parsed as in Go's package `net/url`.
public struct WebURL: Hashable, Sendable {
    /// Why a text is no URL, in the words of Go.
    public struct Failure: Error, Hashable, Sendable, CustomStringConvertible {
        public let description: String
    }

    public private(set) var scheme = ""
    /// `name:password`; nil if there is none.
    public private(set) var user: String?
    /// Includes the port.
    public private(set) var host = ""
    /// Characters that a path can't have are escaped.
    public private(set) var path = ""
    public private(set) var query = ""
    public private(set) var fragment = ""

    /// Parses any URL, including relative ones, like `url.Parse`.
    public init(parsing text: String) throws(Failure) {
        let parts = text.split(separator: "#", maxSplits: 1, omittingEmptySubsequences: false)
        let address = parts.first ?? ""
        do throws(Problem) { try read(address, isRequest: false) } catch { throw error.failure(in: address) }
        guard parts.count > 1 else { return }
        fragment = String(parts[1])
        do throws(Problem) { try Self.checkEscapes(parts[1]) } catch { throw error.failure(in: text[...]) }
    }

    /// Parses an absolute URL or an absolute path, like `url.ParseRequestURI`. Such a text has no fragment.
    public init(parsingRequest text: String) throws(Failure) {
        do throws(Problem) { try read(text[...], isRequest: true) } catch { throw error.failure(in: text[...]) }
    }

    /// Nil for a text that is no URL; see ``init(parsing:)``.
    public init?(_ text: String) { do { try self.init(parsing: text) } catch { return nil } }

    /// Nil for a text that is no URL; see ``init(parsingRequest:)``.
    public init?(request text: String) { do { try self.init(parsingRequest: text) } catch { return nil } }

    // MARK: Parts

    private struct Problem: Error {
        let text: String

        init(_ text: String) { self.text = text }

        func failure(in address: Substring) -> Failure {
            Failure(description: "parse \(String(address).quotedForCEL): \(text)")
        }
    }

    private mutating func read(_ text: Substring, isRequest: Bool) throws(Problem) {
        if text.utf8.contains(where: { $0 < 0x20 || $0 == 0x7F }) {
            throw Problem("net/url: invalid control character in URL")
        }
        if text.isEmpty, isRequest { throw Problem("empty url") }
        if text == "*" {
            path = "*"
            return
        }
        var rest = try readScheme(text)
        if let mark = rest.firstIndex(of: "?") {
            query = String(rest[rest.index(after: mark)...])
            rest = rest[..<mark]
        }
        if !rest.hasPrefix("/") {
            if !scheme.isEmpty { return }  // `mailto:somebody` has neither host nor path
            if isRequest { throw Problem("invalid URI for request") }
            if rest.prefix(while: { $0 != "/" }).contains(":") {
                throw Problem("first path segment in URL cannot contain colon")
            }
        }
        if rest.hasPrefix("//"), !scheme.isEmpty || !isRequest && !rest.hasPrefix("///") {
            let authority = rest.dropFirst(2).prefix { $0 != "/" }
            rest = rest[authority.endIndex...]
            try readAuthority(authority)
        }
        path = try Self.escapedPath(rest)
    }

    /// Returns the text after the scheme.
    private mutating func readScheme(_ text: Substring) throws(Problem) -> Substring {
        guard let end = text.utf8.firstIndex(where: { !Self.isInScheme($0) }), text[end] == ":" else { return text }
        if end == text.startIndex { throw Problem("missing protocol scheme") }
        guard let first = text.utf8.first, Self.isLetter(first) else { return text }
        scheme = text[..<end].lowercased()
        return text[text.index(after: end)...]
    }

    private mutating func readAuthority(_ authority: Substring) throws(Problem) {
        let at = authority.lastIndex(of: "@")
        let host = at.map { authority[authority.index(after: $0)...] } ?? authority
        try Self.check(host: host)
        self.host = String(host)
        guard let at else { return }
        let user = authority[..<at]
        guard user.utf8.allSatisfy({ Self.isUnreserved($0) || "-._:~!$&'()*+,;=%@".utf8.contains($0) }) else {
            throw Problem("net/url: invalid userinfo")
        }
        try Self.checkEscapes(user)
        self.user = String(user)
    }

    private static func check(host: Substring) throws(Problem) {
        var port = host.lastIndex(of: ":").map { host[$0...] } ?? ""
        if host.hasPrefix("[") {
            guard let end = host.lastIndex(of: "]") else { throw Problem("missing ']' in host") }
            port = host[host.index(after: end)...]
        }
        guard port.isEmpty || port.hasPrefix(":") && port.utf8.dropFirst().allSatisfy(isDigit) else {
            throw Problem("invalid port \(String(port).quotedForCEL) after host")
        }
        try checkEscapes(host)
        let wrong = host.unicodeScalars.first { scalar in
            scalar.isASCII && !isUnreserved(UInt8(scalar.value))
                && !"-._~!$&'()*+,;=:[]<>\"%".unicodeScalars.contains(scalar)
        }
        if let wrong { throw Problem("invalid character \(String(wrong).quotedForCEL) in host name") }
    }

    // MARK: Escapes

    private static func isLetter(_ byte: UInt8) -> Bool { 0x61...0x7A ~= byte | 0x20 }
    private static func isDigit(_ byte: UInt8) -> Bool { 0x30...0x39 ~= byte }
    private static func isUnreserved(_ byte: UInt8) -> Bool { isLetter(byte) || isDigit(byte) }
    private static func isInScheme(_ byte: UInt8) -> Bool { isUnreserved(byte) || "+-.".utf8.contains(byte) }

    private static func checkEscapes(_ text: Substring) throws(Problem) {
        for part in text.utf8.split(separator: UInt8(ascii: "%"), omittingEmptySubsequences: false).dropFirst() {
            let digits = part.prefix(2)
            guard digits.count == 2, digits.allSatisfy({ isDigit($0) || 0x61...0x66 ~= $0 | 0x20 }) else {
                throw Problem("invalid URL escape \(("%" + String(decoding: digits, as: UTF8.self)).quotedForCEL)")
            }
        }
    }

    /// Returns a path unchanged if it is escaped already.
    private static func escapedPath(_ text: Substring) throws(Problem) -> String {
        try checkEscapes(text)
        let plain = "-._~$&+,/:;=@".utf8
        if text.utf8.allSatisfy({ isUnreserved($0) || plain.contains($0) || "!'()*[]%".utf8.contains($0) }) {
            return String(text)
        }
        let bytes = PercentEncoding.decodeStrictly(text) ?? []
        return String(
            decoding: PercentEncoding.encode(bytes: bytes) { isUnreserved($0) || plain.contains($0) }, as: UTF8.self)
    }
}

extension WebURL {
    private var portStart: String.Index? {
        guard let colon = host.lastIndex(of: ":") else { return nil }
        if host.hasPrefix("["), let close = host.lastIndex(of: "]"), close > colon { return nil }
        return colon
    }

    public var port: String { portStart.map { String(host[host.index(after: $0)...]) } ?? "" }

    /// The host without port and brackets.
    var hostname: String {
        let name = portStart.map { host[..<$0] } ?? host[...]
        return name.hasPrefix("[") && name.hasSuffix("]") ? String(name.dropFirst().dropLast()) : String(name)
    }

    /// The query parameters with their values.
    var parameters: [(name: String, values: [String])] {
        var parameters: [(name: String, values: [String])] = []
        for pair in query.split(separator: "&") where !pair.contains(";") {
            let parts = pair.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            let texts = parts.compactMap { part in
                PercentEncoding.decodeStrictly(part, plusIsSpace: true).map { String(decoding: $0, as: UTF8.self) }
            }
            guard texts.count == parts.count, let name = texts.first else { continue }
            let value = texts.count > 1 ? texts[1] : ""
            if let index = parameters.firstIndex(where: { $0.name == name }) {
                parameters[index].values.append(value)
            } else {
                parameters.append((name, [value]))
            }
        }
        return parameters
    }
}
