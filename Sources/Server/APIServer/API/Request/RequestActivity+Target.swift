import APIErrors
import Authentication
import Authorization
import ByteText
import Crashes
import Registry

extension RequestActivity {
    /// - Parameter caller: Nil during authentication.
    init(_ target: borrowing RequestTarget, by caller: UserInfo?) {
        self.init(
            verb: target.verb, user: caller?.name ?? "", group: target.group,
            resource: target.isResource ? target.resource : target.path, subresource: target.subresource ?? "",
            namespace: target.namespace ?? "", name: target.name ?? "")
    }
}

extension APIServer {
    /// Authorizes and answers a request as a ``RequestActivity``.
    ///
    /// A list is encoded while it is sent, so that is part of the activity. Watches and connections can last for days,
    /// and would fill the ``WorkTable``: their activity ends when they are established.
    func tracedResponse(to context: inout RequestContext) async throws(APIError) -> APIResponse {
        let activity = RequestActivity(context.target, by: context.caller)
        var response: APIResponse = try await activity.run { () async throws(APIError) in
            try await authorize(context.target, context.caller, context.request.audit?.ifLogged, context.slot)  // 403
            return try await self.response(to: &context)
        }
        if context.target.verb == "list", case .stream(let write) = response.body {
            response.body = .stream { body in try await activity.run { try await write(body) } }
        }
        return response
    }
}
