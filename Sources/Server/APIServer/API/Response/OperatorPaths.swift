public import APIErrors
import Authorization
import Registry

/// Paths under /martlet/, which Kubernetes does not have. Another module serves them, after authentication and
/// authorization.
public protocol OperatorPaths: Sendable {
    /// Returns the response to a request; nil if `path` does not exist.
    ///
    /// - Parameter verb: The HTTP method in lower case.
    /// - Throws: ``APIError``, which is returned as a Status.
    func respond(
        verb: String, path: String, query: QueryParameters
    ) async throws(APIError) -> APIResponse?
}
