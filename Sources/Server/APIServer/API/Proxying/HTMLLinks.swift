import Registry

/// Rewrites the links of a page that arrives in parts, so that a browser follows them through this server.
///
/// Only tags are read. All else, also malformed HTML, passes unchanged.
struct HTMLLinks {
    /// The attributes that hold a URL, by element.
    ///
    /// - Source: the HTML standard's index of attributes.
    private static let attributes: [String: Set<String>] = [
        "a": ["href"], "applet": ["codebase"], "area": ["href"], "audio": ["src"], "base": ["href"],
        "blockquote": ["cite"], "body": ["background"], "button": ["formaction"], "command": ["icon"], "del": ["cite"],
        "embed": ["src"], "form": ["action"], "frame": ["longdesc", "src"], "head": ["profile"], "html": ["manifest"],
        "iframe": ["longdesc", "src"], "img": ["longdesc", "src", "usemap"], "input": ["formaction", "src", "usemap"],
        "ins": ["cite"], "link": ["href"], "object": ["classid", "codebase", "data", "usemap"], "q": ["cite"],
        "script": ["src"], "source": ["src"], "video": ["poster", "src"],
    ]
    /// A tag that is longer passes unchanged.
    static let tagBytesMax = 65_536

    private enum Place: Equatable {
        case text
        case comment
        /// Within `<script>` or `<style>`, up to the end tag of that name.
        case code(endTag: [UInt8])
    }

    private let rewrite: (String) -> String
    private var place = Place.text
    /// The beginning of something that has not arrived whole.
    private var pending: [UInt8] = []

    /// - Parameter rewrite: Returns the new URL for one of the page.
    init(_ rewrite: @escaping (String) -> String) { self.rewrite = rewrite }

    /// Returns what can be sent of the page so far.
    mutating func add(_ bytes: [UInt8]) -> [UInt8] {
        pending += bytes
        var output: [UInt8] = []
        var rest = pending[...]
        while !rest.isEmpty, step(&rest, &output) {}
        pending = Array(rest)
        return output
    }

    /// Returns the rest after the end of the page.
    mutating func finish() -> [UInt8] {
        defer { pending = [] }
        return pending
    }

    /// Moves bytes to the output. Returns false if more are needed.
    private mutating func step(_ rest: inout ArraySlice<UInt8>, _ output: inout [UInt8]) -> Bool {
        switch place {
        case .comment: return pass(to: Array("-->".utf8), &rest, &output)
        case .code(let endTag): return pass(to: endTag, &rest, &output)
        case .text: break
        }
        let start = rest.firstIndex(of: UInt8(ascii: "<")) ?? rest.endIndex
        output += rest[..<start]
        rest = rest[start...]
        guard rest.count >= 4 else { return false }
        if rest.starts(with: "<!--".utf8) {
            place = .comment
            return true
        }
        let next = Self.lowercased(rest[rest.startIndex + 1])
        let isTag = (97...122).contains(next) || next == UInt8(ascii: "/")
        guard isTag, let end = Self.endOfTag(rest) else {
            guard !isTag || rest.count > Self.tagBytesMax else { return false }
            // A long tag passes at once: each `<` within it would be searched for an end again.
            let passed = rest.prefix(isTag ? Self.tagBytesMax : 1)
            output += passed
            rest = rest[passed.endIndex...]
            return true
        }
        let tag = rest[..<end]
        rest = rest[end...]
        output += rewritten(tag)
        return true
    }

    /// Passes what stands before the end of a comment or of code. The end itself holds no link: it passes as text.
    private mutating func pass(to end: [UInt8], _ rest: inout ArraySlice<UInt8>, _ output: inout [UInt8]) -> Bool {
        guard let start = Self.find(end, in: rest) else { return hold(end.count - 1, &rest, &output) }
        output += rest[..<start]
        rest = rest[start...]
        place = .text
        return true
    }

    /// Passes all but the last bytes, with which the end may begin.
    private func hold(_ count: Int, _ rest: inout ArraySlice<UInt8>, _ output: inout [UInt8]) -> Bool {
        output += rest.dropLast(count)
        rest = rest.suffix(count)
        return false
    }

    private static func find(_ text: [UInt8], in bytes: ArraySlice<UInt8>) -> Int? {
        guard let first = text.first, bytes.count >= text.count else { return nil }
        return (bytes.startIndex...(bytes.endIndex - text.count)).first { start in
            bytes[start] == first && zip(bytes[start...], text).allSatisfy { lowercased($0) == $1 }
        }
    }

    private static func lowercased(_ byte: UInt8) -> UInt8 { (65...90).contains(byte) ? byte + 32 : byte }

