extension ApiextensionsV1.WebhookClientConfig {
    /// Whether `caBundle` is set, but has no certificate.
    public var hasUnreadableCertificates: Bool {
        let text: String = String(decoding: caBundle, as: UTF8.self)
        let isPEM: Bool = text.contains("-----BEGIN CERTIFICATE-----") && text.contains("-----END CERTIFICATE-----")
        return !text.isEmpty && !isPEM
    }
}
