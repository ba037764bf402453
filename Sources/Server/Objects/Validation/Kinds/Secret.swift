internal import Kubernetes
internal import Wire

enum SecretRules {
    static let kinds = [
        KindRules(CoreV1.Secret.self) { secret in
            secret.defaults = [
                defaults(CoreV1.Secret.self, ["type": "Opaque"]) { secret in
                    let given = secret.stringData.mapValues(\.wireBytes)
                    if !given.isEmpty { secret.data.merge(given) { $1 } }
                    secret.stringData = [:]
                }
            ]
            secret.checks = [checks(CoreV1.Secret.self, .rule(check))]
            secret.immutableFields = ["type"]
            secret.checkUpdate = { new, old, _, errors in
                ConfigMapRules.checkSealed(new.tree, old.tree, ["data"], &errors)
            }
            secret.warnings = { new, _ in KeyPairWarnings.secret(new) }
        }
    ]

    @Sendable private static func check(_ secret: CoreV1.Secret, _ errors: inout ErrorCollector) {
        let data = ConfigMapRules.keys(of: secret.tree["data"])
        errors.at("data") { errors in
            for (key, _) in data {
                errors.at(key: key) { $0.invalid(nil, key, Syntax.configKey(key)) }
            }
        }
        if data.reduce(0, { $0 + $1.bytes }) > ConfigMapRules.dataBytesMax {
            errors.tooLong("data", bytesMax: ConfigMapRules.dataBytesMax)
        }
        if secret.type == "kubernetes.io/service-account-token" {
            let name = "kubernetes.io/service-account.name"
            if secret.metadata.annotations[name, default: ""].isEmpty {
                errors.required("metadata.annotations[\(name)]")
            }
        }
        errors.at("data") { typedSecret(secret.type, secret.data, &$0) }
    }

    /// The keys that a secret of some type must have.
    private static func typedSecret(
        _ type: String, _ data: [String: [UInt8]], _ errors: inout ErrorCollector
    ) {
        func require(_ keys: String..., isEmptyFine: Bool) {
            for key in keys where data[key] == nil || (!isEmptyFine && data[key]?.isEmpty == true) {
                errors.at(key: key) { $0.required() }
            }
        }
        switch type {
        case "kubernetes.io/dockercfg": json(".dockercfg", data, &errors)
        case "kubernetes.io/dockerconfigjson": json(".dockerconfigjson", data, &errors)
        case "kubernetes.io/basic-auth":
            if data["username"] == nil, data["password"] == nil {
                require("username", "password", isEmptyFine: true)
            }
        case "kubernetes.io/ssh-auth": require("ssh-privatekey", isEmptyFine: false)
        case "kubernetes.io/tls": require("tls.crt", "tls.key", isEmptyFine: true)
        default: break
        }
    }

    private static func json(
        _ key: String, _ data: [String: [UInt8]], _ errors: inout ErrorCollector
    ) {
        errors.at(key: key) { errors in
            guard let bytes = data[key] else { return errors.required() }
            do throws(JSONError) {
                switch try Value(json: bytes) {
                case .map, .null: break
                default: errors.invalid(nil, "<secret contents redacted>", "must be a JSON object")
                }
            } catch {
                errors.invalid(nil, "<secret contents redacted>", error.description)
            }
        }
    }
}
