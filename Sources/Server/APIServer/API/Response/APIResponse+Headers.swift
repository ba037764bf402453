import Wire

extension APIResponse {
    /// Adds the headers of every response: Cache-Control, unless it is set, and Audit-ID.
    mutating func addCommonHeaders(auditID: () -> String) {
        if !headers.contains(where: { $0.name == "cache-control" }) {
            headers.append(("cache-control", "no-cache, private"))
        }
        // An aggregated API server has set it.
        if headers.contains(where: { $0.name == "audit-id" }) { return }
        headers.append(("audit-id", auditID()))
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
