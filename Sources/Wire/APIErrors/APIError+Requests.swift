// Errors about a request, independent of the resource.

extension APIError {
    /// 400.
    public static func badRequest(_ message: String) -> APIError {
        APIError(code: 400, reason: .badRequest, message: message)
    }

    /// 401. The message does not contain what was wrong with the credentials.
    public static let unauthorized =
        APIError(code: 401, reason: .unauthorized, message: "Unauthorized")

    /// 404: no such path, group, version or resource.
    public static let unknownPath = APIError(
        code: 404, reason: .notFound,
        message: "the server could not find the requested resource", details: Details())

    /// 405: the path is known, but not with this HTTP method.
    public static let methodNotAllowed = APIError(
        code: 405, reason: .methodNotAllowed,
        message: "the server does not allow this method on the requested resource",
        details: Details())

    /// 406: the server supports no media type in `Accept`.
    public static func notAcceptable(
        accepted: [String] = mediaTypes
    ) -> APIError {
        let types = accepted.joined(separator: ", ")
        return APIError(
            code: 406, reason: .notAcceptable,
            message: "only the following media types are accepted: \(types)")
    }

    /// 415: the server does not support the body's `Content-Type`.
    public static func unsupportedMediaType(accepted: [String] = mediaTypes) -> APIError {
        let types = accepted.joined(separator: ", ")
        return APIError(
            code: 415, reason: .unsupportedMediaType,
            message: "the body of the request was in an unknown format - "
                + "accepted media types include: \(types)")
    }

    /// 415 for a request without a media type that the path supports.
    public static let unsupportedMediaTypeOfPath = APIError(
        code: 415, reason: .unsupportedMediaType, message: "415: Unsupported Media Type",
        details: Details())

    /// 422 for a request that cannot be executed, without the name of a field.
    public static let unprocessable = APIError(
        code: 422, reason: .invalid,
        message: "the server rejected our request due to an error in our request",
        details: Details())

    /// The media types of objects in requests and responses.
    public static let mediaTypes =
        ["application/json", "application/yaml", "application/vnd.kubernetes.protobuf"]

    /// 410: the client should list again.
    public static func expired(_ message: String) -> APIError {
        APIError(code: 410, reason: .expired, message: message)
    }

    /// 410: a list or watch starts at a compacted revision.
    public static func tooOldResourceVersion(requested: Int64, oldest: Int64) -> APIError {
        expired("too old resource version: \(requested) (\(oldest))")
    }

    /// 410: a list requests a compacted revision.
    public static let expiredList = expired(
        "The resourceVersion for the provided list is too old.")

    /// 410: the revision of a continue token is compacted.
    ///
    /// - Parameter token: Continues after the same key, at the newest revision.
    public static func expiredContinueToken(goingOnWith token: String) -> APIError {
        var error = expired(
            "The provided continue parameter is too old to display a consistent list result. "
                + "You can start a new list without the continue parameter, or use the continue "
                + "token in this response to retrieve the remainder of the results. Continuing "
                + "with the provided token results in an inconsistent list - objects that were "
                + "created, modified, or deleted between the time the first chunk was returned "
                + "and now may show up in the list.")
        error.continueToken = token
        return error
    }

    /// 410: the requested resource was removed permanently.
    public static func gone(_ message: String) -> APIError {
        APIError(code: 410, reason: .gone, message: message)
    }

    /// 413: the body is larger than `bytesMax`.
    public static func requestEntityTooLarge(bytesMax: Int) -> APIError {
        APIError(
            code: 413, reason: .requestEntityTooLarge,
            message: "Request entity too large: limit is \(bytesMax)")
    }

    /// 429: the client should retry after `retryAfterSeconds`.
    public static func tooManyRequests(
        _ message: String = "Too many requests, please try again later.",
        retryAfterSeconds: Int = 1, causes: [Cause] = []
    ) -> APIError {
        APIError(
            code: 429, reason: .tooManyRequests, message: message,
            details: Details(causes: causes, retryAfterSeconds: retryAfterSeconds))
    }

    /// 504: the deadline passed; the operation may still complete.
    public static func timeout(
        _ what: String = "request did not complete within the allotted timeout",
        retryAfterSeconds: Int = 0
    ) -> APIError {
        APIError(
            code: 504, reason: .timeout, message: "Timeout: \(what)",
            details: Details(retryAfterSeconds: retryAfterSeconds))
    }

    /// 503.
    public static func serviceUnavailable(
        _ message: String, retryAfterSeconds: Int? = nil
    ) -> APIError {
        APIError(
            code: 503, reason: .serviceUnavailable, message: message,
            details: retryAfterSeconds.map { Details(retryAfterSeconds: $0) })
    }

    /// 500: an internal error, whose text is also in the causes of the Status.
    public static func internalError(_ what: String) -> APIError {
        APIError(
            code: 500, reason: .internalError, message: "Internal error occurred: \(what)",
            details: Details(causes: [Cause(reason: "", message: what)]))
    }

    /// 500 with only a message, as Kubernetes returns for errors without a Status.
    public static func failure(_ message: String) -> APIError {
        APIError(code: 500, reason: .unknown, message: message)
    }
}
