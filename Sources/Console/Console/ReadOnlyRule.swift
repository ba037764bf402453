/// What `--read-only` lets through: requests that change nothing and open no connection into a pod.
public enum ReadOnlyRule {
    /// Kinds that are asked by creating them, and are not stored.
    private static let questions: Set<Substring> = [
        "localsubjectaccessreviews", "schedulingsimulations", "selfsubjectaccessreviews", "selfsubjectreviews",
        "selfsubjectrulesreviews", "subjectaccessreviews",
    ]
    /// Subresources that lead into a pod, a service or a node.
    private static let connections: Set<Substring> = ["attach", "exec", "portforward", "proxy"]

    /// - Parameters:
    ///   - method: As in `GET`.
    ///   - target: The path and query at the API server.
    public static func permits(_ method: String, _ target: String) -> Bool {
        let parts = target.prefix { $0 != "?" }.split(separator: "/")
        if let subresource = subresource(parts), connections.contains(subresource) || subresource.contains("%") {
            return false
        }
        switch method {
        case "GET", "HEAD": return true
        case "POST" where parts.last.map(questions.contains) ?? false: return true
        default:
            let query = target.drop { $0 != "?" }.dropFirst().split(separator: "&")
            return query.contains("dryRun=All") && parts.first != "martlet"
        }
    }

    /// The part after an object's name, as in `/apis/GROUP/VERSION/namespaces/NAMESPACE/RESOURCE/NAME/SUBRESOURCE`.
    private static func subresource(_ parts: [Substring]) -> Substring? {
        let resource = Array(parts.dropFirst(parts.first == "apis" ? 3 : 2))
        let place = resource.first == "namespaces" && resource.count > 3 ? 4 : 2
        return place < resource.count ? resource[place] : nil
    }
}
