/// A URL, parsed as in Go's package `net/url`.
public struct WebURL: Hashable, Sendable {
    /// Why a text is no URL. The module Wire describes it in Go's words.
    public struct Failure: Error, Hashable, Sendable {
        public let text: String
        public let problem: Problem
    }

    public enum Problem: Error, Hashable, Sendable {
        case controlCharacter, empty, notForRequests, colonInFirstSegment, missingScheme, invalidUser, missingBracket
        case invalidPort(String)
        case invalidHostCharacter(Unicode.Scalar)
        case invalidEscape(String)
    }

    private enum Rules { case reference, request, lenient }

    public private(set) var scheme = ""
    /// `name:password`; nil if there is none.
    public private(set) var user: String?
    /// Not escaped. Includes the port.
    public private(set) var host = ""
    /// Characters that a path can't have are escaped.
    public private(set) var path = ""
    public private(set) var query = ""
    public private(set) var fragment = ""

    /// Parses any URL, including relative ones, like `url.Parse`.
    public init(parsing text: String) throws(Failure) { try self.init(text, .reference) }

    /// Like ``init(parsing:)``, but the user, the path and an IPv6 zone may have characters that need an escape, such as
    /// a single `%`. Stored objects and configuration files have such URLs.
    public init(parsingLeniently text: String) throws(Failure) { try self.init(text, .lenient) }

    /// Parses an absolute URL or an absolute path, like `url.ParseRequestURI`. Such a text has no fragment.
    public init(parsingRequest text: String) throws(Failure) {
        do throws(Problem) { try read(text[...], .request) } catch { throw Failure(text: text, problem: error) }
    }

    /// Nil for a text that is no URL; see ``init(parsing:)``.
    public init?(_ text: String) { do { try self.init(parsing: text) } catch { return nil } }

    /// Nil for a text that is no URL; see ``init(parsingRequest:)``.
    public init?(request text: String) { do { try self.init(parsingRequest: text) } catch { return nil } }

    /// Nil for a text that is no URL; see ``init(parsingLeniently:)``.
    public init?(lenient text: String) { do { try self.init(parsingLeniently: text) } catch { return nil } }

    // MARK: Parts

    private init(_ text: String, _ rules: Rules) throws(Failure) {
        let parts: [Substring] = text.split(separator: "#", maxSplits: 1, omittingEmptySubsequences: false)
        let address: Substring = parts.first ?? ""
        do throws(Problem) { try read(address, rules) } catch { throw Failure(text: String(address), problem: error) }
        guard parts.count > 1 else { return }
        fragment = String(parts[1])
        do throws(Problem) { try Self.checkEscapes(parts[1], rules) } catch {
            throw Failure(text: text, problem: error)
        }
    }

