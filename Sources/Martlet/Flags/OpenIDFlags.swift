import ArgumentParser
import CommandSupport
import ControlPlane
import OpenIDConnect
import PKI

/// The flags `--oidc-...`, as kube-apiserver has them.
struct OpenIDFlags: ParsableArguments {
    @Option(help: "URL of the OpenID Connect issuer whose ID tokens authenticate clients. Must begin with https://.")
    var oidcIssuerUrl: String?
    @Option(help: "Client ID that ID tokens must be issued for. Required with --oidc-issuer-url.")
    var oidcClientId: String?
    @Option(help: "PEM file of CAs that verify the issuer's certificate. Default: the system's CAs.")
    var oidcCaFile: String?
    @Option(help: "Claim that contains the user name. Default: sub.")
    var oidcUsernameClaim: String?
    @Option(
        parsing: .unconditional,
        help: ArgumentHelp(
            "Prefix of user names; - for none. Default: the issuer's URL and #, but no prefix for the claim email."))
    var oidcUsernamePrefix: String?
    @Option(help: "Claim that contains the user's groups: a string or a list of strings.")
    var oidcGroupsClaim: String?
    @Option(parsing: .unconditional, help: "Prefix of group names.")
    var oidcGroupsPrefix: String?
    @Option(
        help: ArgumentHelp(
            "Comma-separated list of accepted signing algorithms. Default: RS256. Supported: "
                + TokenAlgorithm.allCases.map(\.rawValue).joined(separator: ", ") + "."))
    var oidcSigningAlgs: String?
    @Option(help: "CLAIM=VALUE: a claim that ID tokens must contain with this value. May be repeated.")
    var oidcRequiredClaim: [String] = []

    /// Returns the issuer, if any.
    func issuers(ownIssuers: [String]) throws(SettingError) -> ForeignIssuers {
        let issuer = try issuer(ownIssuers: ownIssuers)
        do throws(IssuerError) { return try ForeignIssuers(issuer.map { [$0] } ?? []) } catch {
            throw SettingError("--oidc-issuer-url", "\(error)")
        }
    }

    /// Returns the issuer; nil if no flag is given.
    ///
    /// - Parameter ownIssuers: The issuers of service accounts' tokens.
    /// - Throws: ``SettingError`` that names the flag.
    func issuer(ownIssuers: [String]) throws(SettingError) -> OpenIDIssuer? {
        guard let url = oidcIssuerUrl, !url.isEmpty, let client = oidcClientId, !client.isEmpty else {
            guard isEmpty else {
                throw SettingError(
                    "--oidc-issuer-url", "and --oidc-client-id must be given together, if there is any flag --oidc-...")
            }
            return nil
        }
        if let problem = OpenIDIssuer.problem(ofURL: url) { throw SettingError("--oidc-issuer-url", problem) }
        guard !ownIssuers.contains(url) else {
            throw SettingError("--oidc-issuer-url", "must not be one of --service-account-issuer")
        }
        var issuer = OpenIDIssuer(url: url, clientID: client)
        if let claim = oidcUsernameClaim, !claim.isEmpty { issuer.usernameClaim = claim }
        issuer.setUsernamePrefix(oidcUsernamePrefix ?? "")
        issuer.groupsClaim = oidcGroupsClaim.flatMap { $0.isEmpty ? nil : $0 }
        issuer.groupsPrefix = oidcGroupsPrefix ?? ""
        if let names = oidcSigningAlgs { issuer.algorithms = try Self.algorithms(names) }
        issuer.requiredClaims = try requiredClaims()
        if let path = oidcCaFile, !path.isEmpty {
            issuer.authoritiesPEM = try SettingFile.readAuthorities(path, "--oidc-ca-file")
        }
        return issuer
    }

    /// Whether no flag is given.
    var isEmpty: Bool {
        let texts = [
            oidcIssuerUrl, oidcClientId, oidcCaFile, oidcUsernameClaim, oidcUsernamePrefix, oidcGroupsClaim,
            oidcGroupsPrefix, oidcSigningAlgs,
        ]
        return texts.allSatisfy { $0 == nil } && oidcRequiredClaim.isEmpty
    }

    private static func algorithms(_ names: String) throws(SettingError) -> [TokenAlgorithm] {
        var algorithms: [TokenAlgorithm] = []
        for name in names.split(separator: ",").map(String.init) {
            guard let algorithm = TokenAlgorithm(rawValue: name) else {
                let known = TokenAlgorithm.allCases.map(\.rawValue).joined(separator: ", ")
                throw SettingError("--oidc-signing-algs", "knows \(known), not \"\(name)\"")
            }
            algorithms.append(algorithm)
        }
        return algorithms.isEmpty ? [.rs256] : algorithms
    }

    private func requiredClaims() throws(SettingError) -> [String: String] {
        var claims: [String: String] = [:]
        for pair in oidcRequiredClaim {
            let parts = pair.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            guard parts.count == 2, !parts[0].isEmpty else {
                throw SettingError("--oidc-required-claim", "takes CLAIM=VALUE, not \"\(pair)\"")
            }
            claims[parts[0]] = parts[1]
        }
        return claims
    }
}
