import APIClient
import Authorization
import AuthorizationWebhooks
import CommandSupport
import Logging
import Monitoring
import Posix
import Wire

/// Who authorizes requests: the authorizers of flags, or of the file of `--authorization-config`, which is followed.
package struct AuthorizationSettings: Sendable {
    /// Where the authorizers are named.
    package enum Source {
        case file(String)
        case flags(AuthorizationConfiguration)
    }

    package static let flag = "--authorization-config"

    let chain: AuthorizerChain
    /// Whether there is the authorizer AlwaysAllow at the start.
    package let allowsEverything: Bool
    private let environment: AuthorizationWebhook.Environment
    private let metrics = WebhookMetrics()
    private let policies: AttributePolicies?
    private let file: FollowedFile?
    /// The types of authorizers in this process at the start. Others cannot be added, nor can these be removed.
    private let types: Set<String>

    /// - Parameter policyFile: Has the policies of the authorizer ABAC.
    package init(_ source: Source, policyFile: String?) throws(SettingError) {
        let time = SystemTime()
        environment = AuthorizationWebhook.Environment(metrics) { time.uptime }
        do {
            policies = try policyFile.map { path in
                do {
                    let policies = try AttributePolicies(
                        String(decoding: Documents.utf8(Files.read(path)), as: UTF8.self))
                    FileWarnings.shared.add(repeated: policies.repeatedKeys, in: path)
                    return policies
                } catch { throw ConfigurationError("\(path): \(error)") }
            }
        } catch { throw SettingError("--authorization-policy-file", "\(error)", file: policyFile) }
        let configuration: AuthorizationConfiguration
        switch source {
        case .file(let path):
            do {
                let contents = try Files.read(path)
                file = FollowedFile(Files.absolute(path), contents: contents)
                configuration = try Self.configuration(contents, in: path, required: [])
                guard policies != nil || !configuration.types.contains("ABAC") else {
                    throw ConfigurationError("\(path): the authorizer ABAC needs --authorization-policy-file")
                }
            } catch { throw SettingError(Self.flag, cause: error) }
        case .flags(let named):
            (configuration, file) = (named, nil)
        }
        (types, allowsEverything) = (configuration.types, configuration.allowsEverything)
        do {
            chain = AuthorizerChain(
                try Self.entries(configuration, policies, environment), canChange: file != nil)
        } catch {
            let flag = file == nil ? "--authorization-webhook-config-file" : Self.flag
            let lacksKubeconfig = configuration.entries.contains { entry in
                if case .webhook(let webhook) = entry.kind { !Files.exists(webhook.kubeconfig) } else { false }
            }
            throw SettingError(flag, "\(error)", isTemporary: lacksKubeconfig)
        }
    }

    private static func configuration(
        _ contents: [UInt8], in path: String, required: Set<String>
    ) throws(ConfigurationError) -> AuthorizationConfiguration {
        do {
            let file: Value = try KubernetesFile(contents, at: path, .rejectsRepeatedKeys).value
            return try AuthorizationConfiguration(file, required: required, isFile: Files.isFile)
        } catch { throw ConfigurationError("\(path): \(error)") }
    }

    private static func entries(
        _ configuration: AuthorizationConfiguration, _ policies: AttributePolicies?,
        _ environment: AuthorizationWebhook.Environment
    ) throws(ConfigurationError) -> [(name: String, entry: AuthorizerChain.Entry)] {
        var entries: [(name: String, entry: AuthorizerChain.Entry)] = []
        for entry in configuration.entries {
            switch entry.kind {
            case .mode(let mode): entries.append((entry.name, .mode(mode)))
            case .policies: if let policies { entries.append((entry.name, .policies(policies))) }
            case .webhook(let webhook):
                do {
                    entries.append(
                        (entry.name, .external(try AuthorizationWebhook(name: entry.name, webhook, environment))))
                } catch { throw ConfigurationError("\(webhook.kubeconfig): \(error)") }
            }
        }
        return entries
    }

    /// The metrics of webhooks.
    var families: [MetricFamily] { metrics.families }

    /// Uses the authorizers of a changed file, until cancelled.
    func follow(_ time: SystemTime) async {
        await file?.follow(time, Logger(label: "authorization")) { contents in
            guard let file else { return }
            let new = try Self.configuration(contents, in: file.path, required: types)
            let added = new.types.subtracting(types).subtracting(["AlwaysAllow", "AlwaysDeny"]).sorted()
            guard added.isEmpty else {
                throw ConfigurationError(
                    "\(file.path): authorizer type \(added[0]) is not allowed if it was not enabled at initial server startup"
                )
            }
            chain.use(try Self.entries(new, policies, environment))
        }
    }
}
