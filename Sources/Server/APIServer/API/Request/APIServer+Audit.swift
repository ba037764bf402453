import APIErrors
import Audit
import Authentication
import Authorization
import Registry
import Wire

extension APIServer {
    /// Begins the record of an HTTP request, if there is an audit log.
    func beginAudit(of context: inout RequestContext) {
        guard let audit else { return }
        let request = context.request
        let query = request.query.isEmpty ? "" : "?\(request.query)"
        let source = AuditRecord.Source(
            requestURI: "\(request.path)\(query)", sourceIPs: request.sourceIPs,
            userAgent: request.headers.values("user-agent").first ?? "")
        let asked = request.headers.values("audit-id").first ?? ""
        let environment = registry.environment
        context.request.audit = AuditRecord(
            audit, id: asked.isEmpty ? environment.makeUID() : asked, context.target, source, now: environment.now)
    }

    /// Begins the record of a request that does not come over HTTP. Nil if it is not logged.
    func beginAudit(of target: RequestTarget, by caller: UserInfo, userAgent: String = "") async throws(APIError)
        -> AuditRecord?
    {
        guard let audit else { return nil }
        let environment = registry.environment
        let record = AuditRecord(
            audit, id: environment.makeUID(), target,
            AuditRecord.Source(requestURI: target.resourcePath, userAgent: userAgent), now: environment.now)
        try await record.begin(by: caller)
        guard let logged = record.ifLogged else { return nil }
        logged.record(await decision(on: target, caller))
        return logged
    }

    /// Returns when all events so far are written, or when that takes too long.
    public func flushAuditLog() async { await audit?.flush() }
}

extension APIRequest {
    /// The addresses of the client and of proxies, of which only the last is certain.
    ///
    /// - Source: SourceIPs in apimachinery/pkg/util/net/http.go.
    fileprivate var sourceIPs: [String] {
        var found = (headers.values("x-forwarded-for").first ?? "").split(separator: ",").map { String(trimmed($0)) }
            .filter { IPAddress($0) != nil }
        let real = headers.values("x-real-ip").first ?? ""
        if IPAddress(real) != nil, !found.contains(real) { found.append(real) }
        if let peer, found.last != peer { found.append(peer) }
        return found
    }

    /// The client's address without its port.
    private var peer: String? {
        guard let colon = remoteAddress.lastIndex(of: ":") else { return nil }
        let host = remoteAddress[..<colon]
        return String(host.hasPrefix("[") ? host.dropFirst().dropLast() : host)
    }
}

extension RequestTarget {
    /// The path that an HTTP request would have.
    fileprivate var resourcePath: String {
        var parts = group.isEmpty ? ["", "api", version] : ["", "apis", group, version]
        if let namespace, resource != "namespaces" { parts += ["namespaces", namespace] }
        parts += [resource] + [name, subresource].compactMap { $0 }
        return parts.joined(separator: "/") + (verb == "watch" ? "?watch=true" : "")
    }
}
