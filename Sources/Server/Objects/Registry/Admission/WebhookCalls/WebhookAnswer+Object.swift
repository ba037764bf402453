import APIErrors
import Kubernetes
import Wire

extension WebhookAnswer {
    /// An object with its apiVersion and kind, which may be missing.
    struct Received {
        let tree: Message
        let apiVersion: String
        let kind: String

        /// The kind in messages: `admission.k8s.io/v1, Kind=AdmissionReview`, or `/, Kind=`.
        var kindText: String {
            "\(apiVersion.contains("/") ? apiVersion : "/\(apiVersion)"), Kind=\(kind)"
        }
    }

    /// Returns the object of a kind in the response.
    ///
    /// - Parameter apiVersion: The requested version.
    /// - Throws: ``WebhookFailure`` with the message of Kubernetes' client.
    func object(
        as type: MessageType, apiVersion: String
    ) throws(WebhookFailure) -> Received {
        guard (200...206).contains(status) else { throw WebhookFailure(statusMessage) }
        guard !body.isEmpty else {
            let type = contentType.isEmpty ? "application/json" : contentType
            throw WebhookFailure(
                "0-length response with status code: \(status) and content type: \(type)")
        }
        do throws(DecodeError) {
            let decoded = try ObjectCodec.decode(
                body, isJSON ? .json : .yaml, default: type, apiVersion: apiVersion, bytesMax: Self.bytesMax)
            guard decoded.object.type === type, decoded.apiVersion == apiVersion else {
                throw .unknownKind(apiVersion: decoded.apiVersion, kind: decoded.kind)
            }
            guard isJSON, let header = try? body.withRawSpan({ try JSONHeader($0, bytesMax: Self.bytesMax) }) else {
                return Received(tree: decoded.object, apiVersion: apiVersion, kind: type.kind)
            }
            return Received(
                tree: decoded.object, apiVersion: header.apiVersion, kind: header.kind)
        } catch {
            throw WebhookFailure(Self.text(error, type, apiVersion))
        }
    }

    /// Whether Kubernetes would parse the body as JSON and not as YAML.
    private var isJSON: Bool {
        body.first { ![9, 10, 13, 32].contains($0) } == UInt8(ascii: "{")
    }

    private static func text(
        _ error: DecodeError, _ type: MessageType, _ apiVersion: String
    ) -> String {
        switch error {
        case .unrecognized(let why), .malformed(let why, _, _): return why
        case .tooBig: return "the response is larger than \(bytesMax) bytes"
        case .unknownKind(let version, let kind):
            guard kind == type.kind, version.hasPrefix("\(type.group)/") else {
                return "no kind \(kind.quoted) is registered for version \(version.quoted) "
                    + "in scheme \"martlet\""
            }
            let (given, wanted) = (
                version.dropFirst(type.group.count + 1),
                apiVersion.dropFirst(type.group.count + 1)
            )
            return "converting (\(given).\(kind)) to (\(wanted).\(kind)): unknown conversion"
        }
    }

    /// The message of Kubernetes' client for an HTTP error status.
    private var statusMessage: String {
        if let message = messageOfStatus { return message }
        let isText = contentType.isEmpty || contentType.hasPrefix("text/")
        var text = String(decoding: body.prefix(Self.messageBytesMax), as: UTF8.self)
        while text.last?.isWhitespace == true { text.removeLast() }
        while text.first?.isWhitespace == true { text.removeFirst() }
        let message = isText ? text : "unknown"
        switch status {
        case 400: return "the server rejected our request for an unknown reason"
        case 401: return "the server has asked for the client to provide credentials"
        case 403, 415: return message
        case 404: return "the server could not find the requested resource"
        case 405: return "the server does not allow this method on the requested resource"
        case 406:
            return ["", "unknown"].contains(message)
                ? "the server was unable to respond with a content type that the client supports"
                : message
        case 409: return "the server reported a conflict"
        case 422: return "the server rejected our request due to an error in our request"
        case 429:
            return "the server has received too many requests and has asked us to try again later"
        case 503: return "the server is currently unable to handle the request"
        case 504:
            return "the server was unable to return a response in the time allotted, "
                + "but may still be processing the request"
        case 500...:
            return "an error on the server (\(message.quoted)) has prevented the request from succeeding"
        default:
            return "the server responded with the status code \(status) "
                + "but did not return more information"
        }
    }

    /// The largest part of a response body in a message.
    private static let messageBytesMax = 2048

    /// The message of a Status with an error.
    private var messageOfStatus: String? {
        // For other bodies, the HTTP status is sufficient.
        guard isJSON,
            let decoded = try? ObjectCodec.decode(
                body, .json, default: MetaV1.Status.messageType),
            let status = MetaV1.Status(decoded.object), status.status == "Failure"
        else { return nil }
        return status.message
    }
}