    private mutating func read(_ text: Substring, _ rules: Rules) throws(Problem) {
        let isRequest: Bool = rules == .request
        if rules != .lenient, text.utf8.contains(where: { $0 < 0x20 || $0 == 0x7F }) { throw .controlCharacter }
        if text.isEmpty, isRequest { throw .empty }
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
            if isRequest { throw .notForRequests }
            if rest.prefix(while: { $0 != "/" }).contains(":") { throw .colonInFirstSegment }
        }
        if rest.hasPrefix("//"), !scheme.isEmpty || !isRequest && !rest.hasPrefix("///") {
            let authority = rest.dropFirst(2).prefix { $0 != "/" }
            rest = rest[authority.endIndex...]
            try readAuthority(authority, rules)
        }
        try Self.checkEscapes(rest, rules)
        path = Self.escapedPath(rest)
    }

    /// Returns the text after the scheme.
    private mutating func readScheme(_ text: Substring) throws(Problem) -> Substring {
        guard let end = text.utf8.firstIndex(where: { !Self.isInScheme($0) }), text[end] == ":" else { return text }
        if end == text.startIndex { throw .missingScheme }
        guard let first = text.utf8.first, Self.isLetter(first) else { return text }
        scheme = text[..<end].lowercased()
        return text[text.index(after: end)...]
    }

    private mutating func readAuthority(_ authority: Substring, _ rules: Rules) throws(Problem) {
        let at = authority.lastIndex(of: "@")
        try readHost(at.map { authority[authority.index(after: $0)...] } ?? authority, rules)
        guard let at else { return }
        let user = authority[..<at]
        let isValid: Bool = user.utf8.allSatisfy { Self.isUnreserved($0) || "-._:~!$&'()*+,;=%@".utf8.contains($0) }
        guard isValid || rules == .lenient else { throw .invalidUser }
        try Self.checkEscapes(user, rules)
        self.user = String(user)
    }

    private mutating func readHost(_ text: Substring, _ rules: Rules) throws(Problem) {
        var port = text.lastIndex(of: ":").map { text[$0...] } ?? ""
        var zoneStart: String.Index?
        if text.hasPrefix("[") {
            guard let end = text.lastIndex(of: "]") else { throw .missingBracket }
            port = text[text.index(after: end)...]
            zoneStart = text.firstRange(of: "%25")?.lowerBound
        }
        guard port.isEmpty || port.hasPrefix(":") && port.utf8.dropFirst().allSatisfy(Self.isDigit) else {
            throw .invalidPort(String(port))
        }
        if rules == .lenient, text.hasPrefix("["), zoneStart == nil {
            host = String(text)
        } else {
            try Self.checkEscapes(text, .reference)
            // Outside of a zone, no ASCII character but `%` may be escaped.
            for part in text[..<(zoneStart ?? text.endIndex)].split(separator: "%", omittingEmptySubsequences: false)
                .dropFirst()
            {
                guard let byte = Hexadecimal.decode(part.prefix(2))?.first, byte >= 0x80 || byte == UInt8(ascii: "%")
                else { throw .invalidEscape("%\(part.prefix(2))") }
            }
            host = PercentEncoding.decode(text)
        }
        let wrong: Unicode.Scalar? = host.unicodeScalars.first { scalar in
            scalar.isASCII && !Self.isUnreserved(UInt8(scalar.value))
                && !"-._~!$&'()*+,;=:[]<>\"%".unicodeScalars.contains(scalar)
        }
        if let wrong { throw .invalidHostCharacter(wrong) }
    }

    // MARK: Escapes

    private static func isLetter(_ byte: UInt8) -> Bool { 0x61...0x7A ~= byte | 0x20 }
    private static func isDigit(_ byte: UInt8) -> Bool { 0x30...0x39 ~= byte }
    private static func isUnreserved(_ byte: UInt8) -> Bool { isLetter(byte) || isDigit(byte) }
    private static func isInScheme(_ byte: UInt8) -> Bool { isUnreserved(byte) || "+-.".utf8.contains(byte) }

    private static func checkEscapes(_ text: Substring, _ rules: Rules) throws(Problem) {
        guard rules != .lenient else { return }
        for part in text.utf8.split(separator: UInt8(ascii: "%"), omittingEmptySubsequences: false).dropFirst() {
            let digits = part.prefix(2)
            guard digits.count == 2, digits.allSatisfy({ isDigit($0) || 0x61...0x66 ~= $0 | 0x20 }) else {
                throw .invalidEscape("%" + String(decoding: digits, as: UTF8.self))
            }
        }
    }

    /// Returns a path unchanged if it is escaped already.
    private static func escapedPath(_ text: Substring) -> String {
        let plain = "-._~$&+,/:;=@".utf8
        let (bytes, isValid) = PercentEncoding.decodedBytes(text)
        if isValid, text.utf8.allSatisfy({ isUnreserved($0) || plain.contains($0) || "!'()*[]%".utf8.contains($0) }) {
            return String(text)
        }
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
    public var hostname: String {
        let name = portStart.map { host[..<$0] } ?? host[...]
        return name.hasPrefix("[") && name.hasSuffix("]") ? String(name.dropFirst().dropLast()) : String(name)
    }

    /// Returns where to connect; nil if there is no host, or no port of 16 bits.
    ///
    /// - Parameter defaultPort: Nil if the URL must have a port.
    public func server(defaultPort: UInt16?) -> (host: String, port: Int)? {
        guard !hostname.isEmpty, let number = port.isEmpty ? defaultPort : UInt16(port) else { return nil }
        return (hostname, Int(number))
    }

    /// The path and the query, as a request has them.
    public var target: String { (path.isEmpty ? "/" : path) + (query.isEmpty ? "" : "?\(query)") }

    /// The user and the password as the value of an Authorization header; nil if there is no user.
    public var basicAuthorization: String? {
        guard let user else { return nil }
        let pair: String = user.contains(":") ? user : "\(user):"
        return "Basic \(Base64.encode(PercentEncoding.decodedBytes(pair[...]).bytes))"
    }

    /// The query parameters with their values.
    public var parameters: [(name: String, values: [String])] {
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
