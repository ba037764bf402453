import Transport

extension Kubeconfig {
    /// Has `transmit` send a request as the user, and again if the response is 401 and there is a new credential.
    ///
    /// - Parameter request: Its target follows the path of the server's URL.
    func send<Response>(
        _ request: HTTPClientRequest, mayRepeat: Bool = true, status: (Response) -> Int,
        transmit: (HTTPClientRequest, ClientCredential) async throws(HTTPClientError) -> Response
    ) async throws(HTTPClientError) -> Response {
        let first = try await credential(replacing: nil)
        let response = try await transmit(addressed(request, with: first), first)
        guard status(response) == 401 else { return response }
        let second = try await credential(replacing: first)
        return second != first && mayRepeat ? try await transmit(addressed(request, with: second), second) : response
    }

    private func credential(replacing rejected: ClientCredential?) async throws(HTTPClientError) -> ClientCredential {
        do throws(KubeconfigError) { return try await credentials.current(replacing: rejected) } catch {
            throw .unreachable("no credentials: \(error)")
        }
    }

    private func addressed(_ request: HTTPClientRequest, with credential: ClientCredential) -> HTTPClientRequest {
        var request = request
        request.target = pathPrefix + request.target
        if let authorization = credential.authorization { request.headers.set("authorization", authorization) }
        return request
    }
}
