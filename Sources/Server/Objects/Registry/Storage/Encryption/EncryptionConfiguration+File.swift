import APIErrors
import Encodings
import PKI
import Validation
public import Wire

extension EncryptionConfiguration {
    /// Reads the contents of the file of `--encryption-provider-config`. Refuses what Kubernetes refuses, and providers
    /// that are not supported. No error has a secret in it.
    public init(_ file: Value) throws(ConfigurationError) {
        let file = try ConfigurationMap(
            file: file.renamed(to: "EncryptionConfiguration", ifKind: "EncryptionConfig", of: ["v1"]),
            kind: "EncryptionConfiguration", versions: ["v1"], fields: ["resources"])
        let entries = try file.maps("resources", fields: ["resources", "providers"])
        var errors: [FieldError] = []
        if entries.isEmpty { errors.append(.atLeastOne("resources", "resources")) }
        var ciphers: [Pattern: Ciphers] = [:]
        var masked: ConfigurationError?
        var services: [KeyServiceSettings] = []
        for entry in entries {
            let (path, names) = (entry.path("resources"), try entry.texts("resources"))
            if names.isEmpty { errors.append(.atLeastOne(path, path)) }
            errors += Self.overlaps(of: names, path)
            for (index, name) in names.enumerated() {
                guard let problem = Self.problem(ofName: name) else { continue }
                errors.append(FieldError(.invalid, field: "\(path)[\(index)]", value: name, detail: problem))
            }
            let own = try Self.ciphers(of: entry, &services, &errors)
            for pattern in names.map(Pattern.init) {
                if let earlier = [pattern.ofWholeGroup, .everything].first(where: { ciphers[$0] != nil }) {
                    masked = ConfigurationError("resource \"\(pattern)\" is masked by earlier rule \"\(earlier)\"")
                }
                ciphers[pattern, default: []] += own
            }
        }
        guard errors.isEmpty else { throw ConfigurationError(errors) }
        if let masked { throw masked }
        self.init(ciphers: ciphers, keyServices: services)
    }

    /// Returns the names in a valid file that no resource can have, such as two that a missing dash has joined.
    public static func namesWithoutResource(in file: Value) -> [(field: String, name: String)] {
        guard case .list(let entries) = file.field("resources") else { return [] }
        return entries.enumerated().flatMap { number, entry -> [(field: String, name: String)] in
            guard case .list(let names) = entry.field("resources") else { return [] }
            return names.enumerated().compactMap { index, name in
                guard case .string(let name) = name, !canMatch(Pattern(name)) else { return nil }
                return ("resources[\(number)].resources[\(index)]", name)
            }
        }
    }

    /// The names that different aescbc keys of one resource share. Nothing else tells which of them has encrypted a value.
    public var ambiguousKeyNames: [String] {
        var found: Set<String> = []
        for list in ciphers.values {
            let names: [String] = Set(list).compactMap { $0?.unauthenticatedKeyName }
            found.formUnion(names.filter { name in names.count { $0 == name } > 1 })
        }
        return found.sorted()
    }

    private static func canMatch(_ pattern: Pattern) -> Bool {
        let builtIn: [MessageType] = Schema.resourceTypes.filter { $0.group == pattern.group }
        guard builtIn.isEmpty else {
            return pattern.resource == "*" || builtIn.contains { $0.resource?.name == pattern.resource }
        }
        return pattern == .everything
            || Syntax.dnsSubdomain(pattern.group).isEmpty
                && (pattern.resource == "*" || Syntax.dnsLabel(pattern.resource).isEmpty)
    }

