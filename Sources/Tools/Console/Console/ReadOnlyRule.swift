import Authorization
import Encodings

/// What `--read-only` lets through: requests that change nothing and open no connection into a pod.
public enum ReadOnlyRule {
    /// Kinds that are asked by creating them, and are not stored, by their groups.
    private static let questions: [String: Set<String>] = [
        "authentication.k8s.io": ["selfsubjectreviews"],
        "authorization.k8s.io": [
            "localsubjectaccessreviews", "selfsubjectaccessreviews", "selfsubjectrulesreviews", "subjectaccessreviews",
        ],
        "scheduling.martlet.dev": ["schedulingsimulations"],
    ]
    /// Subresources that lead into a pod, a service or a node.
    private static let connections: Set<String> = ["attach", "exec", "portforward", "proxy"]
    /// Subresources whose dry run has no effect. That of `token` returns a token.
    private static let tried: Set<String?> = [nil, "scale", "status"]

    /// - Parameters:
    ///   - method: As in `GET`.
    ///   - target: The path and query at the API server.
    public static func permits(_ method: String, _ target: String, hasBody: Bool) -> Bool {
        let path = String(decoding: target.utf8.prefix { $0 != UInt8(ascii: "?") }, as: UTF8.self)
        let query = QueryParameters(Substring(target.utf8.dropFirst(path.utf8.count + 1)))
        let asked = RequestTarget(method: method, path: path, query: query)
        guard isUnambiguous(path), !connections.contains(asked.subresource ?? "") else { return false }
        if ["GET", "HEAD"].contains(method) { return true }
        guard asked.isResource, tried.contains(asked.subresource) else { return false }
        if asked.verb == "create", questions[asked.group]?.contains(asked.resource) == true { return true }
        // A deletion with a body takes its options from there, and ignores the query.
        return query.all("dryRun") == ["All"] && !(method == "DELETE" && hasBody)
    }

    /// Whether servers and proxies agree on the segments of a path. Some decode before they split, and some resolve dots.
    private static func isUnambiguous(_ path: String) -> Bool {
        !PercentEncoding.segments(of: path).contains { $0 == "." || $0 == ".." || $0.utf8.contains(UInt8(ascii: "/")) }
    }
}
