import APIErrors
import Authorization
import CEL
public import Wire

extension AuthorizationConfiguration {
    private static let types = ["ABAC", "AlwaysAllow", "AlwaysDeny", "Node", "RBAC", "Webhook"]
    private static let conditionsMax = 64
    private static let timeoutMax = Duration.seconds(30)

    /// Reads the contents of the file of `--authorization-config`, with Kubernetes' defaults and errors.
    ///
    /// - Parameters:
    ///   - required: The types that must be in it, since the server began with them.
    ///   - isFile: Whether there is a file with this path.
    public init(
        _ file: Value, required: Set<String> = [], isFile: (String) -> Bool
    ) throws(ConfigurationError) {
        let file = try ConfigurationMap(
            file: file, kind: "AuthorizationConfiguration", versions: ["v1", "v1beta1", "v1alpha1"],
            fields: ["authorizers"])
        var errors: [FieldError] = []
        var entries: [Entry] = []
        var (types, names): (Set<String>, Set<String>) = ([], [])
        let maps = try file.maps("authorizers", fields: ["type", "name", "webhook"])
        if maps.isEmpty {
            errors.append(
                FieldError(.required, field: "authorizers", detail: "at least one authorization mode must be defined"))
        }
        for map in maps {
            let (type, name) = (try map.text("type") ?? "", try map.text("name") ?? "")
            guard !type.isEmpty else {
                errors.append(FieldError(.required, field: map.path("type")))
                continue
            }
            guard Self.types.contains(type) else {
                let known = Self.types.map(\.quoted).joined(separator: ", ")
                errors.append(
                    FieldError(
                        .notSupported, field: map.path("type"), value: type, detail: "supported values: \(known)"))
                continue
            }
            guard types.insert(type).inserted || type == "Webhook" else {
                errors.append(FieldError(.duplicate, field: map.path("type"), value: type))
                continue
            }
            if name.isEmpty {
                errors.append(FieldError(.required, field: map.path("name")))
            } else if !names.insert(name).inserted {
                errors.append(FieldError(.duplicate, field: map.path("name"), value: name))
            } else if let problem = Syntax.dnsSubdomain(name).first {
                errors.append(
                    FieldError(
                        .invalid, field: map.path("name"), value: name, detail: "authorizer name is invalid: \(problem)"
                    ))
            } else if type != "Webhook", name != type.lowercased() {
                errors.append(
                    FieldError(
                        .invalid, field: map.path("name"), value: name,
                        detail: "expected name \(type.lowercased()) for authorizer \(type)"))
            }
            if type == "Webhook" {
                guard let webhook = try WebhookReader(map, isFile: isFile, &errors) else { continue }
                entries.append(Entry(name: name, .webhook(webhook.webhook)))
            } else {
                if map.has("webhook") {
                    errors.append(
                        FieldError(
                            .invalid, field: map.path("webhook"), value: "non-null",
                            detail: "may only be specified when type=Webhook"))
                }
                entries.append(Entry(name: name, Authorizer.Mode(rawValue: type).map(Kind.mode) ?? .policies))
            }
        }
        guard errors.isEmpty else { throw ConfigurationError(errors) }
        self.init(entries)
        let missing = required.subtracting(self.types).sorted()
        guard missing.isEmpty else {
            throw ConfigurationError("missing required types: [\(missing.joined(separator: " "))]")
        }
    }

    /// Reads the field `webhook` of an authorizer.
    private struct WebhookReader {
        private(set) var webhook: Webhook

