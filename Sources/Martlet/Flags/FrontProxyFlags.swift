import ArgumentParser
import Authentication
import CommandSupport
import ControlPlane
import Forwarding
import PKI

/// Flags of kube-apiserver for proxies that name the users of requests: those in front of it, and itself in front of
/// extension API servers.
struct FrontProxyFlags: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "PEM file with the client certificate for extension API servers. Default: a certificate issued by"
                + " a generated front proxy CA."))
    var proxyClientCertFile: String?
    @Option(help: "PEM file with the private key of --proxy-client-cert-file.")
    var proxyClientKeyFile: String?
    @Option(
        help: ArgumentHelp(
            "PEM file of CAs that verify authenticating proxies, which identify the user in request headers."
                + " With --proxy-client-cert-file, extension API servers trust these CAs too."))
    var requestheaderClientCaFile: String?
    @Option(help: "Common names allowed in an authenticating proxy's certificate; empty for any.")
    var requestheaderAllowedNames = standardName
    @Option(help: "Request headers to inspect for the user name.")
    var requestheaderUsernameHeaders = userField
    @Option(help: "Request headers to inspect for the UID. Must include X-Remote-Uid.")
    var requestheaderUidHeaders = uidField
    @Option(help: "Request headers to inspect for groups.")
    var requestheaderGroupHeaders = groupField
    @Option(help: "Prefixes of the request headers with extra user information.")
    var requestheaderExtraHeadersPrefix = extraPrefix

    private static let standardName = OutgoingIdentities.frontProxyName
    private static let userField = "X-Remote-User"
    private static let uidField = "X-Remote-Uid"
    private static let groupField = "X-Remote-Group"
    private static let extraPrefix = "X-Remote-Extra-"

    /// - Throws: ``SettingError`` that names the flag.
    func files() throws(SettingError) -> FrontProxyFiles? {
        guard let authority = requestheaderClientCaFile else {
            guard proxyClientCertFile == nil, proxyClientKeyFile == nil else {
                throw SettingError("--proxy-client-cert-file", "needs --requestheader-client-ca-file")
            }
            return nil
        }
        let authorityPEM = try SettingFile.readAuthorities(authority, "--requestheader-client-ca-file")
        switch (proxyClientCertFile, proxyClientKeyFile) {
        case (nil, nil): return FrontProxyFiles(identity: nil, authorityPEM: authorityPEM)
        case (let certificate?, let key?):
            let pair = try SettingFile.readPair(
                (certificate, "--proxy-client-cert-file"), (key, "--proxy-client-key-file"))
            return FrontProxyFiles(
                identity: HTTPForwarder.Identity(
                    certificateChainPEM: pair.certificatePEM, privateKeyPEM: pair.keyPEM), authorityPEM: authorityPEM)
        default: throw SettingError("--proxy-client-cert-file", "and --proxy-client-key-file go together")
        }
    }

    /// Returns how front proxies name users.
    func proxies() throws(SettingError) -> FrontProxies {
        let proxies = FrontProxies(
            allowedNames: try Self.list(requestheaderAllowedNames, "--requestheader-allowed-names"),
            userFields: try Self.list(requestheaderUsernameHeaders, "--requestheader-username-headers"),
            uidFields: try Self.list(requestheaderUidHeaders, "--requestheader-uid-headers"),
            groupFields: try Self.list(requestheaderGroupHeaders, "--requestheader-group-headers"),
            extraPrefixes: try Self.list(requestheaderExtraHeadersPrefix, "--requestheader-extra-headers-prefix"))
        guard
            proxies.uidFields.isEmpty
                || proxies.uidFields.contains(where: { $0.lowercased() == Self.uidField.lowercased() })
        else {
            throw SettingError(
                "--requestheader-uid-headers",
                "is set without specifying the standard X-Remote-Uid header - API aggregation will not work")
        }
        return proxies
    }

    private static func list(_ text: String, _ flag: String) throws(SettingError) -> [String] {
        if text.isEmpty { return [] }
        let names = text.split(separator: ",", omittingEmptySubsequences: false).map { String($0.trimmed) }
        guard !names.contains("") else { throw SettingError(flag, "empty value in \"\(flag.dropFirst(2))\"") }
        return names
    }
}
