import Encodings
import Kubernetes
import Wire

/// A webhook of a configuration, parsed once for matching and calls.
struct Webhook: Sendable {
    /// The address of a webhook in its configuration.
    enum Place: Sendable {
        case url(String)
        case service(namespace: String, name: String, port: Int, path: String)
        case none
    }

    let name: String
    /// Distinguishes webhooks with the same name, which Kubernetes allows: `configuration/name/0`.
    let id: String
    let rules: [WebhookRule]
    /// Whether it also matches requests for its resources in another group or version.
    let matchesEquivalents: Bool
    let selector: RequestSelector
    let conditions: MatchConditions
    let ignoresFailures: Bool
    /// Whether it is called again if the object has changed since.
    let isReinvoked: Bool
    let hasSideEffects: Bool
    let timeoutSeconds: Int
    /// Nil if the webhook supports none of the server's AdmissionReview versions.
    let reviewVersion: AdmissionReviewVersion?
    let place: Place
    let authoritiesPEM: [UInt8]

    fileprivate init(_ webhook: some WebhookFields, id: String, isReinvoked: Bool) {
        name = webhook.name
        self.id = id
        rules = webhook.rules.map(WebhookRule.init)
        matchesEquivalents = webhook.matchPolicy == "Equivalent"
        selector = RequestSelector(namespaces: webhook.namespaceSelector, objects: webhook.objectSelector)
        conditions = MatchConditions(webhook.matchConditions)
        ignoresFailures = webhook.failurePolicy == "Ignore"
        self.isReinvoked = isReinvoked
        hasSideEffects = !["None", "NoneOnDryRun"].contains(webhook.sideEffects)
        timeoutSeconds = webhook.timeoutSeconds ?? 10
        reviewVersion =
            webhook.admissionReviewVersions.lazy
            .compactMap(AdmissionReviewVersion.init).first
        place = Place(webhook.clientConfig)
        authoritiesPEM = webhook.clientConfig.caBundle
    }
}

extension Webhook.Place {
    /// The same for all webhooks at one port of a service or host.
    var server: String {
        switch self {
        case .url(let text):
            WebURL(lenient: text)?.server(defaultPort: 443).map { "\($0.host.lowercased()):\($0.port)" } ?? text
        case .service(let namespace, let name, let port, _): "\(name).\(namespace).svc:\(port)"
        case .none: "a webhook without an address"
        }
    }

    init(_ client: AdmissionregistrationV1.WebhookClientConfig) {
        if let service = client.service {
            self = .service(
                namespace: service.namespace, name: service.name, port: service.port ?? 443,
                path: service.path ?? "")
        } else if let url = client.url {
            self = .url(url)
        } else {
            self = .none
        }
    }
}

/// The versions of AdmissionReview, whose responses are checked with different strictness.
enum AdmissionReviewVersion: String, Sendable { case v1, v1beta1 }

// MARK: Configurations

/// A kind of object with a list of webhooks.
protocol WebhookConfiguration: MessageView {
    var metadata: MetaV1.ObjectMeta { get }
    func compiledWebhooks() -> [Webhook]
}

/// The common fields of both kinds of webhooks.
private protocol WebhookFields {
    var name: String { get }
    var clientConfig: AdmissionregistrationV1.WebhookClientConfig { get }
    var rules: [AdmissionregistrationV1.RuleWithOperations] { get }
    var failurePolicy: String? { get }
    var matchPolicy: String? { get }
    var namespaceSelector: MetaV1.LabelSelector? { get }
    var objectSelector: MetaV1.LabelSelector? { get }
    var matchConditions: [AdmissionregistrationV1.MatchCondition] { get }
    var sideEffects: String? { get }
    var timeoutSeconds: Int? { get }
    var admissionReviewVersions: [String] { get }
}

extension AdmissionregistrationV1.MutatingWebhook: WebhookFields {}
extension AdmissionregistrationV1.ValidatingWebhook: WebhookFields {}

extension AdmissionregistrationV1.MutatingWebhookConfiguration: WebhookConfiguration {
    func compiledWebhooks() -> [Webhook] {
        compiled(webhooks, of: metadata.name) { $0.reinvocationPolicy == "IfNeeded" }
    }
}

extension AdmissionregistrationV1.ValidatingWebhookConfiguration: WebhookConfiguration {
    func compiledWebhooks() -> [Webhook] { compiled(webhooks, of: metadata.name) { _ in false } }
}

private func compiled<Fields: WebhookFields>(
    _ webhooks: [Fields], of configuration: String, isReinvoked: (Fields) -> Bool
) -> [Webhook] {
    var counts: [String: Int] = [:]
    return webhooks.map { webhook in
        let number = counts[webhook.name, default: 0]
        counts[webhook.name] = number + 1
        return Webhook(
            webhook, id: "\(configuration)/\(webhook.name)/\(number)", isReinvoked: isReinvoked(webhook))
    }
}
