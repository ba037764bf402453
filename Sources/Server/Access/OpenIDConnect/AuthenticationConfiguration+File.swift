import APIErrors
public import Wire

extension AuthenticationConfiguration {
    private static let issuersMax = 64

    /// Reads the contents of the file, with Kubernetes' defaults and errors.
    ///
    /// - Parameter ownIssuers: The issuers of service accounts' tokens, which cannot be configured.
    public init(_ file: Value, ownIssuers: [String]) throws(ConfigurationError) {
        let file = try ConfigurationMap(
            file: file, kind: "AuthenticationConfiguration", versions: ["v1", "v1beta1", "v1alpha1"],
            fields: ["jwt", "anonymous"])
        let entries = try file.maps(
            "jwt", fields: ["issuer", "claimValidationRules", "claimMappings", "userValidationRules"])
        var errors: [FieldError] = []
        guard entries.count <= Self.issuersMax else {
            throw ConfigurationError("jwt: Too many: \(entries.count): must have at most \(Self.issuersMax) items")
        }
        var issuers: [OpenIDIssuer] = []
        for entry in entries {
            var reader = IssuerReader(entry, ownIssuers: ownIssuers)
            let issuer = try reader.issuer()
            errors += reader.errors
            if issuers.contains(where: { $0.url == issuer.url }) {
                errors.append(FieldError(.duplicate, field: entry.path("issuer.url"), value: issuer.url))
            }
            if let url = issuer.discoveryURL, issuers.contains(where: { $0.discoveryURL == url }) {
                errors.append(FieldError(.duplicate, field: entry.path("issuer.discoveryURL"), value: url))
            }
            issuers.append(issuer)
        }
        let anonymous = try Self.anonymous(file, &errors)
        guard errors.isEmpty else { throw ConfigurationError(errors) }
        self.init(issuers: issuers, anonymous: anonymous)
    }

    private static func anonymous(
        _ file: ConfigurationMap, _ errors: inout [FieldError]
    ) throws(ConfigurationError) -> Anonymous? {
        guard let map = try file.map("anonymous", fields: ["enabled", "conditions"]) else { return nil }
        var paths: [String] = []
        for condition in try map.maps("conditions", fields: ["path"]) { paths.append(try condition.text("path") ?? "") }
        let isAllowed = try map.flag("enabled") ?? false
        if !isAllowed, !paths.isEmpty {
            errors.append(
                FieldError(
                    .invalid, field: map.path("conditions"), value: paths,
                    detail: "enabled should be set to true when conditions are defined"))
        }
        return Anonymous(isAllowed: isAllowed, paths: Set(paths))
    }
}
