internal import Wire

/// Checks of the addresses of admission and conversion webhooks.
extension ErrorCollector {
    /// Checks a URL such as `https://host/path`.
    mutating func webhookURL(_ field: String, _ text: String) {
        let form = "; desired format: https://host[/path]"
        var rest = text[...]
        var fragment: Substring = ""
        var query: Substring = ""
        if let mark = rest.firstIndex(of: "#") { (rest, fragment) = (rest[..<mark], rest[mark...].dropFirst()) }
        if let mark = rest.firstIndex(of: "?") { (rest, query) = (rest[..<mark], rest[mark...].dropFirst()) }
        let scheme = rest.firstIndex(of: ":").map { rest[..<$0].lowercased() } ?? ""
        if scheme != "https" {
            invalid(field, scheme, "'https' is the only allowed URL scheme\(form)")
        }
        let afterScheme = rest.firstIndex(of: ":").map { rest[$0...].dropFirst() } ?? rest
        let authority =
            afterScheme.hasPrefix("//")
            ? afterScheme.dropFirst(2).prefix { $0 != "/" } : ""
        let user = authority.lastIndex(of: "@").map { authority[..<$0] }
        let host = user.map { authority.dropFirst($0.count + 1) } ?? authority
        if host.isEmpty { invalid(field, "", "host must be specified\(form)") }
        if let user { invalid(field, String(user), "user information is not permitted in the URL") }
        if !fragment.isEmpty { invalid(field, String(fragment), "fragments are not permitted in the URL") }
        if !query.isEmpty { invalid(field, String(query), "query parameters are not permitted in the URL") }
    }

    /// Checks a service reference. Kubernetes reports a missing namespace at the name, and vice versa.
    mutating func webhookService(namespace: String, name: String, port: Int?) {
        if namespace.isEmpty { about("namespace") { $0.required("name") } }
        if name.isEmpty { about("name") { $0.required("namespace") } }
        servicePort("port", port ?? 0)
    }

    mutating func servicePort(_ field: String, _ port: Int) {
        if !(1...65535).contains(port) {
            invalid(field, port, "port is not valid: \(Syntax.rangeProblem(1...65535))")
        }
    }

    /// Checks the path of a URL, whose segments are DNS names.
    mutating func webhookPath(_ field: String, _ path: String) {
        if path.isEmpty || path == "/" { return }
        if path == "//" { return invalid(field, path, "segment[0] may not be empty") }
        if !path.hasPrefix("/") { invalid(field, path, "must start with a '/'") }
        var rest = path.dropFirst()
        if rest.hasSuffix("/") { rest.removeLast() }
        for (index, part) in rest.split(separator: "/", omittingEmptySubsequences: false).enumerated() {
            if part.isEmpty {
                invalid(field, path, "segment[\(index)] may not be empty")
            } else {
                invalid(field, path, Syntax.dnsSubdomain(String(part)).map { "segment[\(index)]: \($0)" })
            }
        }
    }
}
