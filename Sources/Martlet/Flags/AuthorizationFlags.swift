import ArgumentParser
import Authorization
import AuthorizationWebhooks
import CommandSupport
import ControlPlane
import Wire

/// The flags `--authorization-...`, as kube-apiserver has them.
struct AuthorizationFlags: ParsableArguments {
    private static let defaultModes = "Node,RBAC"
    private static let known = "Node, RBAC, Webhook, ABAC, AlwaysAllow, AlwaysDeny"

    @Option(help: "Ordered list of authorizers: \(known). Default: \(defaultModes).")
    var authorizationMode: String?
    @Option(
        help: ArgumentHelp(
            "File with an AuthorizationConfiguration: the authorizer chain and its webhooks. It replaces the"
                + " other authorization flags."))
    var authorizationConfig: String?
    @Option(help: "Kubeconfig file that defines the authorization webhook.")
    var authorizationWebhookConfigFile: String?
    @Option(help: "API version of the SubjectAccessReviews for the webhook: v1beta1 or v1. Default: v1beta1.")
    var authorizationWebhookVersion: String?
    @Option(help: "How long to cache the webhook's allowed responses. Default: 5m.")
    var authorizationWebhookCacheAuthorizedTtl: String?
    @Option(help: "How long to cache the webhook's denied responses. Default: 30s.")
    var authorizationWebhookCacheUnauthorizedTtl: String?
    @Option(help: "File with ABAC policies, one JSON object per line.")
    var authorizationPolicyFile: String?

    /// Whether there are flags that a file replaces.
    var hasOthers: Bool {
        [
            authorizationMode, authorizationWebhookConfigFile, authorizationWebhookVersion,
            authorizationWebhookCacheAuthorizedTtl, authorizationWebhookCacheUnauthorizedTtl,
        ].contains { $0 != nil }
    }

    /// Returns the authorizers that the flags name, if there is no file.
    func configuration() throws(SettingError) -> AuthorizationConfiguration {
        let flag = "--authorization-mode"
        let names = (authorizationMode ?? Self.defaultModes).split(separator: ",").map(String.init)
        guard !names.isEmpty else { throw SettingError(flag, "takes at least one mode") }
        guard Set(names).count == names.count else {
            throw SettingError(flag, "has mode specified more than once")
        }
        guard authorizationWebhookConfigFile == nil || names.contains("Webhook") else {
            throw SettingError("--authorization-webhook-config-file", "needs \(flag) with Webhook")
        }
        guard authorizationPolicyFile == nil || names.contains("ABAC") else {
            throw SettingError("--authorization-policy-file", "needs \(flag) with ABAC")
        }
        var entries: [AuthorizationConfiguration.Entry] = []
        for name in names {
            if let mode = Authorizer.Mode(rawValue: name) {
                entries.append(.init(name: name.lowercased(), .mode(mode)))
            } else if name == "Webhook" {
                entries.append(.init(name: "default", .webhook(try webhook())))
            } else if name == "ABAC" {
                guard authorizationPolicyFile != nil else {
                    throw SettingError("--authorization-policy-file", "is needed for \(flag) with ABAC")
                }
                entries.append(.init(name: "abac", .policies))
            } else {
                throw SettingError(flag, "knows \(Self.known), not \"\(name)\"")
            }
        }
        return AuthorizationConfiguration(entries)
    }

    private func webhook() throws(SettingError) -> AuthorizationConfiguration.Webhook {
        guard let file = authorizationWebhookConfigFile else {
            throw SettingError(
                "--authorization-webhook-config-file", "is needed for --authorization-mode with Webhook")
        }
        var webhook = AuthorizationConfiguration.Webhook(kubeconfig: file)
        webhook.version = authorizationWebhookVersion ?? "v1beta1"
        guard ["v1", "v1beta1"].contains(webhook.version) else {
            throw SettingError("--authorization-webhook-version", "takes v1 or v1beta1, not \"\(webhook.version)\"")
        }
        if let text = authorizationWebhookCacheAuthorizedTtl {
            webhook.allowedLifetime = try Duration(
                flag: "--authorization-webhook-cache-authorized-ttl", text, example: "30s", minimum: .unlimited)
        }
        if let text = authorizationWebhookCacheUnauthorizedTtl {
            webhook.refusedLifetime = try Duration(
                flag: "--authorization-webhook-cache-unauthorized-ttl", text, example: "30s", minimum: .unlimited)
        }
        return webhook
    }
}

extension AuthorizationSettings {
    init(_ flags: AuthorizationFlags) throws(SettingError) {
        guard flags.authorizationConfig == nil || !flags.hasOthers else {
            throw SettingError(
                Self.flag,
                "can not be specified when --authorization-mode or --authorization-webhook-* flags are defined")
        }
        let source: Source =
            if let path = flags.authorizationConfig { .file(path) } else { .flags(try flags.configuration()) }
        try self.init(source, policyFile: flags.authorizationPolicyFile)
    }
}
