import Wire

extension APIResponse {
    /// Adds the headers of every response: Cache-Control, unless it is set, and Audit-ID, which is
    /// the one of the request or a new one.
    mutating func addCommonHeaders(to request: APIRequest, makeID: () -> String) {
        if !headers.contains(where: { $0.name == "cache-control" }) {
            headers.append(("cache-control", "no-cache, private"))
        }
        // An aggregated API server has set it.
        if headers.contains(where: { $0.name == "audit-id" }) { return }
        let asked = request.headers.values("audit-id").first ?? ""
        headers.append(("audit-id", asked.isEmpty ? makeID() : asked))
    }

    /// Adds a Warning header.
    mutating func warn(_ text: String) {
        var quoted = ""
        for scalar in text.unicodeScalars {
            if scalar == "\"" || scalar == "\\" { quoted += "\\" }
            quoted.unicodeScalars.append(scalar.value < 32 ? " " : scalar)
        }
        headers.append(("warning", "299 - \"\(quoted)\""))
    }
}