    private static func problem(ofName name: String) -> String? {
        let pattern = Pattern(name)
        if name.lowercased() != name { return "resource name should not contain capital letters" }
        if name == "*" {
            return "use '*.' to encrypt all the resources from core API group or *.* to encrypt all resources"
        }
        if ["apiserveripinfo", "serviceipallocations", "servicenodeportallocations"].contains(name) {
            return "resources which do not have REST API/s cannot be encrypted"
        }
        if pattern.group == "events.k8s.io" {
            return "'*.events.k8s.io' objects are stored using the 'events' API group in etcd. Use 'events' instead in "
                + "the config file"
        }
        if pattern.group == "extensions" {
            return "'extensions' group has been removed and cannot be used for encryption"
        }
        let isAcrossGroups = pattern.group == "*" && pattern.resource != "*"
        return isAcrossGroups ? "encrypting the same resource across groups is not supported" : nil
    }

    /// Returns an error for resources that are named twice, and one for those that are in a wildcard too.
    private static func overlaps(of names: [String], _ path: String) -> [FieldError] {
        let patterns = names.map(Pattern.init)
        let isRepeated = Set(patterns).count < patterns.count
        let isMasked = Set(patterns).contains { one in
            patterns.contains { $0 != one && (one == .everything || one == $0.ofWholeGroup) }
        }
        let problems = [
            isRepeated ? "the same resource cannot be specified multiple times" : nil,
            isMasked
                ? "using overlapping resources such as 'secrets' and '*.' in the same resource list is not allowed as "
                    + "they will be masked" : nil,
        ]
        return problems.compactMap { $0 }.map { FieldError(.invalid, field: path, value: names, detail: $0) }
    }

    private static func ciphers(
        of entry: ConfigurationMap, _ services: inout [KeyServiceSettings], _ errors: inout [FieldError]
    ) throws(ConfigurationError) -> Ciphers {
        let kinds = ["kms", "aesgcm", "aescbc", "secretbox", "identity"]
        let providers = try entry.maps("providers", fields: kinds)
        if providers.isEmpty { errors.append(.atLeastOne(entry.path("providers"), entry.path("providers"))) }
        var ciphers: Ciphers = []
        for provider in providers {
            let found = kinds.filter(provider.has)
            guard let kind = found.first, found.count == 1 else {
                let problem =
                    found.isEmpty
                    ? "provider does not contain any of the expected providers: KMS, AESGCM, AESCBC, Secretbox, Identity"
                    : "more than one provider specified in a single element, should split into different list elements"
                errors.append(FieldError(.invalid, field: provider.path, detail: problem))
                continue
            }
            if kind == "identity" {
                _ = try provider.map(kind, fields: [])
                ciphers.append(nil)
            } else if let kind = ValueCipher.Provider(rawValue: kind) {
                ciphers += try keys(of: provider, kind, &errors)
            } else if let service = try service(provider, known: services.map(\.name), &errors) {
                services.append(service)
                ciphers.append(ValueCipher(service))
            }
        }
        return ciphers
    }

    private static func keys(
        of provider: ConfigurationMap, _ kind: ValueCipher.Provider, _ errors: inout [FieldError]
    ) throws(ConfigurationError) -> Ciphers {
        let path = "\(provider.path(kind.rawValue)).keys"
        let keys = try provider.map(kind.rawValue, fields: ["keys"])?
            .maps("keys", fields: ["name", "secret"], areSecret: true)
        guard let keys, !keys.isEmpty else {
            errors.append(.atLeastOne(path, "keys"))
            return []
        }
        var ciphers: Ciphers = []
        for key in keys {
            let (name, secret) = (try key.text("name") ?? "", try key.text("secret") ?? "")
            if name.isEmpty { errors.append(.mandatory(key.path("name"), "name")) }
            guard !secret.isEmpty else {
                errors.append(.mandatory(key.path("secret"), "secret"))
                continue
            }
            guard case .success(let bytes) = Base64.decode(utf8: secret.utf8) else {
                errors.append(.secret(key.path("secret"), "secrets must be base64 encoded"))
                continue
            }
            guard let cipher = ValueCipher(kind, name: name, key: bytes) else {
                let sizes = kind.keySizes.map(String.init).joined(separator: " ")
                let problem = "secret is not of the expected length, got \(bytes.count), expected one of [\(sizes)]"
                errors.append(.secret(key.path("secret"), problem))
                continue
            }
            ciphers.append(cipher)
        }
        return ciphers
    }
}

