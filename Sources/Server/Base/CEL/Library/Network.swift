import Encodings
internal import Wire

extension Library {
    /// Kubernetes' functions for URLs and addresses.
    static let network = Library(
        signatures: """
            url(string) url
            isURL(string) bool
            .getScheme(url) string
            .getHost(url) string
            .getHostname(url) string
            .getPort(url) string
            .getEscapedPath(url) string
            .getQuery(url) map(string, list(string))
            ip(string) ip
            isIP(string) bool
            ip.isCanonical(string) bool
            .family(ip) int
            .isUnspecified(ip) bool
            .isLoopback(ip) bool
            .isLinkLocalMulticast(ip) bool
            .isLinkLocalUnicast(ip) bool
            .isGlobalUnicast(ip) bool
            cidr(string) cidr
            isCIDR(string) bool
            .containsIP(cidr, string) bool
            .containsIP(cidr, ip) bool
            .containsCIDR(cidr, string) bool
            .containsCIDR(cidr, cidr) bool
            .ip(cidr) ip
            .prefixLength(cidr) int
            .masked(cidr) cidr
            """,
        functions: [
            "url": { (a) throws(EvaluationError) in
                let text = try text(a[0])
                do throws(WebURL.Failure) {
                    _ = try WebURL(parsingRequest: text)
                    return .url(try WebURL(parsing: text))
                } catch { throw EvaluationError("URL parse error during conversion from string: \(error)") }
            },
            "isURL": { (a) throws(EvaluationError) in .bool(WebURL(request: try text(a[0])) != nil) },
            "getScheme": { (a) throws(EvaluationError) in .string(try url(a[0]).scheme) },
            "getHost": { (a) throws(EvaluationError) in .string(try url(a[0]).host) },
            "getHostname": { (a) throws(EvaluationError) in .string(try url(a[0]).hostname) },
            "getPort": { (a) throws(EvaluationError) in .string(try url(a[0]).port) },
            "getEscapedPath": { (a) throws(EvaluationError) in .string(try url(a[0]).path) },
            "getQuery": { (a) throws(EvaluationError) in
                var map = CELMap()
                for (name, values) in try url(a[0]).parameters {
                    _ = try map.insert(.string(name), .list(CELList(values.map(CELValue.string))))
                }
                return .map(map)
            },
            "ip": { (a) throws(EvaluationError) in
                if case .cidr(let range) = a[0] { return .ip(range.address) }
                return .ip(try ip(a[0]))
            },
            "isIP": { (a) throws(EvaluationError) in .bool(IPAddress(try text(a[0])) != nil) },
            "ip.isCanonical": { (a) throws(EvaluationError) in .bool(try ip(a[0]).description == text(a[0])) },
            "family": { (a) throws(EvaluationError) in .int(try ip(a[0]).bytes.count == 4 ? 4 : 6) },
            "isUnspecified": { (a) throws(EvaluationError) in .bool(try ip(a[0]).isUnspecified) },
            "isLoopback": { (a) throws(EvaluationError) in .bool(try ip(a[0]).isLoopback) },
            "isLinkLocalMulticast": { (a) throws(EvaluationError) in .bool(try ip(a[0]).isLinkLocalMulticast) },
            "isLinkLocalUnicast": { (a) throws(EvaluationError) in .bool(try ip(a[0]).isLinkLocalUnicast) },
            "isGlobalUnicast": { (a) throws(EvaluationError) in .bool(try ip(a[0]).isGlobalUnicast) },
            "cidr": { (a) throws(EvaluationError) in .cidr(try cidr(a[0])) },
            "isCIDR": { (a) throws(EvaluationError) in .bool(AddressRange(try text(a[0])) != nil) },
            "containsIP": { (a) throws(EvaluationError) in .bool(try cidr(a[0]).contains(ip(a[1]))) },
            "containsCIDR": { (a) throws(EvaluationError) in
                let (range, other) = (try cidr(a[0]), try cidr(a[1]))
                return .bool(range.prefixLength <= other.prefixLength && range.contains(other.address))
            },
            "prefixLength": { (a) throws(EvaluationError) in .int(Int64(try cidr(a[0]).prefixLength)) },
            "masked": { (a) throws(EvaluationError) in .cidr(try cidr(a[0]).masked) },
        ])

    private static func url(_ value: CELValue) throws(EvaluationError) -> WebURL {
        guard case .url(let url) = value else { throw .noSuchOverload }
        return url
    }

    private static func ip(_ value: CELValue) throws(EvaluationError) -> IPAddress {
        if case .ip(let address) = value { return address }
        let text = try text(value)
        guard let address = IPAddress(text) else {
            throw EvaluationError(
                "IP Address \(text.quotedForCEL) parse error during conversion from string: "
                    + "ParseAddr(\(text.quotedForCEL)): unable to parse IP")
        }
        return address
    }

    private static func cidr(_ value: CELValue) throws(EvaluationError) -> AddressRange {
        if case .cidr(let range) = value { return range }
        let text = try text(value)
        guard let range = AddressRange(text) else {
            throw EvaluationError(
                "network address parse error during conversion from string: network address parse "
                    + "error during conversion from string: netip.ParsePrefix(\(text.quotedForCEL)): no '/'")
        }
        return range
    }
}
