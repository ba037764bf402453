public import Authentication
import Registry
import Wire

/// Who sends a request from outside of this process, or all operations of a batch.
public final class RequestSender: Sendable {
    enum Identity {
        case credentials(Credentials)
        /// By the request that has brought the batch.
        case authenticated(UserInfo)
    }

    let identity: Identity
    /// The header fields that ask to act as another user.
    let impersonation: [(name: String, value: String)]
    /// Nil if there is no connection to charge.
    let connection: ConnectionShare?
    /// The addresses of the client and of proxies, of which only the last is certain.
    let sourceIPs: [String]
    let userAgent: String

    /// Each operation of a batch repeats the addresses in its audit events.
    private static let repeatedAddressesMax: Int = 32

    /// - Parameter isAudited: Whether to read what only the audit log, test clusters and batches need.
    init(_ request: APIRequest, isAudited: Bool) {
        identity = .credentials(request.credentials)
        impersonation = request.headers.fields(prefix: "impersonate-")
        connection = request.connection
        sourceIPs = isAudited ? request.sourceIPs : []
        userAgent = isAudited ? request.headers.values("user-agent").first ?? "" : ""
    }

    /// The sender of the operations in a request that `user` has sent as `sender`.
    public init(ofOperationsBy user: UserInfo, as sender: RequestSender? = nil, userAgent: String = "") {
        identity = .authenticated(user)
        impersonation = sender?.impersonation ?? []
        connection = nil
        sourceIPs = sender?.sourceIPs.suffix(Self.repeatedAddressesMax) ?? []
        self.userAgent = userAgent
    }
}

extension APIRequest {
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
