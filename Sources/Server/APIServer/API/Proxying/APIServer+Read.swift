import APIErrors
public import Authentication
import Registry
import Timeouts
public import Wire

extension APIServer {
    /// Answers a GET by a component of this process with JSON. Authentication is skipped; authorization is not.
    ///
    /// - Parameter path: With the query, escaped.
    /// - Throws: The error of the response, or a timeout.
    public func read(_ path: String, as caller: UserInfo) async throws(APIError) -> Value {
        let request = APIRequest(
            method: "GET", target: path, headers: HeaderFields([("accept", "application/json")]),
            credentials: Credentials(), body: { [] })
        var context = RequestContext(request, registry.resources.current)
        context.caller = caller
        context.slot = try await place(for: context.target, by: caller, listLimit: nil)
        defer { context.slot?.release() }
        try await permit(context.target, caller, context.slot)
        let answer = await within(Self.readTimeout) { [context] () -> Result<Value, APIError> in
            do throws(APIError) {
                var context = context
                let response = try await self.response(to: &context)
                return .success(try await response.json(upTo: Self.readBytesMax))
            } catch { return .failure(error) }
        }
        guard let answer else { throw .timeout() }
        return try answer.get()
    }

    private static let readTimeout = Duration.seconds(30)
    private static let readBytesMax = 64 << 20
}
