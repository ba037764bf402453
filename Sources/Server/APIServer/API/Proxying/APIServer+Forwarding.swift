import APIErrors
import Authentication
import Registry

extension APIServer {
    /// Sends a user's request on to another server. The call counts for the user until the response has ended.
    ///
    /// - Throws: 429 at the user's limit, or at one of this server.
    func forward(
        _ request: ForwardedRequest, for user: UserInfo
    ) async throws(APIError) -> Result<APIResponse, ForwardingFailure> {
        guard let forwarder = forwarding.forwarder else {
            return .failure(ForwardingFailure("this server has no client for others"))
        }
        let server: String = request.server.authority
        // Streams may stay open for hours, so waiting for the user's other calls would not help.
        let call = try await registry.outgoing.begin(
            to: server, bytes: request.stream?.heldBytes ?? 0, by: user, patience: .zero)
        var response: APIResponse
        do throws(ForwardingFailure) { response = try await forwarder.forward(request) } catch {
            if error.isLocalLimit { throw .tooManyCalls(to: server) }
            return .failure(error)
        }
        if case .stream(let write) = response.body {
            response.body = .stream { writer in
                defer { extendLifetime(call) }
                try await write(writer)
            }
        }
        return .success(response)
    }
}
