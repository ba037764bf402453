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
        let environment = registry.environment
        context.request.audit = AuditRecord(
            audit, id: context.options.auditID ?? environment.makeUID(), context.target,
            context.prepared?.source ?? AuditRecord.Source(context.request), now: environment.now)
    }

    /// Begins the record of a request that does not come over HTTP. Nil if it is not logged.
    func beginAudit(of target: RequestTarget, by caller: UserInfo, userAgent: String = "") async throws(APIError)
        -> AuditRecord?
    {
        guard let audit else { return nil }
        let environment = registry.environment
        let record = AuditRecord(
            audit, id: environment.makeUID(), target,
            AuditRecord.Source(userAgent: userAgent), now: environment.now)
        try await record.begin(by: caller)
        return record.ifLogged
    }

    /// Returns when all events so far are written, or when that takes too long.
    public func flushAuditLog() async { await audit?.flush() }
}

extension AuditRecord.Source {
    init(_ request: APIRequest) {
        self.init(
            query: request.query, sourceIPs: request.sourceIPs,
            userAgent: request.headers.values("user-agent").first ?? "")
    }
}

extension APIRequest {
    /// The addresses of the client and of proxies, of which only the last is certain.
    ///
    /// - Source: SourceIPs in apimachinery/pkg/util/net/http.go.
    fileprivate var sourceIPs: [String] {
        var found = (headers.values("x-forwarded-for").first ?? "").split(separator: ",").map { String(trimmed($0)) }
            .filter { IPAddress($0) != nil }
        let real = headers.values("x-real-ip").first ?? ""
        if !real.isEmpty, IPAddress(real) != nil, !found.contains(real) { found.append(real) }
        if let peer, found.last != peer { found.append(peer) }
        return found
    }

    /// The client's address without its port.
    private var peer: String? {
        guard let colon = remoteAddress.utf8.lastIndex(of: UInt8(ascii: ":")) else { return nil }
        let host = remoteAddress[..<colon]
        return String(host.utf8.first == UInt8(ascii: "[") ? host.dropFirst().dropLast() : host)
    }
}
