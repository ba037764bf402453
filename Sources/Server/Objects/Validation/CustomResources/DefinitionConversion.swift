internal import Kubernetes
internal import Wire

/// Validates the conversion settings of a definition.
enum DefinitionConversion {
    /// The versions of ConversionReview that Kubernetes supports.
    static let reviewVersions = ["v1", "v1beta1"]

    static func check(
        _ conversion: ApiextensionsV1.CustomResourceConversion, _ options: DefinitionOptions,
        _ errors: inout ErrorCollector
    ) {
        if conversion.strategy.isEmpty {
            errors.required("strategy")
        } else {
            errors.oneOf(["None", "Webhook"], "strategy", conversion.strategy)
        }
        let client = conversion.webhook?.clientConfig
        let versions = conversion.webhook?.conversionReviewVersions ?? []
        guard conversion.strategy == "Webhook" else {
            let words = "should not be set when strategy is not set to Webhook"
            if client != nil { errors.forbidden("webhookClientConfig", words) }
            if !versions.isEmpty { errors.forbidden("conversionReviewVersions", words) }
            return
        }
        if let client {
            check(client, options, &errors)
        } else {
            errors.required("webhookClientConfig", "required when strategy is set to Webhook")
        }
        errors.at("conversionReviewVersions") { check(versions, options, &$0) }
    }

    private static func check(_ versions: [String], _ options: DefinitionOptions, _ errors: inout ErrorCollector) {
        if versions.isEmpty { return errors.required() }
        var seen: Set<String> = []
        for (index, version) in versions.enumerated() {
            errors.at(index) { errors in
                if seen.insert(version).inserted {
                    errors.invalid(nil, version, Syntax.dns1035Label(version))
                } else {
                    errors.invalid(nil, version, "duplicate version")
                }
            }
        }
        if options.requiresKnownReviewVersion, !versions.contains(where: reviewVersions.contains) {
            errors.invalid(
                nil, JSONValue(versions.value),
                "must include at least one of \(reviewVersions.joined(separator: ", "))")
        }
    }

    private static func check(
        _ client: ApiextensionsV1.WebhookClientConfig, _ options: DefinitionOptions, _ errors: inout ErrorCollector
    ) {
        switch (client.url, client.service) {
        case (let url?, nil): errors.webhookURL("webhookClientConfig.url", url)
        case (nil, let service?): errors.at("webhookClientConfig.service") { check(service, &$0) }
        default: errors.required("webhookClientConfig", "exactly one of url or service is required")
        }
        if !options.allowsUnreadableCertificates, client.hasUnreadableCertificates {
            errors.invalid(
                "webhookClientConfig.caBundle", JSONValue(.bytes(client.caBundle)),
                "unable to load root certificates: unable to parse bytes as PEM block")
        }
    }

    private static func check(_ service: ApiextensionsV1.ServiceReference, _ errors: inout ErrorCollector) {
        // Kubernetes reports the wrong field here.
        if service.namespace.isEmpty { errors.required("name") }
        if service.name.isEmpty { errors.required("namespace") }
        let port = service.port ?? 443
        let problems = Syntax.portNumber(port)
        if !problems.isEmpty {
            errors.invalid("port", port, "port is not valid: \(problems.joined(separator: ", "))")
        }
        guard let path = service.path, !path.isEmpty, path != "/" else { return }
        if path == "//" { return errors.invalid("path", path, "segment[0] may not be empty") }
        if !path.hasPrefix("/") { errors.invalid("path", path, "must start with a '/'") }
        let steps = path.dropFirst().dropLast(path.hasSuffix("/") ? 1 : 0)
            .split(separator: "/", omittingEmptySubsequences: false)
        for (index, step) in steps.enumerated() {
            if step.isEmpty {
                errors.invalid("path", path, "segment[\(index)] may not be empty")
            } else {
                errors.invalid("path", path, Syntax.dnsSubdomain(String(step)).map { "segment[\(index)]: \($0)" })
            }
        }
    }
}
