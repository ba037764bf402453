import Authorization
import Registry
import Synchronization
import Wire

extension APIRequest {
    /// Whether to indent JSON: the client asks for it, or is curl, Wget or a browser, which show
    /// responses to people unchanged.
    func wantsIndentation(_ query: QueryParameters) -> Bool {
        if let asked = query["pretty"], !asked.isEmpty {
            return ["1", "t", "T", "TRUE", "true", "True"].contains(asked)
        }
        let agent = header("user-agent").utf8
        if agent.starts(with: "curl".utf8) || agent.starts(with: "Wget".utf8) || agent.starts(with: "Mozilla/5.0".utf8)
        {
            return true
        }
        let accept = header("accept")
        return accept.utf8.contains(UInt8(ascii: "=")) && AcceptHeader.read(accept).wantsIndentation
    }
}

extension APIResponse {
    /// Indents JSON. Watches are left unchanged, since each of their events is one line.
    mutating func indent() {
        guard contentType.hasPrefix("application/json"), !isForwarded else { return }
        switch body {
        case .bytes(let bytes): body = .bytes(IndentingWriter.indented(bytes))
        case .stream(let write):
            body = .stream { writer in try await write(IndentingWriter(writer)) }
        case .watch: break
        }
    }
}

/// Indents the JSON that is written to it. Each part must end after a value or a separator.
private final class IndentingWriter: BodyWriter {
    private let writer: any BodyWriter
    private let depth = Mutex(0)

    init(_ writer: any BodyWriter) { self.writer = writer }

    func write(_ bytes: [UInt8]) async throws {
        try await writer.write(depth.withLock { Self.indented(bytes, depth: &$0) })
    }

    static func indented(_ bytes: [UInt8]) -> [UInt8] {
        var depth = 0
        return indented(bytes, depth: &depth)
    }

    private static func indented(_ bytes: [UInt8], depth: inout Int) -> [UInt8] {
        var writer = ByteWriter(capacity: bytes.count * 2)
        bytes.withRawSpan { writer.append(indented: $0, depth: &depth) }
        return writer.array()
    }
}
