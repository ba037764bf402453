import Encodings
internal import Wire

/// Checks of the addresses of admission and conversion webhooks.
extension ErrorCollector {
    /// Checks a URL such as `https://host/path`.
    mutating func webhookURL(_ field: String, _ text: String) {
        let form = "; desired format: https://host[/path]"
        let url: WebURL
        do throws(WebURL.Failure) { url = try WebURL(parsing: text) } catch {
            return required(field, "url must be a valid URL: \(error)\(form)")
        }
        if url.scheme != "https" { invalid(field, url.scheme, "'https' is the only allowed URL scheme\(form)") }
        if url.host.isEmpty { invalid(field, "", "host must be specified\(form)") }
        if let user = url.user { invalid(field, user, "user information is not permitted in the URL") }
        if !url.fragment.isEmpty { invalid(field, url.fragment, "fragments are not permitted in the URL") }
        if !url.query.isEmpty { invalid(field, url.query, "query parameters are not permitted in the URL") }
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
