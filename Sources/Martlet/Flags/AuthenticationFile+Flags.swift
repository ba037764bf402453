import CommandSupport
import ControlPlane

extension AuthenticationFile {
    /// Returns nil without the flag.
    ///
    /// - Parameter ownIssuers: The issuers of service accounts' tokens.
    init?(_ serve: Serve, ownIssuers: [String]) throws(SettingError) {
        guard let path = serve.authentication.authenticationConfig else { return nil }
        guard serve.openID.isEmpty else {
            throw SettingError(Self.flag, "file and oidc-* flags are mutually exclusive")
        }
        try self.init(path: path, ownIssuers: ownIssuers)
        guard anonymous == nil || serve.authentication.anonymousAuth == nil else {
            throw SettingError(
                "--anonymous-auth",
                "cannot be set when anonymous field is configured in authentication configuration file")
        }
    }
}