    private static func isSpace(_ byte: UInt8) -> Bool { [9, 10, 12, 13, 32].contains(byte) }

    /// Returns the index after `>`, which may also stand in a quoted value.
    private static func endOfTag(_ bytes: ArraySlice<UInt8>) -> Int? {
        var quote: UInt8?
        var followsEquals = false
        for index in bytes.indices {
            let byte = bytes[index]
            if let open = quote {
                if byte == open { quote = nil }
            } else if byte == UInt8(ascii: ">") {
                return index + 1
            } else if !isSpace(byte) {
                // Elsewhere, as in `title=it's`, a quote is a letter like others.
                if followsEquals, byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "'") { quote = byte }
                followsEquals = byte == UInt8(ascii: "=")
            }
        }
        return nil
    }

    /// Returns a tag with new values of the attributes that hold URLs.
    private mutating func rewritten(_ tag: ArraySlice<UInt8>) -> [UInt8] {
        var reader = TagReader(tag)
        let element = reader.name()
        if ["script", "style"].contains(element) { place = .code(endTag: Array("</\(element)".utf8)) }
        guard let names = Self.attributes[element] else { return Array(tag) }
        var output: [UInt8] = []
        var copied = tag.startIndex
        while let (name, value) = reader.attribute() {
            guard names.contains(name) else { continue }
            let url = String(decoding: tag[value], as: UTF8.self)
            let new = rewrite(url)
            guard new != url else { continue }
            output += tag[copied..<value.lowerBound]
            output += new.utf8
            copied = value.upperBound
        }
        return output + tag[copied...]
    }

    /// Reads a start tag: `<a href="/b" download>`.
    private struct TagReader {
        private let tag: ArraySlice<UInt8>
        private var index: Int

        init(_ tag: ArraySlice<UInt8>) { (self.tag, index) = (tag, tag.startIndex + 1) }

        private mutating func take(while condition: (UInt8) -> Bool) -> Range<Int> {
            let start = index
            while index < tag.endIndex, condition(tag[index]) { index += 1 }
            return start..<index
        }

        private static func endsName(_ byte: UInt8) -> Bool {
            isSpace(byte) || [UInt8(ascii: "="), UInt8(ascii: ">"), UInt8(ascii: "/")].contains(byte)
        }

        /// The name in lower case; empty for an end tag.
        mutating func name() -> String {
            String(decoding: tag[take { !Self.endsName($0) }].map(lowercased), as: UTF8.self)
        }

        /// The next attribute and where its value stands, without quotes.
        mutating func attribute() -> (name: String, value: Range<Int>)? {
            _ = take { isSpace($0) || $0 == UInt8(ascii: "/") || $0 == UInt8(ascii: "=") }
            let name = name()
            guard !name.isEmpty else { return nil }
            _ = take(while: isSpace)
            guard index < tag.endIndex, tag[index] == UInt8(ascii: "=") else { return (name, index..<index) }
            index += 1
            _ = take(while: isSpace)
            guard index < tag.endIndex, [UInt8(ascii: "\""), UInt8(ascii: "'")].contains(tag[index]) else {
                return (name, take { !isSpace($0) && $0 != UInt8(ascii: ">") })
            }
            let quote = tag[index]
            index += 1
            let value = take { $0 != quote }
            index += 1
            return (name, value)
        }
    }
}

extension APIResponse {
    /// Returns the response with the links of a page rewritten; any other response unchanged.
    func rewritingLinks(_ rewrite: @escaping @Sendable (String) -> String) -> APIResponse {
        let type = contentType.prefix { $0 != ";" }
        let isEncoded = headers.contains { $0.name == "content-encoding" }
        guard trimmed(type).lowercased() == "text/html", !isEncoded, case .stream(let write) = body else { return self }
        var response = self
        response.headers.removeAll { $0.name == "content-length" }
        response.body = .stream { writer in
            let page = RewrittenPage(writer, HTMLLinks(rewrite))
            try await write(page)
            try await page.finish()
        }
        return response
    }
}

private actor RewrittenPage: BodyWriter {
    private let writer: any BodyWriter
    private var links: HTMLLinks

    init(_ writer: any BodyWriter, _ links: sending HTMLLinks) { (self.writer, self.links) = (writer, links) }

    func write(_ bytes: [UInt8]) async throws {
        let ready = links.add(bytes)
        if !ready.isEmpty { try await writer.write(ready) }
    }

    func finish() async throws {
        let rest = links.finish()
        if !rest.isEmpty { try await writer.write(rest) }
    }
}
