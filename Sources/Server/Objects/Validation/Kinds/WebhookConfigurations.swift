internal import Kubernetes
internal import Wire

/// Which webhooks the server asks about requests.
enum WebhookRules {
    static let kinds = [
        KindRules(AdmissionregistrationV1.ValidatingWebhookConfiguration.self) { configuration in
            configuration.traits = .updateNamesVersion
            configuration.generation = .changes()
            configuration.defaults = [
                defaults(AdmissionregistrationV1.ValidatingWebhook.self, webhook),
                defaults(AdmissionregistrationV1.Rule.self, ["scope": "*"]),
                defaults(AdmissionregistrationV1.ServiceReference.self, ["port": 443]),
            ]
            configuration.checks =
                AdmissionRuleChecks.tables + [
                    checks(
                        AdmissionregistrationV1.ValidatingWebhookConfiguration.self,
                        .elements("webhooks", uniqueBy: "name")),
                    checks(
                        AdmissionregistrationV1.ValidatingWebhook.self, .name, .each("rules"),
                        .oneOf("failurePolicy", "Fail", "Ignore"), .oneOf("matchPolicy", "Equivalent", "Exact"),
                        .sideEffects, .timeout, .each("namespaceSelector", "objectSelector", "clientConfig"),
                        .matchConditions, .reviewVersions),
                    checks(AdmissionregistrationV1.WebhookClientConfig.self, .rule(client)),
                ]
            configuration.warnings = { new, _ in OtherWarnings.staticName(new) }
        },
        KindRules(AdmissionregistrationV1.MutatingWebhookConfiguration.self) { configuration in
            configuration.traits = .updateNamesVersion
            configuration.generation = .changes()
            configuration.defaults = [
                defaults(AdmissionregistrationV1.MutatingWebhook.self, webhook) { webhook in
                    if webhook.reinvocationPolicy == nil { webhook.reinvocationPolicy = "Never" }
                }
            ]
            configuration.checks = [
                checks(
                    AdmissionregistrationV1.MutatingWebhookConfiguration.self,
                    .elements("webhooks", uniqueBy: "name")),
                checks(
                    AdmissionregistrationV1.MutatingWebhook.self, .name, .each("rules"),
                    .oneOf("failurePolicy", "Fail", "Ignore"), .oneOf("matchPolicy", "Equivalent", "Exact"),
                    .sideEffects, .timeout, .each("namespaceSelector", "objectSelector"),
                    .oneOf("reinvocationPolicy", "IfNeeded", "Never"), .each("clientConfig"),
                    .matchConditions, .reviewVersions),
            ]
            configuration.warnings = { new, _ in OtherWarnings.staticName(new) }
        },
    ]

    private static let webhook: KeyValuePairs<String, Default> = [
        "failurePolicy": "Fail", "matchPolicy": "Equivalent", "timeoutSeconds": 10,
        "namespaceSelector": .empty(MetaV1.LabelSelector.self),
        "objectSelector": .empty(MetaV1.LabelSelector.self),
    ]

    // MARK: Where a webhook is

    @Sendable private static func client(
        _ client: AdmissionregistrationV1.WebhookClientConfig, _ errors: inout ErrorCollector
    ) {
        switch (client.url, client.service) {
        case (let url?, nil): errors.webhookURL("url", url)
        case (nil, let service?):
            errors.at("service") { errors in
                errors.webhookService(namespace: service.namespace, name: service.name, port: service.port)
                if let path = service.path { errors.webhookPath("path", path) }
            }
        default: errors.required(nil, "exactly one of url or service is required")
        }
    }
}

/// Checks that both sorts of webhooks have.
extension Check {
    fileprivate static let name = Check.all(
        .required("name"),
        .text("name") { name, errors in
            let problems = Syntax.dnsSubdomain(name)
            if !problems.isEmpty {
                errors.invalid("name", name, problems.joined(separator: ","))
            } else if name.split(separator: ".").count < 3 {
                errors.invalid("name", name, "should be a domain with at least three segments separated by dots")
            }
        })

    fileprivate static let sideEffects = Check.all(
        .required("sideEffects", "must specify one of None, NoneOnDryRun"),
        .field("sideEffects") { $1.oneOf(["None", "NoneOnDryRun"], "sideEffects", $0) })

    fileprivate static let timeout = Check.within(
        "timeoutSeconds", 1...30, "the timeout value must be between 1 and 30 seconds")

    fileprivate static let reviewVersions = Check.all(
        .required("admissionReviewVersions", "must specify one of v1, v1beta1"),
        .field("admissionReviewVersions") { (versions: [String], errors) in
            var seen: Set<String> = []
            errors.each("admissionReviewVersions", of: versions) { errors, version in
                guard seen.insert(version).inserted else {
                    return errors.invalid(nil, version, "duplicate version")
                }
                errors.invalid(nil, version, Syntax.dns1035Label(version))
            }
            if seen.isDisjoint(with: ["v1", "v1beta1"]) {
                errors.invalid(
                    "admissionReviewVersions", JSONValue(versions.value),
                    "must include at least one of v1, v1beta1")
            }
        })
}
