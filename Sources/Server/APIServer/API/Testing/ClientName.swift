import Authentication
import Authorization

/// Who has sent a request. The clients of a test often share a user, and differ only in their User-Agent.
struct ClientName: Hashable, CustomStringConvertible {
    let user: String
    /// The User-Agent without its version; nil for a component of this process.
    let program: String?

    init(of request: RequestContext) {
        user = request.caller.name
        program = request.sender.map { String($0.userAgent.prefix(80).prefix { $0 != "/" }) }
    }

    /// `manager (kubernetes-admin)`, `deployment-controller`
    var description: String {
        guard let program else { return String(user.trimmingPrefix("system:serviceaccount:kube-system:")) }
        return "\(program.isEmpty ? "no User-Agent" : program) (\(user))"
    }
}

extension RequestTarget {
    /// `deployments.apps`
    var resourceWithGroup: String { group.isEmpty ? resource : "\(resource).\(group)" }
}