        /// Returns nil if the field is not there.
        init?(
            _ authorizer: ConfigurationMap, isFile: (String) -> Bool, _ errors: inout [FieldError]
        ) throws(ConfigurationError) {
            let fields = [
                "authorizedTTL", "cacheAuthorizedRequests", "unauthorizedTTL", "cacheUnauthorizedRequests", "timeout",
                "subjectAccessReviewVersion", "matchConditionSubjectAccessReviewVersion", "failurePolicy",
                "connectionInfo", "matchConditions",
            ]
            guard let map = try authorizer.map("webhook", fields: fields) else {
                errors.append(
                    FieldError(.required, field: authorizer.path("webhook"), detail: "required when type=Webhook"))
                return nil
            }
            // Kubernetes' errors have the path of the authorizer.
            let path = authorizer.path
            webhook = Webhook(kubeconfig: "")
            func duration(_ name: String, default defaultValue: Duration?) throws(ConfigurationError) -> Duration {
                let text = try map.text(name) ?? ""
                var found = Duration.zero
                if !text.isEmpty {
                    do throws(GoDurationError) { found = try GoDuration(parsing: text).duration } catch {
                        throw map.problem(name, "\(error)")
                    }
                }
                if found == .zero, let defaultValue { return defaultValue }
                if found == .zero { errors.append(FieldError(.required, field: "\(path).\(name)")) }
                let isTooLong = name == "timeout" && found > timeoutMax
                if found < .zero || isTooLong {
                    let detail = name == "timeout" ? "must be > 0s and <= 30s" : "must be > 0s"
                    errors.append(FieldError(.invalid, field: "\(path).\(name)", value: text, detail: detail))
                }
                return found
            }
            webhook.timeout = try duration("timeout", default: nil)
            webhook.allowedLifetime = try duration("authorizedTTL", default: .seconds(300))
            webhook.refusedLifetime = try duration("unauthorizedTTL", default: .seconds(30))
            if try map.flag("cacheAuthorizedRequests") == false { webhook.allowedLifetime = .zero }
            if try map.flag("cacheUnauthorizedRequests") == false { webhook.refusedLifetime = .zero }
            func choice(_ name: String, _ known: [String], detail: String = "") throws(ConfigurationError) -> String {
                let value = try map.text(name) ?? ""
                if value.isEmpty {
                    errors.append(FieldError(.required, field: "\(path).\(name)", detail: detail))
                } else if !known.contains(value) {
                    let list = known.map(\.quoted).joined(separator: ", ")
                    errors.append(
                        FieldError(
                            .notSupported, field: "\(path).\(name)", value: value, detail: "supported values: \(list)"))
                }
                return value
            }
            webhook.version = try choice("subjectAccessReviewVersion", ["v1", "v1beta1"])
            webhook.refusesWithoutAnswer = try choice("failurePolicy", ["NoOpinion", "Deny"]) == "Deny"
            let conditions = try map.maps("matchConditions", fields: ["expression"])
            if !conditions.isEmpty || map.has("matchConditionSubjectAccessReviewVersion") {
                _ = try choice(
                    "matchConditionSubjectAccessReviewVersion", ["v1"],
                    detail: "required if match conditions are specified")
            }
            webhook.kubeconfig = try Self.kubeconfig(map, path, isFile, &errors)
            webhook.conditions = try Self.conditions(conditions, path, &errors)
        }

        private static func kubeconfig(
            _ map: ConfigurationMap, _ path: String, _ isFile: (String) -> Bool, _ errors: inout [FieldError]
        ) throws(ConfigurationError) -> String {
            let connection = try map.map("connectionInfo", fields: ["type", "kubeConfigFile"])
            let (type, file) = (try connection?.text("type") ?? "", try connection?.text("kubeConfigFile") ?? "")
            func refuse(_ kind: FieldError.Kind, _ name: String, _ value: String, _ detail: String) {
                errors.append(
                    FieldError(kind, field: "\(path).connectionInfo.\(name)", value: value, detail: detail))
            }
            switch type {
            case "": refuse(.required, "type", "", "")
            case "KubeConfigFile":
                if file.isEmpty {
                    refuse(.required, "kubeConfigFile", "", "")
                } else if !file.hasPrefix("/") {
                    refuse(.invalid, "kubeConfigFile", file, "must be an absolute path")
                } else if !isFile(file) {
                    refuse(.invalid, "kubeConfigFile", file, "must be a regular file")
                }
            case "InClusterConfig":
                // kube-apiserver ends with it: the cluster's API is the server itself.
                refuse(.forbidden, "type", type, "an API server needs a kubeConfigFile")
            default:
                refuse(
                    .notSupported, "type", type, "supported values: \"InClusterConfig\", \"KubeConfigFile\"")
            }
            return file
        }

        private static func conditions(
            _ maps: [ConfigurationMap], _ path: String, _ errors: inout [FieldError]
        ) throws(ConfigurationError) -> [AuthorizationCondition] {
            guard maps.count <= conditionsMax else {
                errors.append(
                    FieldError(
                        .tooMany, field: "\(path).matchConditions", value: maps.count,
                        detail: "must have at most \(conditionsMax) items"))
                return []
            }
            var conditions: [AuthorizationCondition] = []
            for (index, map) in maps.enumerated() {
                let field = "\(path).matchConditions[\(index)].expression"
                let source = try map.text("expression") ?? ""
                if source.allSatisfy(\.isWhitespace) {
                    errors.append(FieldError(.required, field: field))
                } else if conditions.contains(where: { $0.source == source }) {
                    errors.append(FieldError(.duplicate, field: field, value: source))
                } else {
                    do throws(AuthorizationCondition.Problem) {
                        conditions.append(try AuthorizationCondition(source))
                    } catch { errors.append(FieldError(.invalid, field: field, value: source, detail: "\(error)")) }
                }
            }
            return conditions
        }
    }
}
