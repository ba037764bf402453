import Encodings

/// The paths at which webhooks are called.
enum WebhookPath {
    /// Returns a path as client-go sends it: without double slashes and without one at the end, `..` resolved, and
    /// escaped. Go's HTTP servers answer other paths with a redirect.
    ///
    /// - Source: NewRequest in client-go/rest/request.go, path.Join and url.EscapedPath.
    static func cleaned(_ path: String) -> String {
        var parts: [Substring] = []
        for part in path.split(separator: "/") {
            switch part {
            case ".": continue
            case "..": _ = parts.popLast()
            default: parts.append(part)
            }
        }
        return "/" + parts.map { PercentEncoding.encode(String($0), keeping: isKept) }.joined(separator: "/")
    }

    private static func isKept(_ byte: UInt8) -> Bool {
        PercentEncoding.isUnreserved(byte) || "$&+,:;=@".utf8.contains(byte)
    }
}