// MARK: Key management services

extension EncryptionConfiguration {
    private static let defaultTimeout = "3s"

    /// Returns nil for one with errors.
    ///
    /// - Parameter known: The names of the services before it.
    private static func service(
        _ provider: ConfigurationMap, known: [String], _ errors: inout [FieldError]
    ) throws(ConfigurationError) -> KeyServiceSettings? {
        let fields = ["apiVersion", "name", "cachesize", "endpoint", "timeout"]
        guard let kms = try provider.map("kms", fields: fields) else { return nil }
        let errorsBefore = errors.count
        let (name, version) = (try kms.text("name") ?? "", try kms.text("apiVersion") ?? "v1")
        func refuse(_ field: String, _ value: String, _ detail: String) {
            errors.append(FieldError(.invalid, field: kms.path(field), value: value, detail: detail))
        }
        if name.isEmpty {
            errors.append(
                FieldError(.required, field: kms.path("name"), detail: "name is a mandatory field for a provider"))
        }
        if name.contains(":") {
            refuse("name", name, "invalid KMS provider name \(name), must not contain ':'")
        }
        if known.contains(name) {
            refuse("name", name, "duplicate KMS provider name \(name), names must be unique")
        }
        let timeout = duration(try kms.text("timeout") ?? defaultTimeout)
        if timeout == nil { refuse("timeout", try kms.text("timeout") ?? "", "timeout should be a positive value") }
        let endpoint = try kms.text("endpoint") ?? ""
        let (path, problem) = socketPath(endpoint)
        if let problem { refuse("endpoint", endpoint, problem) }
        if kms.has("cachesize"), version != "v1" {
            let size = try kms.number("cachesize", in: .min ... .max) ?? 0
            refuse("cachesize", "\(size)", "cachesize is not supported in v2")
        }
        switch version {
        case "v2": break
        case "v1":
            errors.append(
                FieldError(
                    .forbidden, field: kms.path("apiVersion"),
                    detail: "KMSv1 is deprecated, and not supported: set apiVersion: v2, and use a plugin that has it"))
        default:
            refuse(
                "apiVersion", version,
                "unsupported apiVersion apiVersion for KMS provider, only v1 and v2 are supported")
        }
        guard errors.count == errorsBefore, let timeout else { return nil }
        return KeyServiceSettings(name: name, socketPath: path, timeout: timeout)
    }

    /// Returns nil if it is none, or not positive.
    private static func duration(_ text: String) -> Duration? {
        do throws(GoDurationError) {
            let duration = try GoDuration(parsing: text).duration
            return duration > .zero ? duration : nil
        } catch { return nil }
    }

    /// Returns the path in `unix:///run/kms.sock`, or what is wrong with it.
    private static func socketPath(_ endpoint: String) -> (path: String, problem: String?) {
        guard !endpoint.isEmpty else { return ("", "endpoint is a mandatory field for a kms") }
        let url = WebURL(lenient: endpoint)
        if let scheme = url?.scheme, scheme != "unix" {
            return ("", "unsupported scheme \(scheme.quoted) for KMS provider, only unix is supported")
        }
        // An authority before the path has no meaning.
        let path: String = url?.path ?? ""
        guard path.hasPrefix("/"), !path.hasPrefix("/@") else {
            return ("", "it must have the path of a socket, as unix:///run/kms.sock")
        }
        return (PercentEncoding.decode(path[...]), nil)
    }
}

extension FieldError {
    fileprivate static func atLeastOne(_ field: String, _ name: String) -> FieldError {
        FieldError(.required, field: field, detail: "at least one \(name) is required")
    }

    fileprivate static func mandatory(_ field: String, _ name: String) -> FieldError {
        FieldError(.required, field: field, detail: "\(name) is a mandatory field for a key")
    }

    fileprivate static func secret(_ field: String, _ problem: String) -> FieldError {
        FieldError(.invalid, field: field, value: "REDACTED", detail: problem)
    }
}
