import APIErrors
public import Authentication
import Kubernetes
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
        let answer = await within(Self.readTimeout) { () -> Result<Value, APIError> in
            do throws(APIError) {
                return .success(try await self.respond(to: request, as: caller).json(upTo: Self.readBytesMax))
            } catch { return .failure(error) }
        }
        guard let answer else { throw .timeout() }
        return try answer.get()
    }

    /// Executes a request of a component of this process. Authentication is skipped; authorization is not.
    ///
    /// - Throws: A timeout if the response does not begin in time.
    package func respond(to request: APIRequest, as caller: UserInfo) async throws(APIError) -> APIResponse {
        let response: APIResponse? = await within(Self.readTimeout) {
            var context = RequestContext(request, from: nil)
            context.user = caller
            return await self.respond(to: request, &context)
        }
        guard let response else { throw .timeout() }
        return response
    }

    /// Whether an extension API server has the objects of a kind.
    package func isAggregated(_ type: MessageType) -> Bool {
        type.isCustom && registry.resources.current.remote.api(path: "/apis/\(type.apiVersion)") != nil
    }

    /// Whether `--runtime-config` has disabled all versions of a kind.
    package func isDisabled(_ type: MessageType) -> Bool {
        registry.resources.current.optionalAPIs.isWhollyDisabled(type)
    }

    private static let readTimeout = Duration.seconds(30)
    private static let readBytesMax = 64 << 20
}
