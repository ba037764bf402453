internal import Wire

extension FieldError {
    /// Returns the errors in a path with a domain before it: `example.com/a/path`.
    public static func problems(ofDomainPath text: String, at field: String) -> [FieldError] {
        if text.isEmpty { return [FieldError(.required, field: field)] }
        func invalid(_ value: String, _ detail: String) -> FieldError {
            FieldError(.invalid, field: field, value: value, detail: detail)
        }
        let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
        guard parts.count == 2, !parts[0].isEmpty, !parts[1].isEmpty else {
            return [invalid(text, #"must be a domain-prefixed path (such as "acme.io/foo")"#)]
        }
        var errors = Syntax.dnsSubdomain(parts[0]).map { invalid(parts[0], $0) }
        let isPath = parts[1].utf8.allSatisfy { byte in
            Syntax.isAlphanumeric(byte) || "/-._~%!$&'()*+,;=:".utf8.contains(byte)
        }
        if !isPath {
            errors.append(
                invalid(
                    parts[1],
                    "Invalid path (regex used for validation is '[A-Za-z0-9/\\-._~%!$&'()*+,;=:]+')"))
        }
        return errors
    }
}
