import APIErrors
import Kubernetes
import Wire

/// Converts objects between versions with the webhook of a CustomResourceDefinition.
struct ConversionWebhook {
    /// - Source: Kubernetes' documentation of conversion webhooks.
    private static let timeout = Duration.seconds(30)

    let registry: Registry
    let webhook: ApiextensionsV1.WebhookConversion

    /// Returns the converted objects, in the same order. The webhook can change only labels and annotations of their
    /// metadata.
    ///
    /// - Parameter objects: Custom objects of one version and kind.
    /// - Returns: Nil if the webhook's pods are on simulated nodes and cannot respond.
    /// - Throws: 500 with Kubernetes' message.
    func convert(
        _ objects: [Message], to type: MessageType
    ) async throws(APIError) -> [Message]? {
        guard let source = objects.first?.type else { return [] }
        let subject = "conversion webhook for \(source.apiVersion), Kind=\(source.kind)"
        let versions = webhook.conversionReviewVersions
        guard let version = versions.first(where: { ["v1", "v1beta1"].contains($0) }) else {
            throw .failure("no supported conversion review versions")
        }
        let received: [RawJSON]
        do throws(WebhookFailure) {
            guard let objects = try await call(objects, type, version) else { return nil }
            received = objects
        } catch {
            throw error.isLocalLimit
                ? .tooManyCalls(to: "the \(subject)") : .failure("\(subject) failed: \(error.reason)")
        }
        guard received.count == objects.count else {
            throw .failure(
                "\(subject) returned \(received.count) objects, expected \(objects.count)")
        }
        var converted: [Message] = []
        for (index, object) in objects.enumerated() {
            do throws(WebhookFailure) {
                converted.append(try ConvertedObject.check(received[index], of: object, as: type))
            } catch {
                throw .failure(
                    "\(subject) returned invalid converted object at index \(index): \(error.reason)")
            }
        }
        return converted
    }

    /// Returns the warning for a request if the webhook would be skipped.
    func warning(for kind: CustomKind) -> String? {
        let settings: AdmissionSettings = registry.admission.settings
        guard settings.isIsolated || settings.simulatesPods != nil, kind.types.count > 1 else { return nil }
        // A conversion reports a route that fails.
        guard case .simulated? = try? post.route() else { return nil }
        return post.warning(ofSkipped: "conversion webhook of \(kind.name)")
    }

    private var post: WebhookPost {
        let client = webhook.clientConfig ?? ApiextensionsV1.WebhookClientConfig()
        return WebhookPost(
            registry: registry, place: Webhook.Place(client), authoritiesPEM: client.authoritiesPEM,
            timeout: Self.timeout)
    }

    private func call(
        _ objects: [Message], _ type: MessageType, _ version: String
    ) async throws(WebhookFailure) -> [RawJSON]? {
        let uid = registry.environment.makeUID()
        let apiVersion = "apiextensions.k8s.io/\(version)"
        let review = ApiextensionsV1.ConversionReview {
            $0.request = ApiextensionsV1.ConversionRequest {
                $0.uid = uid
                $0.desiredAPIVersion = type.apiVersion
                $0.objects = objects.map { RawJSON(bytes: ObjectCodec.encode($0, .json)) }
            }
        }
        guard case .endpoint(let endpoint, let url) = try post.route() else { return nil }
        let answer = try await post.send(
            ObjectCodec.encode(review.tree, .json, apiVersion: apiVersion), to: endpoint, url)
        return try Self.objects(of: answer, uid: uid, apiVersion)
    }

    private static func objects(
        of answer: WebhookAnswer, uid: String, _ apiVersion: String
    ) throws(WebhookFailure) -> [RawJSON] {
        let received = try answer.object(
            as: ApiextensionsV1.ConversionReview.messageType, apiVersion: apiVersion)
        let isStrict = apiVersion.hasSuffix("/v1")
        if isStrict, received.apiVersion.isEmpty || received.kind.isEmpty {
            throw WebhookFailure(
                "expected webhook response of \(apiVersion), Kind=ConversionReview, "
                    + "got \(received.kindText)")
        }
        guard let response = ApiextensionsV1.ConversionReview(unchecked: received.tree).response else {
            throw WebhookFailure("no response provided")
        }
        if isStrict, response.uid != uid {
            throw WebhookFailure("expected response.uid=\(uid.quoted), got \(response.uid.quoted)")
        }
        guard response.result.status == "Success" else {
            let message = response.result.message
            throw WebhookFailure(
                message.isEmpty
                    ? "response.result.status was '\(response.result.status)', not 'Success'" : message)
        }
        return response.convertedObjects
    }
}

/// Checks an object that a conversion webhook returned.
enum ConvertedObject {
    /// Returns the converted object if its identity is unchanged.
    ///
    /// - Returns: The object with the original's metadata, except for labels and annotations.
    static func check(
        _ received: RawJSON, of original: Message, as type: MessageType
    ) throws(WebhookFailure) -> Message {
        var converted = try read(received, as: type)
        let (old, new) = (original.metadata, converted.metadata)
        for (field, old, new) in [
            ("name", old.name, new.name), ("namespace", old.namespace, new.namespace),
            ("UID", old.uid, new.uid),
        ] where old != new {
            throw WebhookFailure("must have the same \(field): \(old) != \(new)")
        }
        let oldLabels = old.labels
        for (key, value) in new.labels.sorted(by: { $0.key < $1.key }) where oldLabels[key] != value {
            if let problem = Syntax.qualifiedName(key).first ?? Syntax.labelValue(value).first {
                throw WebhookFailure("metadata.labels: Invalid value: \(key.quoted): \(problem)")
            }
        }
        var metadata = old
        (metadata.labels, metadata.annotations) = (new.labels, new.annotations)
        converted.metadata = metadata
        return converted
    }

    private static func read(
        _ received: RawJSON, as type: MessageType
    ) throws(WebhookFailure) -> Message {
        do {
            let header = try received.bytes.withRawSpan { (span) throws(JSONError) in
                try JSONHeader(span, bytesMax: InputLimits.storedBytesMax)
            }
            guard header.apiVersion == type.apiVersion else {
                throw WebhookFailure(
                    "invalid groupVersion (expected \(type.apiVersion), "
                        + "received \(header.apiVersion))")
            }
            guard header.kind == type.kind else {
                throw WebhookFailure("invalid kind (expected \(type.kind), received \(header.kind))")
            }
            // The server may have added fields to the largest object that a client may send.
            let bytesMax = InputLimits.storedBytesMax
            return try ObjectCodec.decode(received.bytes, .json, default: type, bytesMax: bytesMax).object
        } catch let error as WebhookFailure {
            throw error
        } catch { throw WebhookFailure("\(error)") }
    }
}

extension ApiextensionsV1.WebhookClientConfig {
    /// The CAs in PEM; empty for the system's CAs, also if there is only white space.
    fileprivate var authoritiesPEM: [UInt8] {
        caBundle.allSatisfy { [9, 10, 11, 12, 13, 32].contains($0) } ? [] : caBundle
    }
}

extension Webhook.Place {
    init(_ client: ApiextensionsV1.WebhookClientConfig) {
        if let service = client.service {
            self = .service(
                namespace: service.namespace, name: service.name, port: service.port ?? 443,
                path: service.path ?? "")
        } else {
            self = client.url.map { .url($0) } ?? .none
        }
    }
}
