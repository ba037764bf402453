import Encodings

extension ApiextensionsV1.WebhookClientConfig {
    /// Whether `caBundle` is set, but has no certificate.
    public var hasUnreadableCertificates: Bool {
        !caBundle.isEmpty && PEMText(caBundle, isLenient: true).authorities.isEmpty
    }
}
